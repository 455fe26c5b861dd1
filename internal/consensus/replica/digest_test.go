package replica

import (
	"fmt"
	"io"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"veche/raft"
	"veche/raft/explain"
)

// Goal: members of different releases compute the same digest of a log. Method: the digest
// of three entries, as the first release with digests computed it.
func TestChain_IsTheSameInEveryRelease(t *testing.T) {
	log := uint64(0)
	for _, e := range []raft.Entry{{Index: 1, Term: 2, Kind: raft.EntryNoop}, {Index: 2, Term: 2, Kind: raft.EntryCommand, Data: []byte("x")},
		{Index: 3, Term: 5, Kind: raft.EntryConfig, Data: []byte("veche")}} {
		log = chain(log, &e)
	}
	if log != 0xedbcae9e4b184189 {
		t.Errorf("%#x", log)
	}
}

// Goal: the latest digests can be looked up, and no other index returns one of them.
// Method: compare with a list that keeps all.
func TestPast_KnowsTheLatest(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var p past
		first := raft.Index(rapid.IntRange(1, 100).Draw(t, "first"))
		n := raft.Index(rapid.SampledFrom([]int{0, 1, 2, digestsKept - 1, digestsKept, digestsKept + 1, 3*digestsKept + 5}).Draw(t, "n"))
		for i := first; i < first+n; i++ {
			p.add(i, sums{uint64(i), 7})
		}
		for _, i := range []raft.Index{0, first - 1, first, first + n/2, first + n - min(n, digestsKept) - 1, first + n - min(n, digestsKept), first + n - 1, first + n, first + n + digestsKept} {
			s, known := p.at(i)
			if want := i >= first && i < first+n && i+digestsKept >= first+n; known != want || known && s.log != uint64(i) {
				t.Fatalf("from %d, %d digests: at %d %v, %v", first, n, i, s, known)
			}
		}
	})
}

// tells returns how many such events a node has reported about a peer.
func (w *world) tells(kind raft.EventKind, node, peer raft.NodeID) (n int) {
	for _, e := range w.events {
		if e.Kind == kind && e.Node == node && e.Peer == peer {
			n++
		}
	}
	return n
}

// compared reports whether the leader has the digests of that many members for one of its
// latest rounds or, if idle, for the last index of its log.
func (w *world) compared(members int, idle bool) bool {
	l := w.leader()
	return l != nil && slices.ContainsFunc(l.group.compare.rounds, func(r digestRound) bool {
		return len(r.members) == members && (!idle || r.index == l.group.core.Status().LastIndex)
	})
}

// Goal: members with equal data are compared, and no difference is reported. Method:
// writes, restarts, a new leader, snapshots, and a member that was away and gets one; then
// no writes.
func TestDigest_HonestMembersAgree(t *testing.T) {
	w := newWorld(t, 3, func(c *GroupConfig) { c.SnapshotBytes, c.Raft.TrailBytes = 3000, 1 })
	w.elect()
	for k := range 300 {
		l := w.elect()
		w.end(w.propose(w.nodes[k%3], fmt.Sprint("write ", k)))
		w.run(10*raft.Millisecond, nil)
		if k%50 == 25 {
			away := w.nodes[l.id%3]
			if k%100 == 25 {
				away = l
			}
			w.crash(away)
			l = w.elect()
			for n := range 100 {
				w.end(w.propose(l, fmt.Sprint("without ", away.id, n)))
			}
			w.boot(away)
		}
		if k > 20 && !w.run(raft.Second, func() bool { return w.compared(3, false) }) {
			t.Fatal("the members are not compared")
		}
	}
	if !w.run(raft.Second, func() bool { return w.compared(3, true) }) {
		t.Fatal("the last entry is not compared")
	}
	installed := 0
	for _, e := range w.events {
		switch e.Kind {
		case raft.EventSnapshotInstalled:
			installed++
		case raft.EventDataDiffers, raft.EventOutvoted:
			t.Errorf("member %d %s", e.Node, explain.Event(&e, raft.NodeID.String))
		}
	}
	if installed == 0 {
		t.Error("no member got a snapshot")
	}
}

