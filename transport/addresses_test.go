package transport

import (
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"veche/raft"
)

// reaches waits until a message in each lane has arrived at another node, and returns how
// long that took.
func (n *node) reaches(to *node) time.Duration {
	n.t.Helper()
	start := time.Now()
	for _, lane := range []Lane{LaneControl, LaneBulk} {
		eventually(n.t, fmt.Sprintf("a message of lane %v from %v to %v at %s", lane, n.cfg.Self, to.cfg.Self, to.addr), func() bool {
			m := heartbeat(n.cfg.Self, to.cfg.Self, 1)
			if lane == LaneBulk {
				m = appendEntries(n.cfg.Self, to.cfg.Self, 1, nil)
			}
			n.Send([]raft.Message{m})
			to.mu.Lock()
			defer to.mu.Unlock()
			return slices.ContainsFunc(to.got, func(g raft.Message) bool { return g.From == m.From && g.Kind == m.Kind })
		})
	}
	return time.Since(start)
}

// forget drops the messages that n has received.
func (n *node) forget() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.got = nil
}

// Goal: after all machines have moved, a list of the new addresses is enough for the
// members to reach each other. Method: three nodes with recorded addresses that lose
// packets or refuse connections, and hints.
func TestAddresses_AllMayMoveAtOnce(t *testing.T) {
	for _, swallow := range []bool{false, true} {
		t.Run(fmt.Sprint("swallow=", swallow), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWires(t)
				hints := map[raft.NodeID][]string{}
				for id := raft.NodeID(1); id <= 3; id++ {
					w.power(fmt.Sprint("old:", id), !swallow)
					hints[id] = []string{fmt.Sprint("new:", id)}
				}
				var all []*node
				for id := raft.NodeID(1); id <= 3; id++ {
					n := w.start(id, hints[id][0], func(c *Config) { c.Hints = hints })
					for other := range hints {
						n.SetPeer(other, fmt.Sprint("old:", other))
					}
					all = append(all, n)
				}
				for _, a := range all {
					for _, b := range all {
						if a != b {
							if took := a.reaches(b); took > handshakeDefault+backoffMax {
								t.Errorf("%v reached %v after %v", a.cfg.Self, b.cfg.Self, took)
							}
						}
					}
				}
			})
		})
	}
}

// Goal: a machine that moves is reached at its new address, which only its hello names, and
// remains reachable while the recorded address is dead. Method: node 2 restarts elsewhere;
// node 1 keeps the old record.
func TestAddresses_HelloTellsWhereAMemberMovedTo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWires(t)
		a, b := w.start(1, "a:1", nil), w.start(2, "b:1", nil)
		a.SetPeer(2, "b:1")
		b.SetPeer(1, "a:1")
		a.reaches(b)
		b.Close()
		b = w.start(2, "b:2", func(c *Config) { c.Boot = 2 })
		b.SetPeer(1, "a:1")
		if took := a.reaches(b); took > time.Second {
			t.Errorf("reached after %v", took)
		}
		dials := w.dialed("b:1")
		<-time.After(2*homeEvery + time.Second)
		if got := w.dialed("b:1"); got < dials+6 || got > dials+12 {
			t.Errorf("%d dials of the recorded address in two rounds of three lanes", got-dials)
		}
		if s := a.laneStats(2, LaneControl); s.Connects != 2 || !s.Connected {
			t.Errorf("the connection did not stay: %+v", s)
		}
	})
}

// Goal: wrong hints do no harm while the recorded addresses work, even if two names are
// swapped. Method: wrong hints for all; no lane may dial them.
func TestAddresses_HintsAreLeftAloneWhileTheRecordWorks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWires(t)
		hints := map[raft.NodeID][]string{1: {"old:1"}, 2: {"n:3"}, 3: {"n:2"}}
		var all []*node
		recorded := make(chan struct{}) // otherwise a node may hear of a peer whose record it lacks yet
		for id := raft.NodeID(1); id <= 3; id++ {
			all = append(all, w.start(id, fmt.Sprint("n:", id), func(c *Config) {
				dial := c.Dial
				c.Hints, c.Dial = hints, func(ctx context.Context, to string) (net.Conn, error) {
					<-recorded
					return dial(ctx, to)
				}
			}))
		}
		for _, n := range all {
			for id := raft.NodeID(1); id <= 3; id++ {
				n.SetPeer(id, fmt.Sprint("n:", id))
			}
		}
		close(recorded)
		for _, a := range all {
			for _, b := range all {
				if a != b {
					a.reaches(b)
				}
			}
			if r := a.Stats(); r.RefusedTotal() != 0 {
				t.Errorf("node %v refused %v", a.cfg.Self, r.Refused)
			}
		}
		if n := w.dialed("old:1"); n > 0 {
			t.Errorf("an old address was dialed %d times", n)
		}
	})
}

