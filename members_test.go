package veche

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"veche/internal/dev/testenv"
	"veche/wal"
)

// Goal: a request that would rely on a hung disk is refused with its cause, and is not carried out later.
func TestRequests_OutlastTheTestOfTheDisks(t *testing.T) {
	for want, ask := range map[string]func(*testing.T, *Node) error{
		"c is stuck": func(t *testing.T, n *Node) error { return n.Transfer(t.Context(), "c") },
		"too few":    func(t *testing.T, n *Node) error { return n.Remove(t.Context(), "b") },
	} {
		bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
			hung, healed := make(chan struct{}), make(chan struct{})
			heal := sync.OnceFunc(func() { close(healed) })
			defer heal()
			w.Member("c").Disk().(*wal.MemFS).Fail = func(op wal.Op, _ string, _ int64) error {
				select {
				case <-hung:
					if op == wal.OpSync {
						<-healed
					}
				default:
				}
				return nil
			}
			for name := range w.Peers {
				w.Open(name, &list{}, Config{})
			}
			a := w.Nodes["a"]
			<-time.After(5 * time.Second)
			succeed(t, a.Transfer(t.Context(), "a"))
			<-time.After(5 * time.Second)
			term := a.host.Status().Term
			close(hung)
			if err := ask(t, a); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
			heal()
			if <-time.After(10 * time.Second); len(a.Members()) != 3 || a.host.Status().Term != term {
				t.Error("the request was carried out after its refusal")
			}
		})
	}
}

// Goal: members come and go, and leadership moves, whichever member is asked. Method: a
// cluster of one grows to three by invitations, its first member hands over and is removed,
// each time by another member than the leader; a refusal comes back with its reason.
func TestNode_ChangesMembersFromAnywhere(t *testing.T) {
	bed.Virtual(t, "a b c", changeMembersFromAnywhere)
}

func changeMembersFromAnywhere(t *testing.T, w *cluster) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	first := w.OpenIn("data", "a", map[string]string{"a": w.Peers["a"]}, &list{}, Config{Found: true})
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
		asked = w.OpenIn("data", name, nil, l, Config{Invitation: ticket})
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
	allVote := func() bool { return len(nodes["c"].host.Status().Config.Voters) >= 3 }
	if !testenv.Await(time.Minute, 5*time.Millisecond, allVote) {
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
