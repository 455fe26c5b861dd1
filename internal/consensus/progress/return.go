package progress

import (
	"slices"

	"veche/raft"
)

// A member that restarts may lack any number of entries. It would forward writes that it cannot answer in time, and
// read from before its stop. So it does not wait for the patience before it sends its clients away.

// comeback is the state of a voter that has restarted.
type comeback struct {
	pending bool       // it has not been level with a leader yet
	goal    raft.Index // the first commit index that a leader has reported, or 0
}

// noteLevel ends the comeback once the member has applied what was committed, and keeps pace.
func (j *Judge) noteLevel(f *Facts, first bool) {
	c := &j.comeback
	if first {
		c.pending = f.LastIndex > 0 && len(f.Config.Voters) > 1 && slices.Contains(f.Config.Voters, j.self)
	}
	if l := j.heard(f.Leader); c.goal == 0 && l != nil && l.term == f.Term && l.report.Last != 0 {
		c.goal = max(l.report.Commit, 1)
	}
	l := j.heard(f.Leader)
	keepsPace := j.behind.waited() < j.patience/4 || l != nil && j.behind.waited() < faster*l.report.Longest
	level := c.goal != 0 && f.Applied >= c.goal && keepsPace
	if c.pending && level {
		j.behind.took = 0 // or the next entry would seem to wait as long as the catch-up has taken
	}
	untold := f.Leader != 0 && !reports(f, f.Leader)
	c.pending = c.pending && !level && !untold && f.Leader != j.self && !f.Paused
}

// lags reports whether the member has restarted, and is behind a leader that can serve its clients.
func (j *Judge) lags(f *Facts) bool {
	l := j.heard(f.Leader)
	return j.comeback.pending && j.behind.waited() >= j.patience/4 && l != nil && l.finding().Cause == None
}
