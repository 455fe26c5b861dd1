package veche

import (
	"context"
	"errors"
	"slices"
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

// ledByA opens all founders, and returns a once it leads.
func ledByA(t *testing.T, w *cluster) *Node {
	for name := range w.Peers {
		w.Open(name, nil, Config{})
	}
	<-time.After(2 * time.Second)
	succeed(t, w.Nodes["a"].Transfer(t.Context(), "a"))
	return w.Nodes["a"]
}

func hasMember(n *Node, name string) bool {
	return slices.ContainsFunc(n.Members(), func(m Member) bool { return m.Name == name })
}

// Goal: a name means the member that has it now, also at a member that is behind. Method: d is
// replaced while c is cut off, and c is asked before it hears of that.
func TestRequests_FindTheCurrentMember(t *testing.T) {
	for _, transfer := range []bool{false, true} {
		bed.Virtual(t, "a b c d", func(t *testing.T, w *cluster) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			a, c := ledByA(t, w), w.Nodes["c"]
			w.Member("c").Cut()
			succeed(t, a.Remove(ctx, "d"))
			_ = w.Nodes["d"].Close(ctx) // it may say that it was removed
			delete(w.Nodes, "d")
			invitation, err := a.Add(ctx, "d", w.Peers["d"])
			succeed(t, err)
			w.OpenIn("new", "d", nil, nil, Config{Invitation: invitation})
			<-time.After(3 * time.Second)
			if nameOf(c.host.Status().Config, memberID("d")) == "" {
				t.Fatal("c is not behind")
			}
			time.AfterFunc(time.Millisecond, w.Member("c").Heal)
			if transfer {
				if err := c.Transfer(ctx, "d"); err != nil || a.Leader() != "d" {
					t.Errorf("Transfer returns %v, and %s leads", err, a.Leader())
				}
			} else if err := c.Remove(ctx, "d"); err != nil || hasMember(a, "d") {
				t.Errorf("Remove returns %v, and the members are %v", err, a.Members())
			}
		})
	}
}

// Goal: Add and Remove succeed although the leader changes, whether its entry survives or not. Method:
// the leader is cut off after each step of the request, and returns as soon as it has a successor.
func TestRequests_OutlastTheirLeader(t *testing.T) {
	const latency = 10 * time.Millisecond
	var lost, survived int // changes that the old leader had begun
	for run := range 24 {
		steps, drops, adds := run/4, run&1 != 0, run&2 != 0
		bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			a, b, c := ledByA(t, w), w.Nodes["b"], w.Nodes["c"]
			if !adds {
				_, err := a.Add(ctx, "d", "d:1")
				succeed(t, err)
			}
			w.SetLatency(latency)
			<-time.After(time.Second)
			var invited string
			result := make(chan error, 1)
			w.Tasks.Go(func() {
				var err error
				if adds {
					invited, err = b.Add(ctx, "d", "d:1")
				} else {
					err = b.Remove(ctx, "d")
				}
				result <- err
			})
			<-time.After(latency/2 + time.Duration(2+steps)*latency)
			w.Member("a").Cut()
			begun := hasMember(a, "d") == adds && hasMember(b, "d") != adds
			if drops { // what is on its way
				w.Member("b").Cut()
				w.Member("c").Cut()
				time.AfterFunc(latency, func() { w.Member("b").Heal(); w.Member("c").Heal() })
			}
			testenv.Await(time.Minute, time.Millisecond, func() bool { return b.Leader() == "b" || c.Leader() == "c" })
			w.Member("a").Heal()
			if begun && hasMember(b, "d") == adds {
				survived++
			} else if begun {
				lost++
			}
			if err := <-result; err != nil || hasMember(b, "d") != adds {
				t.Fatalf("run %d: got %v, and the members are %v", run, err, b.Members())
			}
			var v invitation
			if _, config, err := v.read(invited, "d"); adds && (err != nil || nameOf(config, v.Member) != "d") {
				t.Errorf("run %d: the invitation lacks its member: %v", run, err)
			}
		})
	}
	if lost < 2 || survived < 2 {
		t.Errorf("%d changes were lost with their leader, and %d have survived it", lost, survived)
	}
}

// Goal: a request that the leader has is unknown if its member gives up, for whatever reason.
func TestRequests_WithoutAnAnswerAreUnknown(t *testing.T) {
	for _, closes := range []bool{false, true} {
		bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
			const latency = 10 * time.Millisecond
			a, b := ledByA(t, w), w.Nodes["b"]
			w.SetLatency(latency)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			w.Tasks.Go(func() {
				testenv.Await(time.Minute, time.Millisecond, func() bool { return hasMember(b, "d") })
				w.Member("b").Cut()
				if <-time.After(latency); closes {
					w.Close("b")
				}
				cancel()
			})
			if _, err := b.Add(ctx, "d", "d:1"); !errors.Is(err, ErrUnknown) || !hasMember(a, "d") {
				t.Errorf("got %v, and the members are %v", err, a.Members())
			}
			w.Tasks.Wait()
		})
	}
}
