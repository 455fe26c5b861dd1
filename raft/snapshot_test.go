package raft

import (
	"fmt"
	"slices"
	"testing"
)

// laggard returns a cluster of three in which the server behind is isolated, and lacks
// entries that the leader has discarded.
func laggard(t *testing.T) (c *cluster, l, behind *node) {
	t.Helper()
	c = newCluster(t, 3)
	for _, n := range c.nodes {
		n.cfg.TrailBytes = 600
		n.slowly = 5
	}
	c.startAll()
	l = c.elect()
	for _, n := range c.nodes {
		if n != l {
			behind = n
		}
	}
	c.isolate(behind.id)
	c.write(l, 100, 50)
	c.snapshot(l)
	if base, _, _ := l.core.Log(); base <= behind.core.log.last() {
		t.Fatalf("the leader's log begins at %d, which the laggard has: nothing is tested", base)
	}
	return c, l, behind
}

// write makes a leader commit n commands.
func (c *cluster) write(l *node, tag uint64, n int) {
	c.t.Helper()
	for k := range n {
		c.propose(l, tag+uint64(k), fmt.Sprint("w", tag, " ", k))
	}
	last := tag + uint64(n) - 1
	c.until("writes are committed", 1000, func() bool {
		o, ok := l.outcome(last)
		return ok && o.Kind == Committed
	})
}

func (c *cluster) equal(a, b *node) bool { return slices.Equal(a.commands(), b.commands()) }

// Goal: a member that lacks entries which the leader has discarded gets its snapshot
// and the entries after it, without an election (§7).
func TestSnapshot_LaggardIsBroughtUpToDate(t *testing.T) {
	c, l, behind := laggard(t)
	term := l.core.Term()
	c.heal()
	c.until("the laggard has all", 500, func() bool { return c.equal(l, behind) })
	if l.core.Term() != term || l.core.Role() != Leader {
		t.Errorf("the leader changed")
	}
	c.pass(5)
	if behind.disk.Snapshot.Index == 0 || behind.disk.Cut.Index != behind.disk.Snapshot.Index {
		t.Errorf("the disk stands on snapshot %d, cut %d", behind.disk.Snapshot.Index, behind.disk.Cut.Index)
	}
	c.write(l, 500, 5)
	c.until("entries follow", 100, func() bool { return c.equal(l, behind) })
	if s := l.core.Status(); s.Peers[0].Snapshot != 0 || s.Peers[1].Snapshot != 0 {
		t.Errorf("an offer is still open: %+v", s.Peers)
	}
}

// Goal: after a crash at any moment of the transfer or the installation, a member has
// the old log or the new one, and becomes equal to the others (cases 60, 62).
func TestSnapshot_CrashOfTheReceiverAtAnyMoment(t *testing.T) {
	for after := range 16 {
		c, l, behind := laggard(t)
		c.heal()
		c.until("the offer is out", 200, func() bool { return behind.fetch != nil })
		c.pass(after)
		c.crash(behind.id)
		c.pass(20)
		c.start(behind.id)
		c.until(fmt.Sprintf("the laggard has all, crashed after %d ms", after), 1500, func() bool { return c.equal(l, behind) })
	}
}

// Goal: a leader that writes and takes snapshots during a slow transfer keeps the log
// after the snapshot that it has offered. So one snapshot is enough, instead of a new
// one each time (case 63).
func TestSnapshot_FallingBehindDuringTheTransferDoesNotLoop(t *testing.T) {
	c, l, behind := laggard(t)
	behind.slowly = 300
	c.heal()
	for k := range 12 {
		c.write(l, uint64(1000+100*k), 20)
		c.snapshot(l)
		c.pass(20)
	}
	c.until("the laggard has all, by what it was offered first", 150, func() bool { return c.equal(l, behind) })
	installs := 0
	for _, e := range c.trace {
		if e.Kind == EventSnapshotInstalled {
			installs++
		}
	}
	if installs != 1 {
		t.Errorf("%d snapshots were installed, want 1", installs)
	}
}

