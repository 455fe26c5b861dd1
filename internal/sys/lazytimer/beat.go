package lazytimer

import "time"

// UntilBeat returns the time until the next multiple of a period, which is above 0 and at most the period.
// Chores that wait for it share their wake-ups, which cost an idle process more than the chores do.
func UntilBeat(period time.Duration) time.Duration {
	now := time.Now()
	return period - now.Sub(now.Truncate(period))
}
