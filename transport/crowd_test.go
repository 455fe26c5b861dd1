package transport

import (
	"fmt"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testenv"
	"veche/raft"
)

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
		{"half a hello", func(n *node, i int, conn net.Conn) { conn.Write(hello(n, i)[:30]) }},
		{"byte by byte", func(n *node, i int, conn net.Conn) {
			for _, b := range hello(n, i)[:60] {
				conn.Write([]byte{b})
			}
		}},
		{"hellos of unknown members", func(n *node, i int, conn net.Conn) { conn.Write(hello(n, i)) }},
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

// Goal: no address takes all places, however long the others are silent, and a peer with
// three connections is not taken for a flood. Method: three silent connections from one
// address, and then many from another, or one from each of many.
func TestCrowd_TakesNobodysPlace(t *testing.T) {
	t.Run("one address", func(t *testing.T) { testCrowd(t, 100, func(int) string { return "y:1" }) })
	t.Run("many addresses", func(t *testing.T) { testCrowd(t, 28, func(i int) string { return fmt.Sprintf("y%d:1", i) }) })
}

func testCrowd(t *testing.T, size int, from func(i int) string) {
	testenv.Bubble(t, func(t *testing.T) {
		w := newWires(t)
		n := w.start(1, "a:1", func(c *Config) { c.Limits.Accepted, c.Limits.HandshakeTimeout = 32, time.Hour })
		dial := func(from string) net.Conn {
			conn, err := w.dial(t.Context(), from, "a:1")
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { conn.Close() })
			return conn
		}
		crowd := func() {
			for i := range size {
				<-time.After(time.Millisecond)
				dial(from(i))
			}
		}
		crowd()
		patient := []net.Conn{dial("x:1"), dial("x:1"), dial("x:1")}
		crowd()
		for i, conn := range patient {
			h := helloTo(n)
			h.Lane = Lane(i + 1)
			conn.Write(appendHello(nil, &h))
			if _, _, err := PeekHello(conn); err != nil {
				t.Errorf("connection %d was cut off: %v", i, err)
			}
		}
	})
}

// Goal: a peer's connection is logged once, and not for each lane, with its name. Method: a
// member that connects and disconnects.
func TestLog_OneLineAPeer(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := newWires(t)
		var log journal
		a := w.start(1, "a:1", func(c *Config) {
			c.Logger = slog.New(slog.NewTextHandler(&log, nil))
			c.Name = func(raft.NodeID) string { return "anna" }
		})
		b := w.start(2, "b:1", nil)
		a.SetPeer(2, "b:1")
		b.SetPeer(1, "a:1")
		a.awaitOpen(run{2, 1}, 6)
		b.Close()
		<-time.After(10 * time.Second)
		lines := log.take()
		if len(lines) != 3 {
			t.Fatalf("logged %q", lines)
		}
		for i, want := range []string{"peer connected", "peer disconnected", "peer not reached"} {
			if !strings.Contains(lines[i], want) || !strings.Contains(lines[i], "peer=anna") {
				t.Errorf("logged %q, want %q", lines[i], want)
			}
		}
	})
}