// Goal: a member that has long been silent is offered the newest snapshot, and loads no other. One that answers, or
// was away only briefly, keeps its offer, of which it may have a part.
func TestSnapshot_NewestIsOfferedAfterALongSilence(t *testing.T) {
	for _, tc := range []struct {
		silent, newest bool
		ms             int
	}{{true, true, 31_000}, {true, false, 29_000}, {false, false, 31_000}} {
		c, l, behind := laggard(t)
		first := l.core.snap.Index
		behind.slowly = 1 << 20
		c.heal()
		c.until("the offer is out", 200, func() bool { return behind.fetch != nil })
		if tc.silent {
			c.isolate(behind.id)
		}
		c.write(l, 1000, 20)
		c.snapshot(l)
		c.pass(tc.ms)
		if offered := l.core.peer(behind.id).snapshot.Index; (offered > first) != tc.newest || offered == 0 {
			t.Errorf("%+v: %d is offered; the first snapshot was %d", tc, offered, first)
		}
	}
}

// Goal: during a transfer the log does not grow without limit: beyond half of
// MaxLogBytes it is cut, and a newer snapshot is offered.
func TestSnapshot_KeptLogIsBounded(t *testing.T) {
	c, l, behind := laggard(t)
	l.core.cfg.MaxLogBytes = 8 << 10
	behind.slowly = 1 << 30
	c.heal()
	c.until("the offer is out", 200, func() bool { return behind.fetch != nil })
	for k := range 12 {
		c.write(l, uint64(1000+100*k), 20)
		c.snapshot(l)
	}
	if s := l.core.Status(); s.LogBytes > 8<<10 || s.LogFull {
		t.Errorf("the log has %d bytes, full: %v", s.LogBytes, s.LogFull)
	}
}

// Goal: only the entries that a fetching member needs count against half of MaxLogBytes, and not the
// trail before them, with which a small log would never keep any.
func TestSnapshot_TheTrailDoesNotCountAsKept(t *testing.T) {
	c, l, behind := laggard(t)
	behind.slowly, l.core.cfg.TrailBytes = 1<<30, 1<<30
	c.heal()
	c.until("the offer is out", 200, func() bool { return behind.fetch != nil })
	c.write(l, 1000, 40)
	c.snapshot(l)
	core := l.core
	offered := core.snap.Index - 10
	for k := range core.lead.peers {
		if p := &core.lead.peers[k]; p.id == behind.id {
			p.snapshot.Index = offered
		}
	}
	needed := core.log.bytes - core.log.bytesUpTo(offered)
	for half, want := range map[int]Index{needed: offered, needed - 1: core.snap.Index} {
		if core.cfg.MaxLogBytes = 2 * half; core.neededByFetchers() != want || core.log.bytes <= half {
			t.Errorf("%d of %d bytes are needed, %d allowed: kept after %d, want %d", needed, core.log.bytes, half, core.neededByFetchers(), want)
		}
	}
}

// Goal: if the leader crashes during the transfer, the next one offers its own
// snapshot, and nothing of the first transfer gets stuck (case 62).
func TestSnapshot_LeaderChangesInTheMiddle(t *testing.T) {
	c, l, behind := laggard(t)
	behind.slowly = 40
	for _, n := range c.nodes {
		if n != behind && n != l {
			c.snapshot(n)
		}
	}
	c.heal()
	c.until("the offer is out", 200, func() bool { return behind.fetch != nil })
	c.crash(l.id)
	var next *node
	c.until("another leads", 3000, func() bool { next = c.leader(); return next != nil && next != l })
	c.until("the laggard has all", 1500, func() bool { return c.equal(next, behind) })
}

