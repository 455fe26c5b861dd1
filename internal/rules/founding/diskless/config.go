package diskless

import (
	"veche/internal/rules/founding/roster"
)

// A Time is a number of milliseconds. As a moment it is above 0, on a clock of the caller.
type Time = roster.Millis

// VotersMax limits the voters of a new cluster.
const VotersMax = 5
