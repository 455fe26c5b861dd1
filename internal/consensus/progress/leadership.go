package progress

import "veche/raft"

// A leadership is one term of a leader, as far as this member has seen it.
type leadership struct {
	leader raft.NodeID
	term   raft.Term
	lasted raft.Duration
}

// leaderships has the latest leadership and the one before.
type leaderships struct {
	latest, former leadership
	calm           raft.Term // see raft.Progress
}

func (j *Monitor) noteLeadership(f *Facts, passed raft.Duration) {
	r, leads := &j.leaderships, f.Leader == j.self
	switch {
	case f.Leader == 0:
	case f.Leader == r.latest.leader && f.Term == r.latest.term:
		r.latest.lasted += passed
	default:
		if r.former, r.latest = r.latest, (leadership{leader: f.Leader, term: f.Term}); leads {
			r.calm = f.Term
		}
	}
	if leads && (j.verdict.StalledReign != 0 || j.stalledLeadership(f) != 0) {
		r.calm = 0
	}
}

// stalledLeadership returns Verdict.StalledReign. A follower has it ready, since it may be elected between two looks.
//
// A leader whose disk stalls cannot serve renewals, so its successor extends the client leases. That must not
// go on for ever if each leader stalls in turn, so the result says how long the stalled leader has had for the leases:
//
//   - Its work has hardly waited, or it has not been heard: 0, for no stall.
//   - It is the first in a row that stalls: reportedMax, which stands for long enough.
//   - It has itself replaced a stalled leader: the length of its term.
//
// For example, a stalls and b replaces it, so b gets reportedMax. If b stalls too and c replaces it 3 s later, c gets
// 3 s.
func (j *Monitor) stalledLeadership(f *Facts) raft.Duration {
	r := j.leaderships.latest
	if f.Leader == j.self {
		r = j.leaderships.former
	}
	switch p := j.heard(r.leader); {
	case p == nil || p.report.Longest < j.timeout/4:
		return 0
	case p.report.Calm == r.term:
		return reportedMax
	}
	return r.lasted
}
