package leases

import "veche/internal/state/store"

// A stopwatch measures silence. Like a store.Ticker, it leaves out the time in which the leader was
// suspended or waited for a commit, since clients may have tried in vain to renew their leases.
type stopwatch struct {
	counted store.Time
	last    store.Time // on the caller's clock: when it was read last
	due     store.Time // and by when it is to be read again
}

// read returns the time that counts, which never runs faster than now.
func (s *stopwatch) read(now store.Time) store.Time {
	passed := now - s.last
	if now > s.due+store.TickerStep {
		passed = min(passed, 2*store.TickerStep)
	}
	s.counted, s.last = s.counted+passed, now
	return s.counted
}
