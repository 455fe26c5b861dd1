package transport

import (
	"context"
	"fmt"
	"net"
	"sync"
	"testing"
	"time"

	"veche/internal/dev/testenv"
	"veche/raft"
)

// patience bounds every wait of a test; a test that passes never needs all of it.
const patience = 20 * time.Second

var testCluster = raft.ClusterID{1, 2, 3}

// node is a Transport with everything that its callbacks received.
type node struct {
	*Transport
	t    testing.TB
	addr string

	mu      sync.Mutex // guards: all below
	got     []raft.Message
	events  []string
	changed chan struct{} // closed and replaced at every change
}

// startAt starts a node that listens at ln.
func startAt(t testing.TB, id raft.NodeID, ln net.Listener, change func(*Config)) *node {
	t.Helper()
	n := &node{t: t, addr: ln.Addr().String(), changed: make(chan struct{})}
	cfg := Config{
		Cluster: testCluster, Self: id, Boot: 1, Incarnation: raft.Incarnation(id) * 100,
		Listener: ln, Advertise: n.addr, Receive: n.receive,
		PeerUp:   func(p raft.NodeID, b raft.Boot) { n.event("up", p, b) },
		PeerDown: func(p raft.NodeID, b raft.Boot) { n.event("down", p, b) },
		PeerDied: func(p raft.NodeID, b raft.Boot) { n.event("died", p, b) },
	}
	if change != nil {
		change(&cfg)
	}
	var err error
	if n.Transport, err = New(cfg); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })
	return n
}

func (n *node) receive(ms []raft.Message) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.got = append(n.got, ms...)
	n.notify()
}

func (n *node) event(what string, p raft.NodeID, b raft.Boot) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.events = append(n.events, fmt.Sprintf("%s %d.%d", what, p, b))
	n.notify()
}

// notify is called with mu held.
func (n *node) notify() {
	close(n.changed)
	n.changed = make(chan struct{})
}

// await waits until holds returns true; holds is called with mu held.
func (n *node) await(what string, holds func() bool) {
	n.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	for {
		n.mu.Lock()
		ok, changed := holds(), n.changed
		n.mu.Unlock()
		if ok {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
			n.t.Fatalf("waited in vain for %s; events %v, stats %+v", what, n.told(), n.Stats())
		}
	}
}

func (n *node) told() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return append([]string(nil), n.events...)
}

func (n *node) awaitEvents(want ...string) {
	n.t.Helper()
	n.await(fmt.Sprint("the events ", want), func() bool { return len(n.events) >= len(want) })
	if got := n.told(); fmt.Sprint(got) != fmt.Sprint(want) {
		n.t.Fatalf("events %v, want %v", got, want)
	}
}

// eventually polls for conditions without a callback.
func eventually(t testing.TB, what string, holds func() bool) {
	t.Helper()
	if !testenv.Await(patience, time.Millisecond, holds) {
		t.Fatalf("waited in vain for %s", what)
	}
}

// open returns the number of open connections with a run.
func (n *node) open(r run) int {
	n.presence.mu.Lock()
	defer n.presence.mu.Unlock()
	if c := n.presence.runs[r]; c != nil {
		return c.open
	}
	return 0
}

func (n *node) awaitOpen(r run, count int) {
	n.t.Helper()
	eventually(n.t, fmt.Sprintf("%d connections with %v", count, r), func() bool { return n.open(r) == count })
}

// connTo returns the connection that n made to another node for a lane, as end
// holds it, which is one of the two.
func (n *node) connTo(to *node, lane Lane, end *node) net.Conn {
	n.t.Helper()
	to.Transport.mu.Lock()
	defer to.Transport.mu.Unlock()
	for _, k := range to.heard[n.cfg.Self] {
		if k.hello.Lane != lane {
			continue
		}
		if end == to {
			return k.conn
		}
		n.Transport.mu.Lock()
		defer n.Transport.mu.Unlock()
		for conn := range n.conns {
			if conn.LocalAddr().String() == k.conn.RemoteAddr().String() {
				return conn
			}
		}
	}
	n.t.Fatalf("no connection for lane %v", lane)
	return nil
}

func (n *node) peerStats(id raft.NodeID) PeerStats {
	for _, p := range n.Stats().Peers {
		if p.ID == id {
			return p
		}
	}
	return PeerStats{}
}

func (n *node) laneStats(id raft.NodeID, lane Lane) LaneStats {
	for _, l := range n.peerStats(id).Lanes {
		if l.Lane == lane {
			return l
		}
	}
	return LaneStats{}
}

func heartbeat(from, to raft.NodeID, round uint64) raft.Message {
	return raft.Message{Group: 1, Kind: raft.KindHeartbeat, From: from, To: to, Boot: 1, Term: 1, Heartbeat: raft.Heartbeat{Round: round}}
}

func appendEntries(from, to raft.NodeID, round uint64, data []byte) raft.Message {
	return raft.Message{Group: 1, Kind: raft.KindAppend, From: from, To: to, Boot: 1, Term: 1, Append: raft.Append{
		Round: round, PrevIndex: 7, PrevTerm: 1, Entries: []raft.Entry{{Index: 8, Term: 1, Kind: raft.EntryCommand, Data: data}},
	}}
}

// helloTo returns a valid hello of member 9 to n.
func helloTo(n *node) Hello {
	return Hello{Cluster: testCluster, From: 9, To: n.cfg.Self, Boot: 5, Incarnation: 900, Lane: LaneControl}
}

// frameOf returns a complete frame of messages.
func frameOf(ms ...raft.Message) []byte {
	l, _ := Limits{}.withDefaults()
	q := newQueue(LaneBulk, &l)
	for i := range ms {
		q.put(&ms[i])
	}
	b, _ := q.take()
	sealFrame(b)
	return b
}

// frameAround returns a complete frame with any payload.
func frameAround(payload []byte) []byte {
	b := append(make([]byte, frameHeader), payload...)
	sealFrame(b)
	return b
}
