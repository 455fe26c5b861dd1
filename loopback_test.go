//go:build system

package veche

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/child"
	"veche/internal/dev/testenv"
)

// These members have real ports and files.

// Goal: a program replicates its own state machine over three members with what the
// package's documentation shows; errors of the state machine come back as such; and all is
// there after a restart.
func TestNode_ReplicatesAStateMachine(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	w := bed.Real(t, "a b c")
	nodes, lists := w.Nodes, map[string]*list{}
	for round := range 2 {
		for name := range w.Peers {
			lists[name] = &list{}
			w.Open(name, lists[name], Config{})
		}
		for k, name := range []string{"a", "b", "c"} {
			v, err := nodes[name].Propose(ctx, []byte(fmt.Sprint(name, round)))
			if err != nil || v != 3*round+k+1 {
				t.Fatalf("propose at %s: %v, %v", name, v, err)
			}
		}
		if _, err := nodes["a"].Propose(ctx, []byte("no")); err == nil || err.Error() != "the list takes no no" {
			t.Errorf("an error of the state machine comes back as %v", err)
		}
		for name, n := range nodes {
			var got []string
			if err := n.Read(ctx, func() { got = slices.Clone(lists[name].all) }); err != nil || len(got) != 3*round+3 {
				t.Errorf("%s holds %v, %v", name, got, err)
			}
		}
		if m := nodes["a"].Members(); len(m) != 3 || m[0] != (Member{"a", w.Peers["a"]}) {
			t.Errorf("the members are %v", m)
		}
		for name, n := range nodes {
			if err := n.Close(ctx); err != nil {
				t.Errorf("close %s: %v", name, err)
			}
		}
	}
}

// Goal: members come and go, and leadership moves, whichever member is asked. Method: a
// cluster of one grows to three by invitations, its first member hands over and is removed,
// each time by another member than the leader; a refusal comes back with its reason.
func TestNode_ChangesMembersFromAnywhere(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	w := bed.Real(t, "a b c")
	// The deadlines of a transfer and of a change follow from this timeout, and both wait for syncs.
	const timeout = time.Second
	first := w.OpenIn("data", "a", map[string]string{"a": w.Peers["a"]}, &list{}, Config{Found: true, ElectionTimeout: timeout})
	if _, err := first.Propose(ctx, []byte("early")); err != nil {
		t.Fatal(err)
	}
	nodes, asked := w.Nodes, first
	for _, name := range []string{"b", "c"} {
		ticket, err := asked.Add(ctx, name, w.Peers[name])
		if err != nil {
			t.Fatalf("add %s: %v", name, err)
		}
		if _, err := w.TryOpen("data", "x", nil, &list{}, Config{Invitation: ticket}); err == nil {
			t.Error("an invitation for another member is taken")
		}
		l := &list{}
		asked = w.OpenIn("data", name, nil, l, Config{Invitation: ticket, ElectionTimeout: timeout})
		if err := asked.Read(ctx, func() {
			if len(l.all) != 1 {
				t.Errorf("%s begins with %v", name, l.all)
			}
		}); err != nil {
			t.Fatal(err)
		}
	}
	if err := nodes["c"].Remove(ctx, "d"); err == nil || !strings.Contains(err.Error(), "no member called d") {
		t.Errorf("a stranger is removed: %v", err)
	}
	if !testenv.Await(child.Patience, 5*time.Millisecond, func() bool { return len(nodes["c"].host.Status().Config.Voters) >= 3 }) {
		t.Fatal("the newcomers do not vote")
	}
	if err := nodes["a"].Transfer(ctx, "b"); err != nil {
		t.Fatal(err)
	}
	if err := nodes["c"].Transfer(ctx, "a"); err != nil {
		t.Fatal(err)
	}
	if err := nodes["c"].Remove(ctx, "a"); err != nil { // it leads
		t.Fatal(err)
	}
	if m := nodes["c"].Members(); len(m) != 2 {
		t.Errorf("the members are %v", m)
	}
	select {
	case <-first.Done():
	case <-ctx.Done():
		t.Error("the removed member does not stop")
	}
	if err := first.Close(ctx); err == nil {
		t.Error("nobody says that it was removed")
	}
	if _, err := nodes["b"].Propose(ctx, []byte("late")); err != nil {
		t.Error(err)
	}
}

// Goal: a member that is opened without peers listens where the others know it.
func TestOpen_ListensOnTheRecordedAddress(t *testing.T) {
	t.Parallel()
	w := bed.Real(t, "a")
	for _, given := range []map[string]string{w.Peers, nil} {
		n := w.OpenIn("data", "a", given, &list{}, Config{Found: true})
		if _, err := n.Propose(t.Context(), []byte("x")); err != nil {
			t.Error(err)
		}
		conn, err := net.Dial("tcp", w.Peers["a"])
		if err == nil {
			err = conn.Close()
		}
		if err := errors.Join(err, n.Close(t.Context())); err != nil {
			t.Fatalf("with the peers %v: %v", given, err)
		}
	}
}

// Goal: Found begins no second cluster over TCP either, even at an invited member, which had another id.
// Method: b joins a; then each in turn is opened with Found and an empty directory.
func TestFound_NotBesideAnEarlierClusterOverTCP(t *testing.T) {
	t.Parallel()
	w, ctx := bed.Real(t, "a b"), t.Context()
	open := func(dir, name string, cfg Config) *Node {
		return w.OpenIn(dir, name, map[string]string{name: w.Peers[name]}, &list{}, cfg)
	}
	invitation, err := open("data", "a", Config{Found: true}).Add(ctx, "b", w.Peers["b"])
	succeed(t, err)
	_, err = open("data", "b", Config{Invitation: invitation}).Propose(ctx, []byte("x"))
	succeed(t, err)
	for _, name := range []string{"b", "a"} {
		// The timeout prolongs the rest, for a machine that is too busy to dial in time.
		n := open("empty", name, Config{Found: true, ElectionTimeout: 30 * time.Second, Heartbeat: 50 * time.Millisecond})
		if err := n.Close(ctx); err == nil || !strings.Contains(err.Error(), "add it again") {
			t.Errorf("%s has stopped with %v", name, err)
		}
		open("data", name, Config{})
	}
}

// Goal: if Restore panics in Open, the directory and the port are free again.
func TestOpen_RestorePanics(t *testing.T) {
	t.Parallel()
	w, p := bed.Real(t, "a"), new(program)
	open := func() (err error) {
		p.Node, err = w.TryOpen("data", "a", w.Peers, p, Config{Found: true})
		return err
	}
	succeed(t, open())
	_, err := p.Propose(t.Context(), make([]byte, snapshotBytesMin))
	succeed(t, err)
	for p.host.Status().Snapshot == 0 {
		_, err := p.Propose(t.Context(), nil)
		succeed(t, err)
	}
	succeed(t, p.Close(t.Context()))
	p.restore.once(func() { panic("a bug") })
	if got := panicOf(open); got != "a bug" {
		t.Fatalf("recovered %v", got)
	}
	succeed(t, open())
	succeed(t, p.Close(t.Context()))
}
