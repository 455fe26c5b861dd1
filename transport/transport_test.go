//go:build system

package transport

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"veche/internal/sys/secure"
	"veche/internal/sys/secure/securetest"
	"veche/raft"
)

// Goal: messages arrive whole and in order within a lane. Method: numbered messages in both
// lanes over loopback, compared one by one.
func TestSend_KeepsOrderWithinALane(t *testing.T) {
	a, b := startPair(t, nil)
	const rounds, burst = 20, 200
	data := bytes.Repeat([]byte("x"), 300)
	for r := range rounds {
		var ms []raft.Message
		for i := range burst {
			n := uint64(r*burst + i)
			ms = append(ms, heartbeat(1, 2, n), appendEntries(1, 2, n, data))
		}
		a.Send(ms)
		b.awaitMessages(len(ms) * (r + 1))
	}
	var beats, appends uint64
	for _, m := range b.awaitMessages(2 * rounds * burst) {
		switch {
		case m.From != 1 || m.To != 2 || m.Boot != 1 || m.Term != 1:
			t.Fatalf("envelope %+v", m)
		case m.Kind == raft.KindHeartbeat && m.Heartbeat.Round == beats:
			beats++
		case m.Kind == raft.KindAppend && m.Append.Round == appends && bytes.Equal(m.Append.Entries[0].Data, data):
			appends++
		default:
			t.Fatalf("%v came after %d heartbeats and %d appends", m, beats, appends)
		}
	}
	eventually(t, "the sender counts what has arrived", func() bool { // it counts after the write
		return a.laneStats(2, LaneBulk).Messages == rounds*burst && a.laneStats(2, LaneControl).Messages == rounds*burst
	})
	s := a.laneStats(2, LaneBulk)
	if s.Messages != rounds*burst || s.Frames == 0 || s.Dropped != (Drops{}) || s.Handshake <= 0 {
		t.Fatalf("sender's stats %+v", s)
	}
	if p := b.peerStats(1); p.MessagesReceived != 2*rounds*burst || p.BytesReceived != s.Bytes+a.laneStats(2, LaneControl).Bytes {
		t.Fatalf("receiver's stats %+v", p)
	}
}

// Goal: messages that the sender changes after Send arrive as they were. Method: overwrite
// the entry's data right after Send, twice.
func TestSend_KeepsNothingOfItsArgument(t *testing.T) {
	a, b := startPair(t, nil)
	data := []byte("first")
	ms := []raft.Message{appendEntries(1, 2, 1, data)}
	a.Send(ms)
	copy(data, "wrong")
	ms[0].To = 1
	if got := b.awaitMessages(1)[0].Append.Entries[0].Data; string(got) != "first" {
		t.Fatalf("received %q", got)
	}
	ms[0] = appendEntries(1, 2, 2, []byte("other"))
	a.Send(ms)
	if got := b.awaitMessages(2)[0].Append.Entries[0].Data; string(got) != "first" {
		t.Fatalf("the first message became %q when the second arrived", got)
	}
}

// Goal: frames that are larger than every buffer arrive whole. Method: messages of 3 and 20
// MiB among small ones.
func TestSend_CarriesLargeMessages(t *testing.T) {
	a, b := startPair(t, nil)
	for i, size := range []int{3 << 20, 1, 20 << 20, readBuffer, 100} {
		data := bytes.Repeat([]byte{byte(i + 1)}, size)
		a.Send([]raft.Message{appendEntries(1, 2, uint64(i), data)})
		if got := b.awaitMessages(i + 1)[i].Append.Entries[0].Data; !bytes.Equal(got, data) {
			t.Fatalf("message %d of %d bytes arrived as %d bytes", i, size, len(got))
		}
	}
}

// Goal: messages without a route are dropped and counted. Method: messages to this node, to
// id 0 and to an unknown member.
func TestSend_CountsWhatItCannotRoute(t *testing.T) {
	a := startNode(t, 1, "", func(c *Config) { c.Peers = map[raft.NodeID]string{1: "127.0.0.1:1"} })
	a.Send([]raft.Message{heartbeat(1, 1, 0), heartbeat(1, 0, 0), heartbeat(1, 77, 0)})
	if s := a.Stats(); s.ToSelf != 1 || s.ToUnknown != 2 || len(s.Peers) != 0 {
		t.Fatalf("stats %+v", s)
	}
}

