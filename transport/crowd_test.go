package transport

import (
	"fmt"
	"log/slog"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"veche/raft"
)

// Goal: no address takes all places, however long the others are silent, and a peer with
// three connections is not taken for a flood. Method: three silent connections from one
// address, and then many from another, or one from each of many.
func TestCrowd_TakesNobodysPlace(t *testing.T) {
	t.Run("one address", func(t *testing.T) { testCrowd(t, 100, func(int) string { return "y:1" }) })
	t.Run("many addresses", func(t *testing.T) { testCrowd(t, 28, func(i int) string { return fmt.Sprintf("y%d:1", i) }) })
}

func testCrowd(t *testing.T, size int, from func(i int) string) {
	synctest.Test(t, func(t *testing.T) {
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
	synctest.Test(t, func(t *testing.T) {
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
