package host

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"

	"veche/internal/dev/memnet"
	"veche/internal/dev/testenv"
	"veche/internal/sys/network"
	"veche/raft"
	"veche/transport"
	"veche/wal"
)

// blobs is a state machine that keeps all commands, in order.
type blobs struct{ all [][]byte }

func (b *blobs) Apply(e Entry) any {
	b.all = append(b.all, bytes.Clone(e.Data))
	return len(b.all)
}

func (b *blobs) Digest() uint64 { return 0 }

func (b *blobs) Snapshot() func(io.Writer) error {
	all := b.all[:len(b.all):len(b.all)]
	return func(w io.Writer) error {
		for _, blob := range all {
			if err := binary.Write(w, binary.LittleEndian, uint64(len(blob))); err != nil {
				return err
			}
			if _, err := w.Write(blob); err != nil {
				return err
			}
		}
		return nil
	}
}

func (b *blobs) Restore(r io.Reader) error {
	b.all = nil
	for {
		var n uint64
		switch err := binary.Read(r, binary.LittleEndian, &n); {
		case err == io.EOF:
			return nil
		case err != nil:
			return err
		}
		blob := make([]byte, n)
		if _, err := io.ReadFull(r, blob); err != nil {
			return err
		}
		b.all = append(b.all, blob)
	}
}

// gate is in front of all Hosts, and admits a limited number of snapshot chunks.
type gate struct {
	mu    sync.Mutex // guards: all below
	room  int        // chunks that may still pass
	empty chan struct{}
	least uint64 // the smallest offset that was asked for
}

func (g *gate) pass(m *raft.Message) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case m.Kind == raft.KindSnapshotFetch:
		g.least = min(g.least, m.Fetch.Offset)
	case m.Kind == raft.KindSnapshotChunk && g.room == 0:
		select {
		case g.empty <- struct{}{}:
		default:
		}
		return false
	case m.Kind == raft.KindSnapshotChunk:
		g.room--
	}
	return true
}

// open admits that many more chunks.
func (g *gate) open(room int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.room, g.least = room, 1<<62
	select {
	case <-g.empty:
	default:
	}
}

// connect configures c with a transport on net, whose messages pass through g.
func (g *gate) connect(c *Config, net *memnet.Net) {
	self, _ := c.Raft.Initial.Member(c.Raft.Self)
	c.Network = func(r Receiver) (Network, error) {
		sockets := net.Start(netip.MustParseAddrPort(self.PeerAddr).Addr())
		l, err := sockets.Listen(self.PeerAddr)
		if err != nil {
			return nil, err
		}
		receive := func(ms []raft.Message) {
			if ms = slices.DeleteFunc(ms, func(m raft.Message) bool { return !g.pass(&m) }); len(ms) > 0 {
				r.Receive(ms)
			}
		}
		return transport.New(transport.Config{Self: self.ID, Boot: c.Log.Boot(), Incarnation: c.Log.Incarnation(),
			Listener: network.Port{Listener: l, Network: sockets}, Advertise: self.PeerAddr,
			Receive: receive, PeerDown: r.PeerDown, PeerDied: r.PeerDied})
	}
}

// Goal: a snapshot of 16 MiB reaches a member that was down, over the transport and real disks,
// though the receiver restarts and the leader changes meanwhile. Method: a gate admits a
// few chunks at a time; after the restart no chunk is requested that had been received.
func TestHost_SnapshotReachesALateMember(t *testing.T) {
	testenv.Long(t)
	synctest.Test(t, reachALateMember)
}

func reachALateMember(t *testing.T) {
	ctx, g, net := timeLimit(t), &gate{empty: make(chan struct{}, 1)}, memnet.New()
	v := newTown(t, 3, func(c *Config) {
		c.StateMachine, c.SnapshotBytes, c.Raft.TrailBytes = &blobs{}, 12<<20, 1<<20
		g.connect(c, net)
	})
	for k, s := range v.seats {
		s.fs, s.dir, v.conf.Members[k].PeerAddr = wal.OS(), t.TempDir(), fmt.Sprintf("127.77.0.%d:702", k+1)
	}
	v.startAll()
	v.leader(ctx)
	late := v.seats[2]
	if err := late.h.Read(ctx, func(StateMachine) {}); err != nil { // the cluster is founded, with all three
		t.Fatal(err)
	}
	v.stop(late)
	blob := bytes.Repeat([]byte("0123456789abcdef"), 256<<10/16)
	for k := range 64 {
		binary.LittleEndian.PutUint64(blob, uint64(k))
		if _, err := v.seats[k%2].h.Propose(ctx, blob); err != nil {
			t.Fatal(err)
		}
	}
	awaitChunks := func(what string) {
		select {
		case <-g.empty:
		case <-ctx.Done():
			t.Fatal("waited in vain for " + what)
		}
	}
	term := v.seats[0].h.Status().Term

	g.open(12)
	v.start(late)
	awaitChunks("the first chunks")
	if r := late.h.Status().Receiving; r == nil || r.Total < 8<<20 || r.Bytes == 0 || r.Peer != v.leader(ctx).id {
		t.Errorf("in the middle it receives %+v", r)
	}
	if s := v.leader(ctx).h.Status().Serving; len(s) != 1 || s[0].Peer != late.id || s[0].Bytes == 0 {
		t.Errorf("in the middle the leader serves %+v", s)
	}
	v.stop(late)

	g.open(12)
	v.start(late)
	awaitChunks("more chunks after the restart")
	g.mu.Lock()
	least := g.least
	g.mu.Unlock()
	const chunk = 256 << 10 // the default
	if least < chunk || least > 12*chunk {
		t.Errorf("after the restart it asked from %d on; 12 chunks of %d had come", least, chunk)
	}
	if now := v.seats[0].h.Status().Term; now != term {
		t.Errorf("the term went from %d to %d", term, now)
	}

	before := v.leader(ctx)
	for v.leader(ctx) == before {
		if err := before.h.Transfer(ctx, v.seats[2-before.id].id); err != nil && ctx.Err() != nil {
			t.Fatal(err)
		}
	}
	g.open(1 << 20)
	if err := late.h.Read(ctx, func(sm StateMachine) {
		for k, b := range sm.(*blobs).all {
			if binary.LittleEndian.Uint64(b) != uint64(k) || len(b) != len(blob) {
				t.Fatalf("blob %d is %d, of %d bytes", k, binary.LittleEndian.Uint64(b), len(b))
			}
		}
		if n := len(sm.(*blobs).all); n != 64 {
			t.Errorf("%d blobs are there, want 64", n)
		}
	}); err != nil {
		t.Fatal(err)
	}
	if s := late.h.Status(); s.Snapshot == 0 || s.Receiving != nil {
		t.Errorf("it stands on no snapshot: %+v", s)
	}
	if late.log.Stats().Received != 1 {
		t.Errorf("%d snapshots were received", late.log.Stats().Received)
	}
}
