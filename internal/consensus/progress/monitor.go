package progress

import "veche/raft"

// Facts are what a member knows of its own work.
type Facts struct {
	*raft.Status
	Timeout raft.Duration
	Reports bool // its program sends reports
	Paused  bool // it applies nothing, for lack of room or before an entry
	Deleted bool // its data directory is gone

	Stored    Work       // writes to the log
	Tested    uint64     // the latest Orders.Test that its disk has passed
	Machine   Work       // steps of the state machine
	Restoring bool       // that is loading a snapshot
	Applied   raft.Index // its last entry
	Fetched   uint64     // bytes of a snapshot that is arriving
	Forwarded Work       // commands of its own clients

	// Arriving counts the bytes of a member's large messages, also of incomplete ones. It may be nil.
	Arriving func(from raft.NodeID) uint64
}

// Orders are what the host is to do after a look.
type Orders struct {
	// Send has messages with only their Kind, To and body. It is valid until the next look.
	Send []raft.Message
	// Test rises when the disk is to be tested.
	Test uint64
	// Stay and Abstain are those of a raft.InputVerdict. Resign asks for a raft.InputResign.
	Stay, Abstain, Resign bool
	Feeds                 []Feed
	// Successor asks for a raft.InputTransfer, unless it is 0.
	Successor raft.NodeID
}

// A Monitor reaches the Verdict of one member.
type Monitor struct {
	self     raft.NodeID
	lookedAt raft.Time     // on the host's clock
	now      raft.Duration // the time that has counted so far
	urgent   bool          // the next look is due at once
	timeout  raft.Duration
	verdict  Verdict

	disk, machine, behind meter
	longest               peak // of those three
	// These wait for messages, and begin anew with each leader.
	receive, forward, commit meter
	leader                   raft.NodeID
	committed, applied       raft.Index // the first by the leader's word

	leaderships leaderships
	reach       reach
	rejoin      rejoin

	exchange
}

// NewMonitor returns the Monitor of a member. The seed must differ between its processes.
func NewMonitor(self raft.NodeID, seed uint64) *Monitor {
	return &Monitor{self: self, urgent: true, timeout: timeoutMin, exchange: exchange{askBase: seed >> 2}}
}

// Verdict returns that of the latest look.
func (j *Monitor) Verdict() Verdict { return j.verdict }

// MachineWaited returns for how long the state machine has made no progress although entries wait.
func (j *Monitor) MachineWaited() raft.Duration { return j.machine.age }

// Due reports whether it is time to Look. tested is Facts.Tested.
func (j *Monitor) Due(now raft.Time, tested uint64) bool {
	holdsClients := j.verdict.Returning && !j.verdict.Away && j.leader != 0
	return j.urgent || holdsClients || tested != j.tested || now-j.lookedAt >= raft.Time(lookEvery)
}

// Wake returns the latest time for the next Look.
func (j *Monitor) Wake() raft.Time { return j.lookedAt + raft.Time(lookLatest) }

// Look updates the verdict.
func (j *Monitor) Look(now raft.Time, f *Facts) Orders {
	passed, first := min(raft.Duration(now-j.lookedAt), lookLatest), j.peers == nil
	paused := raft.Duration(now-j.lookedAt) - passed
	if first {
		j.peers, paused = []*peer{}, 0
	}
	j.lookedAt, j.now, j.timeout, j.tested = now, j.now+passed, f.Timeout, f.Tested
	j.follow(&f.Config)
	j.noteArrivals(f)
	j.measure(f, passed)
	j.measureReach(f, passed, paused)
	j.noteLevel(f, passed, first)
	j.verdict = j.decide(f, passed)
	j.askIfInDoubt(f)
	j.urgent = false
	return Orders{
		Send: j.messages(f), Test: j.test, Stay: j.stays(f, j.notePasses(f)), Abstain: j.abstains(f),
		Resign: j.resigns(f), Feeds: j.feeds(f), Successor: j.successor(f),
	}
}

func (j *Monitor) measure(f *Facts, passed raft.Duration) {
	var offered raft.Index
	j.committed, j.applied = f.Commit, f.Applied
	if l := j.heard(f.Leader); l != nil && l.term == f.Term {
		j.committed, offered = max(f.Commit, l.report.Commit), l.report.Last
	}
	// The time that a test takes is its own, and is no part of the wait of what follows it.
	j.disk.measure(Work{f.Stored.Given + min(j.test, f.Tested+1), f.Stored.Done + f.Tested}, passed)
	j.machine.measure(f.Machine, passed)
	j.behind.measure(Work{uint64(j.committed), uint64(f.Applied)}, passed)
	if f.Role == raft.Leader {
		j.commit.measure(Work{uint64(f.LastIndex), uint64(f.Commit)}, passed)
		j.receive.measure(Step(0, j.othersWantProbes() && j.losesProbes(f)), passed) // it cannot see a command that is lost on its way here
	} else {
		j.receive.measure(Step(uint64(f.Received)+f.Fetched, offered > f.Received), passed)
		j.forward.measure(f.Forwarded, passed)
	}
	if f.Restoring { // a snapshot has long steps, so it only makes the member behind
		j.machine = meter{}
	}
	if f.Paused {
		j.machine, j.behind, j.committed = meter{}, meter{}, 0
	}
	if f.Paused || f.Leader != j.leader || f.Leader == 0 {
		j.receive, j.forward, j.commit, j.leader = meter{}, meter{}, meter{}, f.Leader
	}
	j.noteLeadership(f, passed)
	j.longest.note(j.localWait(), passed, j.timeout)
}

// localWait returns how long work waits for this member itself, and messageWait how long for others.
func (j *Monitor) localWait() raft.Duration {
	return max(j.disk.latest(), j.machine.waited(), j.behind.waited())
}

func (j *Monitor) messageWait() raft.Duration { return max(j.receive.age, j.forward.age, j.commit.age) }
