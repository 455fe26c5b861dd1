package replica

import (
	"errors"
	"strings"
	"testing"

	"veche/raft"
)

func (w *world) change(n *node, changes ...raft.Change) *answer {
	a := &answer{}
	a.Waiter = a
	n.loop.Change(1, &a.Request, changes)
	n.wake = w.now
	return a
}

// Goal: a change of the members ends once, with the core's outcome. Method: a change that
// is committed, some that are refused, and a canceled one.
func TestGroup_ChangeOfTheMembers(t *testing.T) {
	w := newWorld(t, 3, nil)
	l, f := w.elect(), w.follower()
	w.end(w.propose(l, "ready"))
	w.run(raft.Second, nil)
	update := raft.Change{Kind: raft.ChangeUpdate, Member: raft.Member{ID: f.id, Name: "other"}}
	if r := w.end(w.change(l, update)); r.Err != nil || r.Index == 0 {
		t.Fatalf("at the leader: %+v", r)
	}
	if m, _ := f.group.config.Member(f.id); m.Name != "other" {
		w.agree()
		if m, _ = f.group.config.Member(f.id); m.Name != "other" {
			t.Errorf("the follower knows itself as %+v", m)
		}
	}
	for _, c := range []struct {
		name string
		at   *node
		what raft.Change
		want error
	}{
		{"at a follower", f, update, ErrNotLeader},
		{"of no member", l, raft.Change{Kind: raft.ChangeRemove, Member: raft.Member{ID: 99}}, ErrBadChange},
		{"twice the same", l, raft.Change{Kind: raft.ChangeAddVoter, Member: raft.Member{ID: f.id}}, ErrBadChange},
	} {
		var refused *RefusedError
		if r := w.end(w.change(c.at, c.what)); !errors.Is(r.Err, c.want) || !errors.As(r.Err, &refused) || r.Index != 0 {
			t.Errorf("%s: %+v", c.name, r)
		} else if c.at == f && refused.Leader != l.id {
			t.Errorf("%s: %d leads, it says", c.name, refused.Leader)
		}
	}
	w.drop = func(m *raft.Message) bool { return m.From == l.id }
	stuck := w.change(l, update)
	w.run(10*raft.Millisecond, nil)
	l.loop.Cancel(1, &stuck.Request)
	l.wake = w.now
	if r := w.end(stuck); !errors.Is(r.Err, ErrUnknown) {
		t.Errorf("given up: %+v", r)
	}
	again := w.change(l, update)
	w.run(10*raft.Second, nil) // another leads
	if len(stuck.ends) != 1 || len(again.ends) != 1 || again.ends[0].Err == nil {
		t.Errorf("ends %v and %v", stuck.ends, again.ends)
	}
}

// Goal: a refusal wraps the error for its reason, and its text names the leader.
func TestRefusedError_SaysWhyAndWhom(t *testing.T) {
	for reason, want := range map[raft.Reason]error{
		raft.ReasonNotLeader: ErrNotLeader, raft.ReasonNoLeader: ErrNoLeader, raft.ReasonChangePending: ErrChangePending,
		raft.ReasonBadChange: ErrBadChange, raft.ReasonNotCaughtUp: ErrNotCaughtUp, raft.ReasonTooFewHealthy: ErrTooFewHealthy,
		raft.ReasonNewcomer: ErrNewcomer, raft.ReasonLevel: ErrLevel, raft.ReasonNotReady: ErrNotReady, raft.ReasonTransferring: ErrNotReady,
		raft.ReasonRemoved: ErrRemoved, raft.ReasonLogFull: ErrLogFull, raft.ReasonFault: ErrRefused,
	} {
		err := error(&RefusedError{Reason: reason, Leader: 3, Name: "carol"})
		if !errors.Is(err, want) || strings.Contains(err.Error(), "carol") != (want == ErrNotLeader) {
			t.Errorf("%v: %v", reason, err)
		}
	}
}

// Goal: a snapshot from before the first change of the members has the founders' disks in
// its configuration. Method: found a cluster, and look at the configuration of its next
// snapshot, also after a restart with another Initial.
func TestGroup_SnapshotNamesTheFounders(t *testing.T) {
	w := newWorld(t, 3, nil)
	founders := func(n *node) {
		t.Helper()
		if c := &n.group.config; len(c.Members) != 3 || c.Members[0].Incarnation == 0 {
			t.Fatalf("member %d: %+v", n.id, c.Members)
		}
	}
	w.run(raft.Second, func() bool { return w.nodes[0].group.core.Status().Standing == raft.Admitted })
	founders(w.nodes[0])
	w.run(100*raft.Millisecond, nil) // the disk has it
	n := w.nodes[0]
	n.disk.Entries = nil
	w.crash(n)
	w.initial = raft.Configuration{Members: []raft.Member{{ID: 1}}, Voters: []raft.NodeID{1}}
	w.boot(n)
	founders(n)
}
