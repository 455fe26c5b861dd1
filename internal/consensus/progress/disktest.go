package progress

import (
	"cmp"
	"slices"

	"veche/raft"
)

// A DiskTest is a test of all disks.
type DiskTest struct {
	ask, test uint64
	committed raft.Index
}

// Try begins a DiskTest.
func (j *Monitor) Try() DiskTest {
	j.test++
	return DiskTest{j.askOthers(), j.test, j.committed}
}

// askOthers has the other members test their disks, and returns the ask.
func (j *Monitor) askOthers() uint64 {
	j.ask, j.askedAt, j.urgent = max(j.ask, j.askBase)+1, j.now, true
	return j.ask
}

// Passed reports whether a member's disk has passed a DiskTest, and the member has no cause.
func (j *Monitor) Passed(t DiskTest, id raft.NodeID) bool {
	if id == j.self {
		return j.tested >= t.test && j.verdict.Own.Cause == None
	}
	p := j.heard(id)
	return j.passed(p, t.ask) && p.finding().Cause == None
}

// Over reports whether each member has passed a DiskTest, has a cause, or is silent. To pass, this member must also
// have applied what was committed before.
func (j *Monitor) Over(t DiskTest) bool {
	for _, p := range j.peers {
		if j.heard(p.id) != nil && p.finding().Cause == None && !j.passed(p, t.ask) {
			return false
		}
	}
	return j.verdict.Own.Cause != None || j.tested >= t.test && j.applied >= min(t.committed, j.committed)
}

// passed reports whether p has tested its disk for that ask of this process, or for a later one.
func (j *Monitor) passed(p *peer, ask uint64) bool {
	return p != nil && ask <= p.report.Passed && p.report.Passed <= j.ask
}

// notePasses reports whether a majority of other members has passed a further ask since the last look.
func (j *Monitor) notePasses(f *Facts) bool {
	was := j.proven
	for _, p := range j.peers {
		if ask := p.report.Passed; ask > j.proven &&
			f.Config.Majority(func(id raft.NodeID) bool { return j.passed(j.heard(id), ask) }) {
			j.proven = ask
		}
	}
	return j.proven != was
}

// askIfInDoubt is rule 2.
func (j *Monitor) askIfInDoubt(f *Facts) {
	cause, waited := j.verdict.Own.Cause, j.disk.waited()
	seemsBetter := func(id raft.NodeID) bool { p := j.heard(id); return p != nil && faster*p.report.Longest <= waited }
	mayYield := cause == Slow ||
		f.Stored.Given > f.Stored.Done && waited >= j.timeout/4 && f.Config.Majority(seemsBetter)
	switch doubts := cause != None && cause != Slow || f.Role == raft.Leader && mayYield; {
	case !doubts:
		j.doubt = 0
	case j.doubt == 0 || j.now-j.askedAt >= testEvery:
		j.doubt = cmp.Or(j.doubt, j.askOthers())
		if cause != None && j.tested == j.test { // it shows when the cause has ended, or that it is the disk
			j.test++
		}
	}
}

func (j *Monitor) wantsProbes(f *Facts) bool {
	late := f.Role == raft.Leader && f.Delay >= slowFrom
	return j.verdict.Own.Cause == Link || j.verdict.Own.Cause == Slow || late || j.messageWait() >= j.timeout/4
}

func (j *Monitor) othersWantProbes() bool {
	return slices.ContainsFunc(j.peers, func(p *peer) bool { return j.heard(p.id) != nil && p.report.WantsProbes })
}