// Goal: a heartbeat does not wait behind entries. Method: the receiver stops reading
// entries until the sender's bulk queue overflows; a heartbeat must arrive nevertheless,
// and the entries once the receiver continues.
func TestLanes_ControlOvertakesAFullBulkLane(t *testing.T) {
	a := startNode(t, 1, "", func(c *Config) { c.Limits.QueueBytes = 1 << 20 })
	release := make(chan struct{})
	var b *node
	b = startNode(t, 2, "", func(c *Config) {
		receive := c.Receive
		c.Receive = func(ms []raft.Message) {
			if ms[0].Kind == raft.KindAppend {
				<-release
			}
			receive(ms)
		}
	})
	free := sync.OnceFunc(func() { close(release) })
	t.Cleanup(free) // before the nodes close
	a.SetPeer(2, b.addr)
	a.awaitOpen(run{2, 1}, 6) // b dials back
	data := make([]byte, 64<<10)
	eventually(t, "the bulk queue to overflow", func() bool {
		a.Send([]raft.Message{appendEntries(1, 2, 0, data)})
		return a.laneStats(2, LaneBulk).Dropped.Full > 0
	})
	a.Send([]raft.Message{heartbeat(1, 2, 42)})
	if got := b.awaitMessages(1)[0]; got.Kind != raft.KindHeartbeat || got.Heartbeat.Round != 42 {
		t.Fatalf("first came %+v", got)
	}
	free()
	b.awaitMessages(2)
}

// snapshotChunk returns a message with a chunk of a snapshot.
func snapshotChunk(from, to raft.NodeID, offset uint64, data []byte) raft.Message {
	return raft.Message{Group: 1, Kind: raft.KindSnapshotChunk, From: from, To: to, Boot: 1,
		Chunk: &raft.SnapshotChunk{Index: 7, Term: 2, Offset: offset, Total: 1 << 40, Data: data}}
}

// Goal: neither a heartbeat nor entries wait behind a snapshot, and the queue of its lane
// is bounded. Method: the receiver stops reading chunks until the sender's snapshot queue
// overflows.
func TestLanes_NothingWaitsBehindASnapshot(t *testing.T) {
	a := startNode(t, 1, "", nil)
	release := make(chan struct{})
	var b *node
	b = startNode(t, 2, "", func(c *Config) {
		receive := c.Receive
		c.Receive = func(ms []raft.Message) {
			if ms[0].Kind == raft.KindSnapshotChunk {
				<-release
			}
			receive(ms)
		}
	})
	free := sync.OnceFunc(func() { close(release) })
	t.Cleanup(free) // before the nodes close
	a.SetPeer(2, b.addr)
	a.awaitOpen(run{2, 1}, 6) // b dials back
	data := make([]byte, 256<<10)
	eventually(t, "the snapshot queue to overflow", func() bool {
		a.Send([]raft.Message{snapshotChunk(1, 2, 0, data)})
		return a.laneStats(2, LaneSnapshot).Dropped.Full > 0
	})
	if s := a.laneStats(2, LaneSnapshot); s.WaitingBytes > snapshotBytesMax {
		t.Errorf("%d bytes of a snapshot wait", s.WaitingBytes)
	}
	fetch := raft.Message{Group: 1, Kind: raft.KindSnapshotFetch, From: 1, To: 2, Boot: 1, Fetch: &raft.SnapshotFetch{Index: 7, Term: 2, Length: 1}}
	a.Send([]raft.Message{heartbeat(1, 2, 42)})
	a.Send([]raft.Message{appendEntries(1, 2, 5, []byte("x")), fetch})
	kinds := map[raft.MessageKind]bool{}
	for _, m := range b.awaitMessages(3) {
		kinds[m.Kind] = true
	}
	if !kinds[raft.KindHeartbeat] || !kinds[raft.KindAppend] || !kinds[raft.KindSnapshotFetch] {
		t.Fatalf("first came %v", kinds)
	}
	free()
	b.awaitMessages(4)
	if s := b.awaitMessages(4)[3].Chunk; s == nil || len(s.Data) != len(data) {
		t.Errorf("the chunk came as %+v", s)
	}
}

