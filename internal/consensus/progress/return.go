package progress

import (
	"slices"

	"veche/raft"
)

// A member that restarts may lack any number of entries. It would forward writes that it cannot answer in time, and
// read from before its stop. So it does not wait for the timeout before it sends its clients away.

// rejoin is the state of a voter that has restarted.
type rejoin struct {
	pending bool          // it has not been level with a leader yet
	goal    raft.Index    // the first commit index that a leader has reported, or 0
	led     bool          // it knew a leader at the latest look
	ledFor  raft.Duration // for how long it has known a leader meanwhile
}

// noteLevel ends the rejoin once the member has applied what was committed, and keeps pace.
func (j *Monitor) noteLevel(f *Facts, passed raft.Duration, first bool) {
	c := &j.rejoin
	if first {
		c.pending = f.LastIndex > 0 && len(f.Config.Voters) > 1 && slices.Contains(f.Config.Voters, j.self)
	}
	if !c.pending {
		return
	}
	if c.led && f.Leader != 0 {
		c.ledFor += passed
	}
	c.led = f.Leader != 0
	l := j.heard(f.Leader)
	if c.goal == 0 && l != nil && l.term == f.Term && l.report.Last != 0 {
		c.goal = max(l.report.Commit, 1)
	}
	keepsPace := j.behind.waited() < j.timeout/4 || l != nil && j.behind.waited() < faster*l.report.Longest
	level := c.goal != 0 && f.Applied >= c.goal && keepsPace
	if level {
		j.behind.took = 0 // or the next entry would seem to wait as long as the catch-up has taken
	}
	untold := f.Leader != 0 && !reports(f, f.Leader)
	c.pending = !level && !untold && f.Leader != j.self && !f.Paused
}

// lags reports whether the member has restarted, and is still behind a leader that it has known for a while.
func (j *Monitor) lags(f *Facts) bool {
	return j.rejoin.pending && f.Leader != 0 && j.rejoin.ledFor >= j.timeout/4
}
