package progress

import (
	"slices"

	"veche/raft"
)

func (j *Monitor) decide(f *Facts, passed raft.Duration) Verdict {
	v := Verdict{Own: Finding{Member: j.self}}
	v.Own.Cause, v.Own.Waited = j.cause(f, passed)
	for _, m := range f.Config.Members {
		finding := v.Own
		if m.ID != j.self {
			finding = j.heard(m.ID).finding()
		}
		if finding.Cause != None {
			v.Findings = append(v.Findings, finding)
		}
	}
	v.Blocked = j.blocked(f, v.Findings)
	if v.Own.Cause != None && !v.Blocked {
		better := j.doesBetter(v.Own.Waited)
		v.Relieved = f.Config.Majority(better) || v.Own.Cause == Machine && slices.ContainsFunc(f.Config.Voters, better)
	}
	v.Relieved = v.Relieved || v.Own.Cause == Slow || j.lags(f) // these have compared it with the others
	// A slow member's timeout grows with its delay, but its clients' leases do not. So its limit is fixed.
	serves := v.Own.Cause == Slow && j.behind.waited() < timeoutMin ||
		v.Own.Cause == Disk && !j.verdict.Away && j.behind.waited() < j.timeout/4
	v.Away, v.Returning = v.Relieved && !serves || j.lags(f), j.rejoin.pending
	v.StalledReign = j.stalledLeadership(f)
	return v
}

// cause is rule 1.
func (j *Monitor) cause(f *Facts, passed raft.Duration) (Cause, raft.Duration) {
	was := j.verdict.Own
	exceeds := func(c Cause, waited, limit raft.Duration) bool {
		return waited >= limit || was.Cause == c && waited >= j.timeout/2
	}
	// The state machine writes to the same disk.
	throttled := j.disk.latest() >= j.timeout/4 || was.Cause == Disk && j.disk.latest() >= j.timeout/8
	switch {
	case f.Deleted:
		return Deleted, j.disk.latest()
	case j.disk.latest() >= j.timeout, j.verdict.Relieved && exceeds(Disk, j.disk.latest(), j.timeout):
		return Disk, j.disk.latest()
	case j.machine.waited() >= j.timeout && throttled:
		return Disk, j.machine.waited()
	case exceeds(Machine, j.machine.waited(), j.timeout):
		return Machine, j.machine.waited()
	case was.Cause == Link && (f.Leader == 0 || j.losesProbes(f)): // small entries may pass meanwhile
		return Link, was.Waited + passed
	case j.messageWait() >= j.timeout && j.losesProbes(f):
		return Link, j.messageWait()
	case exceeds(Behind, j.behind.waited(), 2*j.timeout), j.lags(f):
		return Behind, j.behind.waited()
	case j.reach.slowFor >= slowAfter:
		return Slow, j.reach.value
	}
	return None, 0
}

// losesProbes reports whether probes fail between this member and its leader, or a majority if it leads. Entries may
// also wait because they are large, or because their receiver is busy.
func (j *Monitor) losesProbes(f *Facts) bool {
	passes := func(id raft.NodeID) bool {
		p := j.heard(id)
		return p == nil || j.probed(p) && p.probedBy(j.self)
	}
	if f.Role == raft.Leader {
		return !f.Config.Majority(passes)
	}
	return !passes(f.Leader)
}

// blocked reports whether commits wait too long, or would if there were writes.
func (j *Monitor) blocked(f *Facts, findings []Finding) bool {
	if l := j.heard(f.Leader); j.commitsLate() || l != nil && l.report.Blocked {
		return true
	}
	stores := func(id raft.NodeID) bool {
		return !slices.ContainsFunc(findings, func(x Finding) bool { return x.Member == id && x.Cause.stopsLog() }) &&
			(id == j.self || j.heard(id) != nil || !reports(f, id))
	}
	return slices.ContainsFunc(findings, func(x Finding) bool { return x.Cause.stopsLog() }) && !f.Config.Majority(stores)
}

func (j *Monitor) commitsLate() bool { return j.commit.waited() >= j.timeout }

// doesBetter returns whether a member can relieve this one, at which work has waited that long.
func (j *Monitor) doesBetter(waited raft.Duration) func(raft.NodeID) bool {
	return func(id raft.NodeID) bool {
		p := j.heard(id)
		return j.stores(p) && p.finding().Cause == None && faster*p.report.Longest <= waited
	}
}

// stores reports whether another member's disk has worked since this one began to doubt.
func (j *Monitor) stores(p *peer) bool {
	cause := p.finding().Cause
	return j.doubt != 0 && j.passed(p, j.doubt) && !p.report.Paused && cause != Disk && cause != Deleted
}

// stays reports whether a leader is to lead on although its disk has stalled. An election needs the disks of a majority,
// and without a leader no lease is renewed. So it goes only when those have just passed a test.
// If a voter sends no reports, the core decides alone.
func (j *Monitor) stays(f *Facts, justPassed bool) bool {
	unknown := slices.ContainsFunc(f.Config.Voters, func(id raft.NodeID) bool { return !reports(f, id) })
	relieved := f.Config.Majority(j.doesBetter(j.disk.latest()))
	return !unknown && (!relieved || !justPassed)
}

// resigns reports whether this member leads in vain, while another voter reaches a majority.
func (j *Monitor) resigns(f *Facts) bool {
	return f.Role == raft.Leader && j.verdict.Own.Cause == Link && j.anotherReaches(f, j.stores)
}

// abstains reports whether this member is to leave an election to others, since it would soon have to give way.
func (j *Monitor) abstains(f *Facts) bool {
	reaches := f.Config.Majority(func(id raft.NodeID) bool { return id == j.self || j.heard(id).probedBy(j.self) })
	return j.verdict.Relieved || !reaches && j.anotherReaches(f, func(p *peer) bool { return p != nil })
}

// anotherReaches reports whether the probes of another voter arrive at a majority of fit members.
func (j *Monitor) anotherReaches(f *Facts, fit func(*peer) bool) bool {
	return slices.ContainsFunc(f.Config.Voters, func(next raft.NodeID) bool {
		return fit(j.heard(next)) && f.Config.Majority(func(id raft.NodeID) bool {
			return fit(j.heard(id)) && (id == next || j.heard(id).probedBy(next))
		})
	})
}
