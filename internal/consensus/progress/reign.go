package progress

import "veche/raft"

// A reign is one term of a leader, as far as this member has seen it.
type reign struct {
	leader raft.NodeID
	term   raft.Term
	lasted raft.Duration
}

// reigns has the latest reign and the one before.
type reigns struct{ latest, former reign }

func (r *reigns) note(f *Facts, passed raft.Duration) {
	switch {
	case f.Leader == 0:
	case f.Leader == r.latest.leader && f.Term == r.latest.term:
		r.latest.lasted += passed
	default:
		r.former, r.latest = r.latest, reign{leader: f.Leader, term: f.Term}
	}
}

// stalledReign returns Verdict.StalledReign. A follower has it ready, since it may be elected between two looks.
func (j *Judge) stalledReign(f *Facts) raft.Duration {
	r := j.reigns.latest
	if f.Leader == j.self {
		r = j.reigns.former
	}
	if p := j.heard(r.leader); p != nil && p.report.Longest >= j.patience/4 {
		return r.lasted
	}
	return 0
}