// Goal: a server that has the snapshot's last entry retains the entries after it, and
// replies at once (§7; case 59).
func TestSnapshot_MatchingSuffixIsKept(t *testing.T) {
	c := newCluster(t, 3).startAll()
	l := c.elect()
	c.write(l, 100, 10)
	f := c.node(l.id%3 + 1)
	last := f.core.log.last()
	term, _ := f.core.log.term(last - 3)
	p := l.core.peer(f.id)
	for _, offer := range []InstallSnapshot{
		{Session: p.session, Index: last - 3, LastTerm: term},
		{Session: p.session, Index: 1, LastTerm: 1}, // older than the commit index
	} {
		c.step(f, Input{Kind: InputReceive, Message: &Message{Group: 1, Kind: KindInstallSnapshot, From: l.id, To: f.id,
			Term: l.core.Term(), Install: offer}})
		if f.fetch != nil || f.core.log.last() != last || f.core.snap.Index != 0 {
			t.Fatalf("offer %+v: fetches %v, log to %d, snapshot %d", offer, f.fetch, f.core.log.last(), f.core.snap.Index)
		}
		got := f.out.Send[len(f.out.Send)-1]
		if got.Kind != KindAppendReply || got.AppendReply.Rejected || got.AppendReply.Match < offer.Index {
			t.Fatalf("offer %+v is answered with %+v", offer, got.AppendReply)
		}
	}
}

// Goal: a log that conflicts with the snapshot is discarded entirely, even if it is
// longer, and none of it is applied (case 59). The outcome of a proposal that the
// snapshot covers is unknown.
func TestSnapshot_ConflictingLogIsDropped(t *testing.T) {
	for _, n := range []int{1, 60} {
		c, old := deposed(t, n, "never committed", func(c *cluster, old *node) { c.isolate(old.id) })
		for k := range n {
			o, ok := old.outcome(uint64(1000 + k))
			if covered := o.Index < old.core.snap.Index; !ok || covered != (o.Kind == Unknown) || !covered && o.Kind != Lost {
				t.Errorf("%d proposals, number %d: it ended with %+v, %v", n, k, o, ok)
			}
		}
		if slices.Contains(old.commands(), "never committed") {
			t.Errorf("%d proposals: one was applied", n)
		}
		c.crash(old.id)
		c.start(old.id)
		c.until("it has all after a restart", 1500, func() bool { return c.equal(c.leader(), old) })
	}
}

// Goal: a proposal is not reported as lost if another leader has committed it and its
// proposer learns of that by a snapshot (case 42). Method: let the others receive it,
// but cut the way of their replies.
func TestSnapshot_CoveredProposalIsUnknown(t *testing.T) {
	_, old := deposed(t, 3, "committed by another", func(c *cluster, old *node) {
		for _, n := range c.nodes {
			c.cut[[2]NodeID{n.id, old.id}] = true
		}
	})
	for k := range 3 {
		if o, ok := old.outcome(uint64(1000 + k)); !ok || o.Kind != Unknown {
			t.Errorf("number %d: it ended with %+v, %v", k, o, ok)
		}
	}
	if !slices.Contains(old.commands(), "committed by another") {
		t.Error("it was not committed: nothing is tested")
	}
}

// deposed returns a leader that was isolated, made n proposals with tags from 1000 on,
// and was brought up to date by a snapshot of the next leader.
func deposed(t *testing.T, n int, data string, cut func(*cluster, *node)) (*cluster, *node) {
	t.Helper()
	c := newCluster(t, 3)
	for _, x := range c.nodes {
		x.cfg.TrailBytes = 1
		x.slowly = 5
	}
	c.startAll()
	old := c.elect()
	cut(c, old)
	for k := range n {
		c.propose(old, uint64(1000+k), data)
	}
	var l *node
	c.until("another leads", 3000, func() bool { l = c.leader(); return l != nil && l != old })
	c.isolate(old.id)
	c.write(l, 100, 10)
	c.snapshot(l)
	c.heal()
	c.until("the old leader has all", 1500, func() bool { return c.equal(l, old) })
	if old.core.snap.Index == 0 {
		t.Fatal("it got no snapshot: nothing is tested")
	}
	return c, old
}

// Goal: if a member can no longer fetch a snapshot, it is offered the newest one.
func TestSnapshot_GoneIsOfferedAgain(t *testing.T) {
	c, l, behind := laggard(t)
	first := l.core.snap.Index
	behind.slowly = 60
	c.heal()
	c.until("the offer is out", 200, func() bool { return behind.fetch != nil })
	c.write(l, 1000, 20)
	c.snapshot(l)
	delete(l.files, first)
	c.until("the laggard has all", 1500, func() bool { return c.equal(l, behind) })
	c.pass(5)
	if behind.disk.Snapshot.Index <= first {
		t.Errorf("it stands on snapshot %d, and %d was gone", behind.disk.Snapshot.Index, first)
	}
}

