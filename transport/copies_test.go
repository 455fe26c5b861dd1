package transport

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"veche/raft"
)

// Goal: of two processes over copies of one data directory, even with the same boot, the
// later one is refused by all that are connected to the earlier one, idle or not, and its
// Refused is called; the earlier one notices nothing. Once that has ended, the later one is
// accepted. Method: members 1 and 3, and member 2 twice.
func TestCopies_TheLaterProcessIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWires(t)
		a, c := w.start(1, "a:1", nil), w.start(3, "c:1", nil)
		first := w.start(2, "b:1", nil)
		told := make(chan string, 100)
		copied := w.start(2, "b:2", func(cfg *Config) {
			cfg.Refused = func(peer raft.NodeID, r Refusal, sentence string) {
				told <- peer.String() + " " + r.String() + " " + sentence
			}
		})
		for _, n := range []*node{a, c} {
			n.SetPeer(2, "b:1")
			first.SetPeer(n.cfg.Self, n.addr)
			n.awaitOpen(run{2, 1}, 6)
		}
		for _, n := range []*node{a, c} {
			copied.SetPeer(n.cfg.Self, n.addr)
			if got := <-told; !strings.HasPrefix(got, n.cfg.Self.String()+" copied data directory two processes") || !strings.Contains(got, "member 2") {
				t.Errorf("told %q", got)
			}
			synctest.Wait()
			for len(told) > 0 { // the other lanes
				<-told
			}
			copied.RemovePeer(n.cfg.Self)
		}
		for _, n := range []*node{a, c} {
			n.awaitEvents("up 2.1")
			if n.open(run{2, 1}) != 6 || n.laneStats(2, LaneControl).Connects != 1 {
				t.Errorf("the earlier process was disturbed: %+v", n.Stats())
			}
		}
		copied.SetPeer(1, "a:1")
		<-told
		first.Close()
		if took := copied.reaches(a); took > refusedPause {
			t.Errorf("the copy was let in after %v", took)
		}
	})
}

// Goal: a node that is connected to one process of a member does not move to a copy that
// answers at the recorded address. Method: the member has moved, and its old machine runs a
// copy.
func TestCopies_AreNotDialedInsteadOfTheFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWires(t)
		a, moved := w.start(1, "a:1", nil), w.start(2, "b:2", nil)
		a.SetPeer(2, "b:1")
		moved.SetPeer(1, "a:1")
		a.reaches(moved)
		copied := w.start(2, "b:1", nil)
		<-time.After(10 * homeEvery)
		moved.forget()
		a.reaches(moved)
		if n := copied.peerStats(1).MessagesReceived; n > 0 || w.dialed("b:1") < 3*9 {
			t.Errorf("the copy got %d messages after %d dials", n, w.dialed("b:1"))
		}
	})
}

// Goal: a restarted process is not taken for a copy. After a kill it is accepted at once,
// after a power failure within half a second. Method: the kernel closes the connections of
// the first process, or packets are lost.
func TestCopies_RestartIsNone(t *testing.T) {
	tests := []struct {
		name  string
		power bool // goes
		most  time.Duration
	}{
		{"kill", false, 10 * time.Millisecond},
		{"power cut", true, answerMax + 10*time.Millisecond},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWires(t)
				a, b := w.start(1, "a:1", nil), w.start(2, "b:1", nil)
				a.SetPeer(2, "b:1")
				b.SetPeer(1, "a:1")
				a.awaitOpen(run{2, 1}, 6)
				if tt.power {
					w.power("b:1", false)
				}
				b.Close()
				synctest.Wait()
				if tt.power != (a.open(run{2, 1}) == 6) {
					t.Fatalf("%d connections are open", a.open(run{2, 1}))
				}
				w.power("b:1", true)
				b = w.start(2, "b:1", func(c *Config) { c.Boot = 2 })
				b.SetPeer(1, "a:1")
				if took := b.reaches(a); took > tt.most {
					t.Errorf("heard after %v", took)
				}
				if s := a.Stats(); s.RefusedTotal() != 0 {
					t.Errorf("refused %v", s.Refused)
				}
				a.await("the end of the first run", func() bool { return len(a.events) >= 3 })
				a.reaches(b)
			})
		})
	}
}

// Goal: buffered messages of a dead process do not make it count as alive. Method: they are
// still being delivered when the hello of its successor arrives.
func TestCopies_LastWordsOfTheDeadAreNoAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWires(t)
		release := make(chan struct{})
		var got int
		a := w.start(1, "a:1", func(c *Config) {
			receive := c.Receive
			c.Receive = func(ms []raft.Message) {
				if ms[0].Kind == raft.KindAppend && ms[0].Append.Round == 7 {
					got++
					<-release
				}
				receive(ms)
			}
		})
		b := w.start(2, "b:1", nil)
		b.SetPeer(1, "a:1")
		a.awaitOpen(run{2, 1}, 6)
		b.Send([]raft.Message{appendEntries(2, 1, 7, nil)})
		synctest.Wait()
		b.Send([]raft.Message{appendEntries(2, 1, 7, nil)})
		synctest.Wait()
		b.Close()
		b = w.start(2, "b:1", func(c *Config) { c.Boot = 2 })
		b.SetPeer(1, "a:1")
		<-time.After(answerMax / 2)
		close(release)
		if took := b.reaches(a); took > 10*time.Millisecond {
			t.Errorf("heard after %v", took)
		}
		if s := a.Stats(); s.RefusedTotal() != 0 || got != 2 {
			t.Errorf("refused %v, delivered %d", s.Refused, got)
		}
	})
}

// Goal: a stranger cannot stop a process by refusing it as a copy. Method: member 2 is
// down, a hello names another address for it, and a listener there refuses all.
func TestCopies_StrangersRefusalIsNotPassedOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWires(t)
		a := w.start(1, "a:1", func(c *Config) {
			c.Refused = func(_ raft.NodeID, r Refusal, _ string) { t.Errorf("told of %v", r) }
		})
		a.SetPeer(2, "b:1")
		w.answer("evil:1", func(Hello) []byte { return appendRefusal(nil, RefusedCopy, "stop") })
		conn, err := w.dial(t.Context(), "evil:2", "a:1")
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		h := Hello{Cluster: testCluster, From: 2, To: 1, Boot: 9, Lane: LaneControl, Addr: "evil:1"}
		conn.Write(appendHello(nil, &h))
		eventually(t, "the refusal", func() bool { return a.laneStats(2, LaneControl).Refused > 0 })
	})
}