// Goal: a member that the receiver does not know can send messages, is answered at the
// address that it advertises, and is removed when it disconnects. Method: 1 knows 2, 2 does
// not know 1.
func TestStranger_IsHeardAnsweredAndForgotten(t *testing.T) {
	a, b := startNode(t, 1, "", nil), startNode(t, 2, "", nil)
	a.SetPeer(2, b.addr)
	a.Send([]raft.Message{heartbeat(1, 2, 1)})
	b.awaitMessages(1)
	b.Send([]raft.Message{heartbeat(2, 1, 2)})
	a.awaitMessages(1)
	if p := b.peerStats(1); !p.Stranger || p.HelloAddr != a.addr || b.Stats().Strangers != 1 {
		t.Fatalf("stats %+v", b.Stats())
	}
	b.awaitOpen(run{1, 1}, 6) // a lane that connects while it is being closed would be counted twice
	a.Close()
	eventually(t, "the stranger to be forgotten", func() bool { return len(b.Stats().Peers) == 0 })
	b.awaitEvents("up 1.1", "down 1.1")
}

// Goal: a stranger without an advertised address can send messages, and is answered once
// SetPeer names its address. Method: as above, without Advertise.
func TestStranger_WithoutAnAddressIsAnsweredAfterSetPeer(t *testing.T) {
	a, b := startNode(t, 1, "", func(c *Config) { c.Advertise = "" }), startNode(t, 2, "", nil)
	a.SetPeer(2, b.addr)
	a.Send([]raft.Message{heartbeat(1, 2, 1)})
	b.awaitMessages(1)
	b.Send([]raft.Message{heartbeat(2, 1, 2)})
	if s := b.Stats(); s.ToUnknown != 1 {
		t.Fatalf("stats %+v", s)
	}
	b.SetPeer(1, a.addr)
	b.Send([]raft.Message{heartbeat(2, 1, 3)})
	a.awaitMessages(1)
	if s := b.Stats(); s.Strangers != 0 {
		t.Fatalf("stats %+v", s)
	}
}

// Goal: the number of strangers is bounded, and a new one replaces the one that has been
// silent longest. Method: room for two, four strangers, of which the first keeps sending.
func TestStranger_TheMostSilentMakesRoom(t *testing.T) {
	n := startNode(t, 1, "", func(c *Config) { c.Limits.Strangers = 2 })
	h := helloTo(n)
	talks := rawJoin(t, n, h)
	for count := range 3 {
		h.From = raft.NodeID(10 + count)
		silent := rawJoin(t, n, h)
		talks.Write(frameOf(heartbeat(9, 1, 1)))
		n.awaitMessages(count + 1)
		if count < 2 {
			defer awaitClosed(t, silent)
		}
	}
	if s := n.Stats(); s.Strangers != 2 || s.RefusedTotal() != 0 || n.peerStats(9).Heard == nil {
		t.Fatalf("stats %+v", s)
	}
}

// Goal: a wrong hello is refused before anything behind it is decoded. Method: each wrong
// hello is followed by a frame that would be counted as malformed if it were decoded; only
// the refusal may be counted, and the dialer gets its reason.
func TestHello_WrongOnesAreRefusedBeforeThePayload(t *testing.T) {
	tests := []struct {
		name string
		bend func(h *Hello)
		want Refusal
		says string
	}{
		{"cluster", func(h *Hello) { h.Cluster[0]++ }, RefusedCluster, "member 9 of cluster 02020300 asked for a member of cluster 01020300"},
		{"receiver", func(h *Hello) { h.To = 3 }, RefusedReceiver, "peer addresses"},
		{"self", func(h *Hello) { h.From = 1 }, RefusedSelf, "its own name"},
		{"no sender", func(h *Hello) { h.From = 0 }, RefusedSelf, "its own name"},
		{"lane", func(h *Hello) { h.Lane = lanesBound }, RefusedLane, "same release"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			n := startNode(t, 1, "", nil)
			h := helloTo(n)
			tt.bend(&h)
			conn := rawDial(t, n, appendHello(nil, &h), frameAround([]byte("no message")))
			_, _, err := PeekHello(conn)
			r, ok := err.(*RefusedError)
			if !ok || r.Refusal != tt.want || !strings.Contains(r.Error(), tt.says) {
				t.Fatalf("answer %v, want refusal %v", err, tt.want)
			}
			conn.Close()
			eventually(t, "the end", func() bool { return n.Stats().Accepted == 0 })
			s := n.Stats()
			if s.Refused[tt.want] != 1 || s.RefusedTotal() != 1 || s.Malformed != 0 || s.Unfinished != 0 || len(n.told()) != 0 {
				t.Fatalf("stats %+v, events %v", s, n.told())
			}
		})
	}
}