// Goal: invalid offers, and files that were not requested, change nothing.
func TestSnapshot_NonsenseIsIgnored(t *testing.T) {
	c := newCluster(t, 3).startAll()
	l := c.elect()
	f := c.node(l.id%3 + 1)
	last, base := f.core.log.last(), Base{Index: 900, Term: 1, Config: f.core.config().Clone()}
	for _, q := range []InstallSnapshot{{Index: 0, LastTerm: 1}, {Index: 5, LastTerm: 0}, {Index: 5, LastTerm: 1 << 40}} {
		c.step(f, Input{Kind: InputReceive, Message: &Message{Group: 1, Kind: KindInstallSnapshot, From: l.id, To: f.id, Term: l.core.Term(), Install: q}})
	}
	c.step(f, Input{Kind: InputInstalled, Base: &base})
	c.step(f, Input{Kind: InputInstalled, Index: 900})
	if f.fetch != nil || f.core.log.last() != last || f.core.snap.Index != 0 {
		t.Errorf("fetches %v, log to %d, snapshot %d", f.fetch, f.core.log.last(), f.core.snap.Index)
	}
}

// Goal: if the state machine is durable by itself, it is not restored from a snapshot
// before the log on disk begins there.
func TestSnapshot_DurableApplyWaitsForTheDisk(t *testing.T) {
	c, l, behind := laggard(t)
	behind.core.cfg.DurableApply = true
	behind.diskSlow = true
	c.heal()
	c.until("it stands on the snapshot in memory", 500, func() bool { return behind.core.snap.Index > 0 })
	c.pass(50)
	if len(behind.applied) > 20 {
		t.Error("the state machine was restored from a snapshot that the log does not stand on yet")
	}
	behind.diskSlow = false
	c.until("the laggard has all", 500, func() bool { return c.equal(l, behind) })
}

// halfTold returns a cluster of three in which the leader of the next term has offered
// a snapshot to f. f then received the entries up to it in the log, but not that they
// are committed. The other servers have crashed. The entry before the snapshot's last
// one has the given kind and data.
func halfTold(t *testing.T, kind EntryKind, data func(f *node) []byte) (c *cluster, f *node, b *Base) {
	t.Helper()
	c = newCluster(t, 3).startAll()
	l := c.settle()
	f = c.node(l.id%3 + 1)
	c.until("it has all", 100, func() bool { return f.core.commit == l.core.log.last() })
	for _, n := range c.nodes {
		if n != f {
			c.crash(n.id)
		}
	}
	term, last := f.core.Term()+1, f.core.log.last()
	prevTerm, _ := f.core.log.term(last)
	b = &Base{Index: last + 2, Term: term, Config: f.core.config().Clone()}
	from := func(m Message) {
		m.Group, m.From, m.To, m.Term = 1, l.id, f.id, term
		c.step(f, Input{Kind: InputReceive, Message: &m})
	}
	from(Message{Kind: KindInstallSnapshot, Install: InstallSnapshot{Index: b.Index, LastTerm: b.Term}})
	f.fetch = nil // its host is slow
	from(Message{Kind: KindAppend, Append: Append{PrevIndex: last, PrevTerm: prevTerm, Commit: last, Entries: []Entry{
		{Index: last + 1, Term: term, Kind: kind, Data: data(f)}, {Index: last + 2, Term: term, Kind: EntryCommand, Data: []byte("x")}}}})
	c.until("it stands for election", 1000, func() bool { return f.core.role == PreCandidate })
	return c, f, b
}

// vote makes all other servers grant the votes that f requests.
func (c *cluster) vote(f *node) {
	for _, n := range c.nodes {
		if n != f {
			c.step(f, Input{Kind: InputReceive, Message: &Message{Group: 1, Kind: KindVoteReply, From: n.id, To: f.id, Term: f.core.Term(),
				VoteReply: VoteReply{Campaign: f.core.campaign.id, Pre: f.core.role == PreCandidate, Granted: true}}})
		}
	}
}

