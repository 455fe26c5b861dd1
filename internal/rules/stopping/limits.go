package stopping

import "veche/internal/rules/election"

// Time is a reading of the steward's clock, or a duration.
type Time = election.Time

const second = 1000 * election.Millisecond

const (
	// DefaultTimeout and KillDelay together fit into the 10 s that Docker allows.
	DefaultTimeout = 8 * second
	// KillDelay is the time between the end of the timeout and the kill.
	KillDelay = second
	// EchoMax is for how long a further signal counts as a copy of the first. A wrapper may forward one that its whole
	// group has got.
	EchoMax = second

	// The pause between two looks is a fiftieth of the time that the wait has taken, within these bounds. So a short
	// wait ends promptly, and a long one costs little.
	pauseMin, pauseMax, pauseShare = 5 * election.Millisecond, 200 * election.Millisecond, 50
	// namesMax keeps a message short.
	namesMax = 10
)