// Goal: bytes of another protocol close the connection and are counted, at every stage.
// Method: a raw connection for each kind of damage.
func TestBytes_GarbageClosesTheConnectionAndIsCounted(t *testing.T) {
	h := Hello{Cluster: testCluster, From: 9, To: 1, Boot: 5, Incarnation: 900, Lane: LaneControl}
	good := appendHello(nil, &h)
	frame := frameOf(heartbeat(9, 1, 1))
	bent := func(b []byte, i int) []byte {
		b = bytes.Clone(b)
		b[(i+len(b))%len(b)] ^= 0x40
		return b
	}
	type counts struct{ malformed, misaddressed, refused, unfinished uint64 }
	tests := []struct {
		name  string
		bytes [][]byte
		want  counts
	}{
		{"http", [][]byte{[]byte("GET / HTTP/1.1\r\n\r\n")}, counts{refused: 1}},
		{"version", [][]byte{bent(good, 4)}, counts{refused: 1}},
		{"hello length", [][]byte{bent(good, 7)}, counts{malformed: 1}},
		{"hello checksum", [][]byte{bent(good, 12)}, counts{malformed: 1}},
		{"refusal as hello", [][]byte{appendRefusal(nil, RefusedLane, "no")}, counts{malformed: 1}},
		{"half a hello", [][]byte{good[:20]}, counts{unfinished: 1}},
		{"nothing", nil, counts{unfinished: 1}},
		{"frame checksum", [][]byte{good, bent(frame, -1)}, counts{malformed: 1}},
		{"frame length", [][]byte{good, bent(frame, 3)}, counts{malformed: 1}},
		{"empty frame", [][]byte{good, frameAround(nil)}, counts{malformed: 1}},
		{"half a length", [][]byte{good, frameAround([]byte{1, 0})}, counts{malformed: 1}},
		{"message length", [][]byte{good, frameAround([]byte{9, 0, 0, 0, 1})}, counts{malformed: 1}},
		{"empty message", [][]byte{good, frameAround([]byte{0, 0, 0, 0})}, counts{malformed: 1}},
		{"message", [][]byte{good, frameAround([]byte{2, 0, 0, 0, 255, 255})}, counts{malformed: 1}},
		{"half a frame", [][]byte{good, frame[:len(frame)-1]}, counts{}},
		{"other sender", [][]byte{good, frameOf(heartbeat(8, 1, 1))}, counts{misaddressed: 1}},
		{"other receiver", [][]byte{good, frameOf(heartbeat(9, 2, 1))}, counts{misaddressed: 1}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			n := startNode(t, 1, "", nil)
			conn := rawDial(t, n, tt.bytes...)
			if tt.want == (counts{}) || tt.want.unfinished > 0 {
				conn.(*net.TCPConn).CloseWrite() // they are cut off
			}
			eventually(t, "the connection to be counted", func() bool {
				s := n.Stats()
				c := counts{s.Malformed, s.Misaddressed, s.RefusedTotal(), s.Unfinished}
				return c == tt.want
			})
			if tt.want.refused == 0 {
				awaitClosed(t, conn)
			}
			conn.Close()
			eventually(t, "the end", func() bool { return n.Stats().Accepted == 0 })
			if len(n.got) != 0 {
				t.Fatalf("delivered %v", n.got)
			}
		})
	}
}

// Goal: a connection without a hello is closed. Method: a silent connection.
func TestAccept_SilentConnectionsAreClosed(t *testing.T) {
	n := startNode(t, 1, "", func(c *Config) { c.Limits.HandshakeTimeout = 100 * time.Millisecond })
	awaitClosed(t, rawDial(t, n))
	eventually(t, "the place to be free", func() bool { s := n.Stats(); return s.Accepted == 0 && s.Unfinished == 1 })
}