// Goal: if the host of a leader completes a snapshot that an earlier leader had
// offered, the leader learns what is committed, and no longer counts it as uncommitted.
// Otherwise it would refuse writes forever.
func TestSnapshot_ArrivesWhenItsReceiverLeads(t *testing.T) {
	c, f, b := halfTold(t, EntryCommand, func(*node) []byte { return []byte("y") })
	c.vote(f)
	c.pass(2)
	c.vote(f)
	c.until("it leads", 10, func() bool { return f.core.role == Leader })
	c.step(f, Input{Kind: InputInstalled, Base: b, Index: b.Index})
	want := 0
	for _, e := range f.core.log.slice(f.core.commit+1, f.core.log.last()) {
		want += entryBytes(&e)
	}
	if f.core.commit != b.Index || f.core.lead.uncommitted != want {
		t.Errorf("commit %d, want %d; uncommitted bytes %d, want %d", f.core.commit, b.Index, f.core.lead.uncommitted, want)
	}
}

// Goal: a candidate that learns from a late snapshot that it is no longer a voter
// returns to follower state and does not halt.
func TestSnapshot_ArrivesWhenItsReceiverStandsAndIsNoVoter(t *testing.T) {
	c, f, b := halfTold(t, EntryConfig, func(f *node) []byte {
		next, err := f.core.config().With([]Change{{Kind: ChangeDemote, Member: member(f.id)}})
		if err != nil {
			t.Fatal(err)
		}
		return AppendConfiguration(nil, &next)
	})
	c.step(f, Input{Kind: InputInstalled, Base: b, Index: b.Index})
	if f.core.role != Follower || f.core.commit != b.Index {
		t.Errorf("role %d, commit %d", f.core.role, f.core.commit)
	}
}

// Goal: the consistency check for the first entry after a snapshot uses the snapshot's
// last term (case 64).
func TestSnapshot_EntryBehindItIsCheckedAgainstItsTerm(t *testing.T) {
	conf := Configuration{Members: []Member{{ID: 1}, {ID: 2}}, Voters: []NodeID{1, 2}}
	base := Base{Index: 7, Term: 2, Config: conf}
	core, err := New(Config{Group: 1, Self: 1, Boot: 2, Incarnation: 101, Initial: conf},
		Restored{Hard: HardState{Term: 3, Standing: Admitted}, Snapshot: base, Cut: base}, 1)
	if err != nil {
		t.Fatal(err)
	}
	var out Output
	send := func(term Term) AppendReply {
		core.Step(2, Input{Kind: InputReceive, Message: &Message{Group: 1, Kind: KindAppend, From: 2, To: 1, Term: 3,
			Append: Append{PrevIndex: 7, PrevTerm: term, Entries: []Entry{{Index: 8, Term: 3, Kind: EntryNoop}}}}}, &out)
		if out.Write.Seq != 0 {
			core.Step(3, Input{Kind: InputPersisted, Seq: out.Write.Seq}, &out)
		}
		for k := range out.Send {
			if out.Send[k].Kind == KindAppendReply {
				return out.Send[k].AppendReply
			}
		}
		return AppendReply{}
	}
	if r := send(2); r.Rejected || r.Match != 8 {
		t.Errorf("behind the snapshot's own term: %+v", r)
	}
	send(1) // contradicts a committed entry
	if !slices.ContainsFunc(out.Events, func(e Event) bool { return e.Kind == EventContradicted }) {
		t.Error("a leader that denies a committed entry goes unnoticed")
	}
}

// Goal: a candidate that installs a snapshot returns to follower state, because it
// requested votes with another log (case 65).
func TestSnapshot_InstalledByACandidate(t *testing.T) {
	c, l, behind := laggard(t)
	behind.slowly = 5
	c.heal()
	c.until("the offer is out", 200, func() bool { return behind.fetch != nil })
	f := l.files[behind.fetch.Index]
	c.isolate(behind.id)
	c.until("it stands", 2000, func() bool { return behind.core.Role() == PreCandidate })
	behind.keep(f)
	c.step(behind, Input{Kind: InputInstalled, Base: &f.base})
	if behind.core.Role() != Follower || behind.core.log.last() != f.base.Index {
		t.Errorf("role %d, log to %d", behind.core.Role(), behind.core.log.last())
	}
}

