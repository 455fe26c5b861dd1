package progress

import "veche/raft"

// A reign is one term of a leader, as far as this member has seen it.
type reign struct {
	leader raft.NodeID
	term   raft.Term
	lasted raft.Duration
}

// reigns has the latest reign and the one before.
type reigns struct {
	latest, former reign
	calm           raft.Term // see raft.Progress
}

func (j *Judge) noteReign(f *Facts, passed raft.Duration) {
	r, leads := &j.reigns, f.Leader == j.self
	switch {
	case f.Leader == 0:
	case f.Leader == r.latest.leader && f.Term == r.latest.term:
		r.latest.lasted += passed
	default:
		if r.former, r.latest = r.latest, (reign{leader: f.Leader, term: f.Term}); leads {
			r.calm = f.Term
		}
	}
	if leads && (j.verdict.StalledReign != 0 || j.stalledReign(f) != 0) {
		r.calm = 0
	}
}

// stalledReign returns Verdict.StalledReign. A follower has it ready, since it may be elected between two looks.
func (j *Judge) stalledReign(f *Facts) raft.Duration {
	r := j.reigns.latest
	if f.Leader == j.self {
		r = j.reigns.former
	}
	switch p := j.heard(r.leader); {
	case p == nil || p.report.Longest < j.patience/4:
		return 0
	case p.report.Calm == r.term:
		return reportedMax
	}
	return r.lasted
}
