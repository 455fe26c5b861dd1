package process

import (
	"time"

	"veche/internal/sys/pgroup"
)

// Programs are the programs of one term, with their descendants. They need not be children of this process.
type Programs struct {
	Mark   Mark          // of this term alone
	Since  time.Duration // a reading of Now; no process that was started before it is taken for a program's
	Struck bool          // Kill has found a process that nothing else had killed

	pending []pgroup.Program // those that need another Review
	// unmarked has the start of each program with a process that cannot be marked, since it is another
	// user's. Such a program is found by its group and session.
	unmarked map[int]time.Duration
}

// ReviewEvery is how often Review must be called while it asks for that.
const ReviewEvery = 100 * time.Millisecond
