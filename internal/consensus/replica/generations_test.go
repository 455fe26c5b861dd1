package replica

import (
	"slices"
	"testing"

	"veche/internal/dev/testenv"
	"veche/raft"
)

// generation adds a member, has a command of it applied, and removes it; the same command
// is repeated while the member is being removed, and afterwards. The test sends what the
// member's Host would send.
func (w *world) generation(id raft.NodeID) {
	w.t.Helper()
	l := w.leader()
	ended := func(a *answer) {
		w.t.Helper()
		if r := w.end(a); r.Err != nil {
			w.t.Fatalf("member %d: %v", id, r.Err)
		}
	}
	forward := func(batch uint64) {
		s := stamp{member: id, boot: 1, seq: 1}
		w.post(raft.Message{Group: 1, Cluster: l.group.cluster, Kind: raft.KindPropose, From: id, To: l.id, Boot: 1, Term: l.group.term,
			Propose: raft.Propose{Batch: batch, Entries: []raft.Entry{{Kind: raft.EntryCommand, Data: append(s.append(nil), 'x')}}}})
	}
	ended(w.change(l, raft.Change{Kind: raft.ChangeAddLearner, Member: raft.Member{ID: id}}))
	w.run(5*raft.Millisecond, nil)
	forward(1)
	w.run(5*raft.Millisecond, nil)
	leaves := w.change(l, raft.Change{Kind: raft.ChangeRemove, Member: raft.Member{ID: id}})
	forward(2)
	ended(leaves)
	w.run(5*raft.Millisecond, nil)
	forward(3)
}

// Goal: a cluster whose members were replaced thousands of times works as at the beginning:
// nothing is kept of former members, no command of theirs is applied twice, and the
// snapshot can be restored after a restart and by a member that fetches it. Method: 3,000
// generations in virtual time; one member is down during the last of them, and then the
// leader restarts.
func TestGroup_ThousandsOfGenerations(t *testing.T) {
	testenv.Long(t)
	w := newWorld(t, 3, func(c *GroupConfig) { c.SnapshotBytes, c.Raft.TrailBytes = 100_000, 1 })
	w.drop = func(m *raft.Message) bool { return int(m.To) > len(w.nodes) }
	l, f := w.elect(), w.follower()
	w.end(w.propose(l, "ready"))
	w.run(raft.Second, nil)
	const generations = 3000
	for k := range raft.NodeID(generations) {
		if k == generations-500 {
			w.crash(f)
		}
		w.generation(1000 + k)
	}
	if n := len(l.sm.list); n != generations+1 {
		t.Errorf("%d commands were applied, want %d", n, generations+1)
	}
	w.boot(f)
	w.agree()
	if !slices.ContainsFunc(w.events, func(e raft.Event) bool { return e.Kind == raft.EventSnapshotInstalled && e.Node == f.id }) {
		t.Error("the one that was away did not need the snapshot")
	}
	for _, n := range w.nodes {
		g := n.group
		if a, b, c := len(g.applier.sessions.rows), len(g.batches), len(g.peerStats); a > 4 || b > 3 || c > 4 {
			t.Errorf("member %d remembers %d sessions, %d forwardings and %d that it heard", n.id, a, b, c)
		}
	}
	w.crash(l)
	w.boot(l)
	w.agree()
}