// Goal: a member whose state or log differs is found within a second, in a busy cluster and
// in an idle one, as leader and as follower. It stops, and the others report it until its
// data agree again. Method: corrupt one member; then restart it, so that it applies the log
// again.
func TestDigest_OneAgainstTheMajority(t *testing.T) {
	for _, busy := range []bool{false, true} {
		for _, leads := range []bool{false, true} {
			for _, log := range []bool{false, true} {
				t.Run(fmt.Sprintf("busy %v, leads %v, log %v", busy, leads, log), func(t *testing.T) {
					w := newWorld(t, 3, nil)
					l, odd := w.elect(), w.follower()
					if leads {
						odd = l
					}
					w.end(w.propose(l, "ready"))
					if w.run(raft.Second, nil); log {
						odd.group.applier.log++
					}
					odd.sm.faulty = "x"
					if log {
						odd.sm.faulty = ""
					}
					w.end(w.propose(l, "x"))
					began := w.now
					next := w.now
					stops := func() bool {
						if busy && w.now >= next {
							w.propose(l, "more")
							next = w.now + raft.Time(raft.Millisecond)/2
						}
						return w.tells(raft.EventOutvoted, odd.id, 0) > 0
					}
					if !w.run(raft.Second, stops) {
						t.Fatalf("not told to stop in a second; it knows %+v", odd.group.compare.differences)
					}
					t.Logf("after %d ms", (w.now-began)/raft.Time(raft.Millisecond))
					w.run(50*raft.Millisecond, nil)
					w.crash(odd)
					w.elect()
					w.run(2*raft.Second, nil)
					reason := raft.ReasonOtherState
					if log {
						reason = raft.ReasonOtherLog
					}
					for _, n := range w.nodes {
						if n == odd {
							continue
						}
						if k := n.group.compare.differences; len(k) != 1 || k[0].Member != odd.id || k[0].From != 0 || k[0].Log != log {
							t.Errorf("member %d knows %+v", n.id, k)
						}
						if told := w.tells(raft.EventDataDiffers, n.id, odd.id); told != 1 {
							t.Errorf("member %d told it %d times", n.id, told)
						}
						if !slices.ContainsFunc(w.events, func(e raft.Event) bool {
							return e.Node == n.id && e.Kind == raft.EventDataDiffers && e.Reason == reason && e.Index > 1
						}) {
							t.Errorf("member %d does not say what differs, and where", n.id)
						}
					}
					w.boot(odd)
					w.agree()
					if !w.run(raft.Second, func() bool {
						return !slices.ContainsFunc(w.nodes, func(n *node) bool { return len(n.group.compare.differences) > 0 })
					}) {
						t.Error("it is well, and still named")
					}
					if w.tells(raft.EventOutvoted, odd.id, 0) != 1 {
						t.Error("it was stopped again")
					}
				})
			}
		}
	}
}

// Goal: if no majority agrees, all members continue and report the difference. Method: two
// voters, and a third that is down.
func TestDigest_WithoutAMajorityAllGoOn(t *testing.T) {
	for _, voters := range []int{2, 3} {
		w := newWorld(t, voters, nil)
		l, odd := w.elect(), w.follower()
		w.end(w.propose(l, "ready"))
		if w.run(raft.Second, nil); voters == 3 {
			for _, n := range w.nodes {
				if n != l && n != odd {
					w.crash(n)
				}
			}
		}
		odd.sm.faulty = "x"
		w.end(w.propose(l, "x"))
		w.run(raft.Second, nil)
		for _, n := range []*node{l, odd} {
			if k := n.group.compare.differences; len(k) != 1 || k[0].Member != odd.id || k[0].From != l.id {
				t.Errorf("of %d voters, %d knows %+v", voters, n.id, k)
			}
		}
		w.run(5*raft.Second, nil)
		if slices.ContainsFunc(w.events, func(e raft.Event) bool { return e.Kind == raft.EventOutvoted }) {
			t.Errorf("of %d voters one stops", voters)
		}
		if n := w.tells(raft.EventDataDiffers, odd.id, odd.id); n != 1 {
			t.Errorf("it was reported %d times", n)
		}
	}
}

// Goal: learners are compared, but do not count for the majority. Method: if a voter
// differs from two learners, the learners are wrong, and so is a learner alone.
func TestDigest_LearnersHaveNoVote(t *testing.T) {
	for _, wrong := range [][]raft.NodeID{{1}, {3}} {
		w := newWorld(t, 3, func(c *GroupConfig) {
			c.Raft.Initial.Voters, c.Raft.Initial.Learners = []raft.NodeID{1}, []raft.NodeID{2, 3}
		})
		l := w.elect()
		w.end(w.propose(l, "ready"))
		w.run(raft.Second, nil)
		for _, id := range wrong {
			w.nodes[id-1].sm.faulty = "x"
		}
		w.end(w.propose(l, "x"))
		w.run(raft.Second, nil)
		var out []raft.NodeID
		for _, e := range w.events {
			if e.Kind == raft.EventOutvoted {
				out = append(out, e.Node)
			}
		}
		slices.Sort(out)
		want := []raft.NodeID{3}
		if wrong[0] == 1 {
			want = []raft.NodeID{2, 3}
		}
		if !slices.Equal(out, want) {
			t.Errorf("member %d is wrong, and %v stop", wrong, out)
		}
	}
}