// Goal: a peer that restarts is dialed again, though its boot has changed. Method: close
// node 2 and start it again at the same address.
func TestReconnect_AfterThePeerRestarts(t *testing.T) {
	a, b := startPair(t, nil)
	b.Close()
	a.awaitEvents("up 2.1", "down 2.1")
	b = startNode(t, 2, b.addr, func(c *Config) { c.Boot, c.Peers = 2, map[raft.NodeID]string{1: a.addr} })
	a.awaitEvents("up 2.1", "down 2.1", "up 2.2")
	a.awaitOpen(run{2, 2}, 6)
	a.Send([]raft.Message{heartbeat(1, 2, 7), appendEntries(1, 2, 7, []byte("y"))})
	b.awaitMessages(2)
	if s := a.laneStats(2, LaneControl); s.Connects != 2 || !s.Connected {
		t.Fatalf("stats %+v", s)
	}
}

// Goal: messages for a peer that cannot be reached are dropped, not kept until they are
// outdated. Method: send to an address without a listener.
func TestReconnect_DropsWhatWaitedInVain(t *testing.T) {
	a := startNode(t, 1, "", func(c *Config) {
		c.Dial = func(context.Context, string) (net.Conn, error) { return nil, fmt.Errorf("no route") }
	})
	a.SetPeer(2, "127.0.0.1:1")
	a.Send([]raft.Message{heartbeat(1, 2, 1), appendEntries(1, 2, 1, nil)})
	eventually(t, "the drops", func() bool {
		c, b := a.laneStats(2, LaneControl), a.laneStats(2, LaneBulk)
		return c.Dropped.Down == 1 && c.Waiting == 0 && b.Dropped.Down == 1 && b.Waiting == 0 && c.Dials > 2
	})
}

// Goal: a connection whose peer reads nothing is closed and dialed again, and its buffers
// are released, also with TLS. Method: a listener that completes the hellos and never reads.
func TestWrite_StuckPeerIsLeftAndDialedAgain(t *testing.T) {
	t.Run("plain", func(t *testing.T) { testStuckPeer(t, nil, func(*Config) {}) })
	t.Run("tls", func(t *testing.T) {
		c, log := securetest.New(t), new(journal)
		testStuckPeer(t, openKeys(t, c, 2, log), withKeys(t, c, 1, log))
	})
}

func testStuckPeer(t *testing.T, keys *secure.Keys, change func(*Config)) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ln = keys.ListenMembers(ln)
	var stuck sync.WaitGroup
	stuck.Go(func() {
		var open []net.Conn
		for {
			conn, err := ln.Accept()
			if err != nil {
				break
			}
			open = append(open, conn)
			h, _, err := PeekHello(conn)
			if err != nil {
				continue
			}
			h.From, h.To = h.To, h.From
			conn.Write(appendHello(nil, &h))
		}
		for _, conn := range open {
			conn.Close()
		}
	})
	t.Cleanup(stuck.Wait)
	t.Cleanup(func() { ln.Close() })
	a := startNode(t, 1, "", func(c *Config) {
		c.Limits.WriteTimeout = 50 * time.Millisecond
		change(c)
	})
	a.SetPeer(2, ln.Addr().String())
	data := make([]byte, 1<<20)
	eventually(t, "a second connection", func() bool {
		a.Send([]raft.Message{appendEntries(1, 2, 0, data)})
		return a.laneStats(2, LaneBulk).Connects >= 2
	})
	if s := a.laneStats(2, LaneBulk); s.Dropped.Down == 0 {
		t.Fatalf("stats %+v", s)
	}
	if s := a.laneStats(2, LaneControl); s.Connects != 1 || !s.Connected {
		t.Fatalf("the control lane suffered: %+v", s)
	}
}

// Goal: a removed member is still answered while it is connected, and removed when it
// disconnects. Method: remove each from the other, in turn.
func TestRemovePeer_KeepsAStrangerUntilItLeaves(t *testing.T) {
	a, b := startPair(t, nil)
	a.RemovePeer(2)
	a.RemovePeer(3) // was never a member
	if p := a.peerStats(2); !p.Stranger {
		t.Fatalf("stats %+v", a.Stats())
	}
	a.Send([]raft.Message{heartbeat(1, 2, 1)})
	b.awaitMessages(1)
	b.Close()
	eventually(t, "member 2 to be forgotten", func() bool { return len(a.Stats().Peers) == 0 })
	a.awaitEvents("up 2.1", "down 2.1")

	c := startNode(t, 3, "", nil)
	a.SetPeer(3, c.addr)
	a.awaitOpen(run{3, 1}, 6)
	c.Close()
	a.awaitOpen(run{3, 1}, 0)
	a.RemovePeer(3)
	eventually(t, "member 3 to be forgotten", func() bool { return len(a.Stats().Peers) == 0 })
}