// Goal: a snapshot may make its receiver a learner, or remove it; then it is no
// candidate. A server that is only in the old half of a joint configuration still votes
// (case 61).
func TestSnapshot_ChangesTheReceiversPart(t *testing.T) {
	all := []Member{{ID: 1}, {ID: 2}, {ID: 3}}
	for _, x := range []struct {
		name   string
		config Configuration
		stands bool
		left   bool
	}{
		{"a learner now", Configuration{Members: all, Voters: []NodeID{2, 3}, Learners: []NodeID{1}}, false, false},
		{"removed", Configuration{Members: all[1:], Voters: []NodeID{2, 3}, Removed: []NodeID{1}}, false, true},
		{"in the old half", Configuration{Members: all, Voters: []NodeID{2, 3}, Outgoing: []NodeID{1, 2, 3}, AutoLeave: true}, true, false},
	} {
		c := newCluster(t, 3)
		n := c.node(1)
		n.disk.Hard = HardState{Term: 4, Standing: Admitted}
		c.start(1)
		offer := Message{Group: 1, Kind: KindInstallSnapshot, From: 2, To: 1, Term: 4, Install: InstallSnapshot{Session: 1, Index: 9, LastTerm: 4}}
		c.step(n, Input{Kind: InputReceive, Message: &offer})
		base := Base{Index: 9, Term: 4, Config: x.config}
		n.keep(stateFile{base: base})
		c.step(n, Input{Kind: InputInstalled, Base: &base})
		if (n.core.hard.Standing == Removed) != x.left {
			t.Errorf("%s: its standing is %d", x.name, n.core.hard.Standing)
		}
		for range 1000 {
			c.tick()
			c.wire = nil // no message arrives
		}
		stood := slices.ContainsFunc(c.trace, func(e Event) bool { return e.Kind == EventBecamePreCandidate })
		if stood != x.stands {
			t.Errorf("%s: it stood for election: %v", x.name, stood)
		}
		vote := Message{Group: 1, Kind: KindRequestVote, From: 3, To: 1, Term: 9,
			RequestVote: RequestVote{Campaign: 1, LastIndex: 20, LastTerm: 4}}
		c.step(n, Input{Kind: InputReceive, Message: &vote})
		c.pass(3)
		if (n.core.hard.Vote == 3) == x.left {
			t.Errorf("%s: its vote, which a member's configuration may need, is for %s", x.name, n.core.hard.Vote)
		}
	}
}

// Goal: the log is cut after snapshots, but not where a member still needs it; and a
// restart begins at the snapshot.
func TestDurable_LogIsCutOnlyWhatAllHold(t *testing.T) {
	c := newCluster(t, 3).startAll()
	l := c.elect()
	lag := c.node(l.id%3 + 1)
	c.pass(100)
	c.crash(lag.id)
	for k := range 50 {
		c.propose(l, uint64(k), fmt.Sprint(k))
		c.pass(3)
	}
	c.pass(100)
	snap := l.core.commit
	for _, n := range c.nodes {
		if n.core != nil {
			c.step(n, Input{Kind: InputSnapshotted, Index: n.core.applied})
		}
	}
	c.pass(200)
	if l.core.log.base >= 10 || l.core.Status().Snapshot != snap {
		t.Fatalf("cut at %d while a member holds less; snapshot at %d", l.core.log.base, l.core.Status().Snapshot)
	}
	c.start(lag.id)
	c.until("cut everywhere but at the one without a snapshot", 1000, func() bool {
		for _, n := range c.nodes {
			if n != lag && n.core.log.base < snap {
				return false
			}
		}
		return true
	})
	if lag.core.log.base != 0 {
		t.Fatal("a server without a snapshot cut its log")
	}
	c.crash(l.id)
	c.start(l.id)
	if got := l.core.Status(); got.Commit != snap || got.Cut != snap {
		t.Fatalf("restarted at commit %d, cut %d, want %d", got.Commit, got.Cut, snap)
	}
	c.elect()
	c.until("all equal", 1000, func() bool {
		return c.node(1).core.log.last() == c.node(2).core.log.last() && c.node(2).core.log.last() == c.node(3).core.log.last()
	})
}