// Goal: if two names are swapped in the list, only those two members cannot reach each
// other, until the leader has recorded their addresses. Method: all have moved, and the
// list swaps 2 and 3.
func TestAddresses_SwappedNamesAreToldApart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWires(t)
		hints := map[raft.NodeID][]string{1: {"n:1"}, 2: {"n:3"}, 3: {"n:2"}}
		all := map[raft.NodeID]*node{}
		for id := raft.NodeID(1); id <= 3; id++ {
			all[id] = w.start(id, fmt.Sprint("n:", id), func(c *Config) { c.Hints = hints })
		}
		for _, n := range all {
			for id := range hints {
				n.SetPeer(id, fmt.Sprint("old:", id))
			}
		}
		for _, id := range []raft.NodeID{2, 3} {
			all[id].reaches(all[1])
			all[1].reaches(all[id])
		}
		all[2].SetPeer(3, "n:3")
		if took := all[2].reaches(all[3]); took > 100*time.Millisecond {
			t.Errorf("the record took %v to work", took)
		}
		all[3].reaches(all[2])
	})
}

// Goal: a stranger cannot get a member's messages by claiming that the member has moved to
// its address: not while the recorded address works, and not for long after the member was
// away. Method: an impostor with the member's id.
func TestAddresses_StrangersHelloDoesNotTakeTraffic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWires(t)
		a, b := w.start(1, "a:1", nil), w.start(2, "b:1", nil)
		a.SetPeer(2, "b:1")
		b.SetPeer(1, "a:1")
		a.reaches(b)
		evil := w.start(2, "evil:1", func(c *Config) { c.Incarnation = 666 })
		evil.SetPeer(1, "a:1")
		evil.reaches(a)
		for _, lane := range []Lane{LaneControl, LaneBulk} { // a closed connection is remade to the same address
			connects := a.laneStats(2, lane).Connects
			a.connTo(b, lane, b).Close()
			eventually(t, "the lane to be remade", func() bool { return a.laneStats(2, lane).Connects == connects+1 })
		}
		b.forget()
		a.reaches(b)
		if n := len(evil.got); n != 0 {
			t.Fatalf("the stranger received %d messages", n)
		}

		b.Close()
		a.reaches(evil)
		b = w.start(2, "b:1", func(c *Config) { c.Boot = 2 }) // and does not know where a is
		if took := a.reaches(b); took > homeEvery+100*time.Millisecond {
			t.Errorf("the member had its traffic back after %v", took)
		}
	})
}

// Goal: whatever listens at a member's recorded address, the member is reached at the
// address in its hello, and an address that only an operator can correct is dialed rarely.
// Method: another member, a proxy that closes at once, one that closes after the hellos,
// one that sends nothing, and another protocol.
func TestAddresses_SomethingElseAtTheRecordedOne(t *testing.T) {
	tests := []struct {
		name  string
		dials int // in 10 s, at most
		stand func(w *wires)
	}{
		{"another member", 33, func(w *wires) { w.start(3, "b:1", nil) }},
		{"closes at once", 135, func(w *wires) { w.accept("b:1", func(net.Conn) {}) }},
		{"closes after the hellos", 135, func(w *wires) {
			w.answer("b:1", func(h Hello) []byte {
				h.From, h.To, h.Process = h.To, h.From, 9
				return appendHello(nil, &h)
			})
		}},
		{"says nothing", 20, func(w *wires) { w.accept("b:1", func(conn net.Conn) { io.Copy(io.Discard, conn) }) }},
		{"another protocol", 33, func(w *wires) {
			w.accept("b:1", func(conn net.Conn) {
				io.ReadFull(conn, make([]byte, helloPrefix))
				conn.Write([]byte("HTTP/1.1 400 Bad Request\r\n\r\n"))
			})
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWires(t)
				tt.stand(w)
				a := w.start(1, "a:1", nil)
				a.SetPeer(2, "b:1")
				<-time.After(10 * time.Second)
				if n := w.dialed("b:1"); n > tt.dials {
					t.Errorf("%d dials in 10 s", n)
				}
				b := w.start(2, "b:2", nil)
				b.SetPeer(1, "a:1")
				if took := a.reaches(b); took > handshakeDefault+backoffMax {
					t.Errorf("reached after %v", took)
				}
			})
		})
	}
}

// Goal: a new address does not close connections that work, and is dialed when they have
// closed. Method: two nodes that are both member 2, and the record changes from one to the
// other.
func TestSetPeer_NewAddressCutsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWires(t)
		a, b := w.start(1, "a:1", nil), w.start(2, "b:1", nil)
		a.SetPeer(2, "b:1")
		a.reaches(b)
		c := w.start(2, "c:1", func(c *Config) { c.Boot, c.Incarnation = 2, 201 })
		a.SetPeer(2, "c:1")
		<-time.After(10 * homeEvery)
		b.forget()
		a.reaches(b)
		if s := a.laneStats(2, LaneControl); s.Connects != 1 || w.dialed("c:1") != 0 {
			t.Errorf("the connection did not stay: %+v", s)
		}
		b.Close()
		a.reaches(c)
	})
}