// Goal: Close ends everything while both sides are busy, in either order, and causes no
// PeerDown on its own side. Method: four senders, then Close.
func TestClose_WhileBusy(t *testing.T) {
	a, b := startPair(t, nil)
	stop := make(chan struct{})
	var senders sync.WaitGroup
	for i := range 4 {
		n, to := a, raft.NodeID(2)
		if i%2 == 1 {
			n, to = b, 1
		}
		senders.Go(func() {
			data := make([]byte, 10<<10)
			for {
				select {
				case <-stop:
					return
				default:
					n.Send([]raft.Message{appendEntries(3-to, to, 0, data), heartbeat(3-to, to, 0)})
				}
			}
		})
	}
	a.awaitMessages(100)
	b.awaitMessages(100)
	var closers sync.WaitGroup
	for range 2 {
		closers.Go(func() { a.Close() })
	}
	closers.Wait()
	b.awaitEvents("up 1.1", "down 1.1")
	b.Close()
	close(stop)
	senders.Wait()
	a.SetPeer(3, "127.0.0.1:1") // nothing may start now
	a.awaitEvents("up 2.1")
}

// Goal: whatever others do at the peer port, a member gets its connections at once and
// keeps them, and one line is logged. Method: more connections than there is room for,
// which would stay longer than the test waits: silent ones, incomplete hellos, in one piece
// or byte by byte, and valid hellos of unknown members; before the member connects, and
// after.
func TestCrowd_DoesNotKeepMembersOut(t *testing.T) {
	const places = 9
	hello := func(n *node, i int) []byte {
		h := helloTo(n)
		h.From = raft.NodeID(1000 + i)
		return appendHello(nil, &h)
	}
	tests := []struct {
		name string
		say  func(n *node, i int, conn net.Conn)
	}{
		{"nothing", func(*node, int, net.Conn) {}},
		{"half a hello", func(n *node, i int, conn net.Conn) { _, _ = conn.Write(hello(n, i)[:30]) }},
		{"byte by byte", func(n *node, i int, conn net.Conn) {
			for _, b := range hello(n, i)[:60] {
				_, _ = conn.Write([]byte{b})
			}
		}},
		{"hellos of unknown members", func(n *node, i int, conn net.Conn) { _, _ = conn.Write(hello(n, i)) }},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			var log journal
			a := startNode(t, 1, "", func(c *Config) {
				c.Limits.Accepted, c.Limits.HandshakeTimeout, c.Logger = places, 2*patience, log.warnings()
			})
			crowd := func() {
				for i := range 3 * places {
					tt.say(a, i, rawDial(t, a))
				}
			}
			crowd()
			eventually(t, "a full house", func() bool { return a.Stats().Crowded == 2*places })
			a.SetPeer(2, "")
			b := startNode(t, 2, "", nil)
			b.SetPeer(1, a.addr)
			b.reaches(a)
			b.awaitOpen(run{1, 1}, 6)
			crowded := a.Stats().Crowded
			crowd()
			eventually(t, "the second crowd", func() bool { return a.Stats().Crowded >= crowded+2*places })
			for _, lane := range []Lane{LaneControl, LaneBulk, LaneSnapshot} {
				if s := b.laneStats(1, lane); !s.Connected || s.Connects != 1 {
					t.Errorf("the member's connection did not stay: %+v", s)
				}
			}
			if lines := log.take(); len(lines) != 1 || !strings.Contains(lines[0], "too many connections") {
				t.Errorf("logged %q", lines)
			}
		})
	}
}

// flakyListener fails its first Accept.
type flakyListener struct {
	net.Listener
	failed atomic.Bool
}

func (l *flakyListener) Accept() (net.Conn, error) {
	if l.failed.CompareAndSwap(false, true) {
		return nil, errors.New("too many open files")
	}
	return l.Listener.Accept()
}

// Goal: a failed accept does not end accepting. Method: a listener whose first Accept
// fails.
func TestAccept_GoesOnAfterAnError(t *testing.T) {
	b := startNode(t, 2, "", func(c *Config) { c.Listener = &flakyListener{Listener: c.Listener} })
	a := startNode(t, 1, "", nil)
	a.SetPeer(2, b.addr)
	a.Send([]raft.Message{heartbeat(1, 2, 1)})
	b.awaitMessages(1)
}