// Goal: a difference ends when the member restores the leader's snapshot, and the earlier
// result does not stop it afterwards. Method: the results are held back until the member
// has restored a snapshot, in the same process.
func TestDigest_ASnapshotMends(t *testing.T) {
	w := newWorld(t, 3, func(c *GroupConfig) { c.SnapshotBytes, c.Raft.TrailBytes = 3000, 1 })
	l, odd := w.elect(), w.follower()
	w.end(w.propose(l, "ready"))
	w.run(raft.Second, nil)
	w.drop = func(m *raft.Message) bool {
		return m.Kind == raft.KindDigest && m.To == odd.id && len(m.Digest.Differences) > 0
	}
	odd.sm.faulty = "x"
	w.end(w.propose(l, "x"))
	if !w.run(raft.Second, func() bool { return len(l.group.compare.differences) == 1 }) {
		t.Fatal("no difference was found")
	}
	w.drop = func(m *raft.Message) bool { return m.From == odd.id || m.To == odd.id }
	for k := range 200 {
		w.end(w.propose(l, fmt.Sprint("without it ", k)))
	}
	w.drop = func(m *raft.Message) bool { return m.Kind == raft.KindDigest && odd.group.compare.since == 0 }
	w.agree()
	if odd.group.compare.since == 0 || len(l.group.compare.differences) != 1 {
		t.Fatal("it got no snapshot, or the difference is forgotten")
	}
	if !w.run(raft.Second, func() bool { return len(l.group.compare.differences)+len(odd.group.compare.differences) == 0 }) {
		t.Error("it has the leader's data, and is still named")
	}
	if w.tells(raft.EventOutvoted, odd.id, 0) > 0 {
		t.Error("it is stopped although its data are correct")
	}
}

// Goal: in an idle cluster the digests take fewer bytes than the heartbeats. Method: count
// the bytes of five members in ten seconds, by kind.
func TestDigest_IdleClusterSendsLittle(t *testing.T) {
	w := newWorld(t, 5, nil)
	w.end(w.propose(w.elect(), "ready"))
	w.run(raft.Second, nil)
	bytes, messages := map[raft.MessageKind]int{}, map[raft.MessageKind]int{}
	w.drop = func(m *raft.Message) bool {
		m.From, m.To = m.From|1<<63, m.To|1<<63 // ids are as long as a server's
		bytes[m.Kind] += len(raft.AppendMessage(nil, m))
		m.From, m.To = m.From&^(1<<63), m.To&^(1<<63)
		messages[m.Kind]++
		return false
	}
	const seconds = 10
	w.run(seconds*raft.Second, nil)
	for kind, n := range bytes {
		t.Logf("%s: %d messages and %d bytes a second", kind.Word(), messages[kind]/seconds, n/seconds)
	}
	if d := bytes[raft.KindDigest]; d == 0 || d > bytes[raft.KindHeartbeat]/2 {
		t.Errorf("digests take %d bytes in %d s, heartbeats %d", d, seconds, bytes[raft.KindHeartbeat])
	}
}

// nothing is a state machine without state.
type nothing struct{}

func (nothing) Apply(Entry) any                 { return nil }
func (nothing) Digest() uint64                  { return 0 }
func (nothing) Snapshot() func(io.Writer) error { return func(io.Writer) error { return nil } }
func (nothing) Restore(io.Reader) error         { return nil }

// BenchmarkApplier_Apply applies a batch of small commands to an empty state machine.
func BenchmarkApplier_Apply(b *testing.B) {
	a := Applier{machine: nothing{}}
	batch := &ApplyBatch{Entries: make([]raft.Entry, 1000)}
	for k := range batch.Entries {
		s := stamp{member: 1, boot: 1, seq: uint64(k + 1)}
		batch.Entries[k] = raft.Entry{Term: 1, Kind: raft.EntryCommand, Data: append(s.append(nil), make([]byte, 150)...)}
	}
	var out Applied
	b.ReportAllocs()
	next := raft.Index(0)
	for b.Loop() {
		a.sessions = sessions{} // or the commands would be repeats
		for k := range batch.Entries {
			next++
			batch.Entries[k].Index = next
		}
		if err := a.Apply(batch, &out); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(next), "ns/entry")
}

// Goal: a process does not stop for a digest that it has not sent. Method: while a member
// is down, the leader receives wrong data in the name of its next process.
func TestDigest_MadeUpStopsNobody(t *testing.T) {
	w := newWorld(t, 3, nil)
	l, f := w.elect(), w.follower()
	w.end(w.propose(l, "x"))
	w.run(raft.Second, nil)
	w.crash(f)
	l.loop.Receive([]raft.Message{{Group: 1, Cluster: l.group.cluster, Kind: raft.KindDigest, From: f.id, To: l.id, Boot: f.boot + 1, Term: l.group.term,
		Digest: &raft.Digest{Index: l.group.applier.Index(), Log: 7}}})
	w.run(raft.Second, nil)
	if len(l.group.compare.differences) != 1 {
		t.Fatal("the leader does not believe it: the test is void")
	}
	w.boot(f)
	w.run(5*raft.Second, nil)
	for _, e := range w.events {
		if e.Kind == raft.EventOutvoted {
			t.Errorf("member %d stops", e.Node)
		}
	}
	if len(l.group.compare.differences) != 0 {
		t.Error("it is believed still")
	}
}
