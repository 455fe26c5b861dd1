//go:build system

package transport

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"testing"
	"time"

	"go.uber.org/goleak"

	"veche/internal/dev/testenv"
	"veche/raft"
)

func TestMain(m *testing.M) {
	testenv.Isolate()
	if os.Getenv(childPeer) != "" {
		beChild()
	}
	goleak.VerifyTestMain(m)
}

// startNode starts a node on loopback, at addr or anywhere; change may alter
// its configuration.
func startNode(t testing.TB, id raft.NodeID, addr string, change func(*Config)) *node {
	t.Helper()
	if addr == "" {
		addr = "127.0.0.1:0"
	}
	ln, err := Listen(addr)
	if err != nil {
		t.Fatal(err)
	}
	return startAt(t, id, ln, change)
}

// startPair starts nodes 1 and 2 that know each other, and waits for all four
// connections.
func startPair(t testing.TB, change func(*Config)) (a, b *node) {
	t.Helper()
	a = startNode(t, 1, "", change)
	b = startNode(t, 2, "", change)
	a.SetPeer(2, b.addr)
	b.SetPeer(1, a.addr)
	a.awaitOpen(run{2, 1}, 6)
	b.awaitOpen(run{1, 1}, 6)
	return a, b
}

// rawDial connects to n without a Transport and writes bytes.
func rawDial(t testing.TB, n *node, bytes ...[]byte) net.Conn {
	t.Helper()
	conn, err := net.Dial("tcp", n.addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(patience))
	for _, b := range bytes {
		if _, err := conn.Write(b); err != nil {
			t.Fatal(err)
		}
	}
	return conn
}

// rawJoin connects to n and completes the hellos.
func rawJoin(t testing.TB, n *node, h Hello) net.Conn {
	t.Helper()
	conn := rawDial(t, n, appendHello(nil, &h))
	if _, _, err := PeekHello(conn); err != nil {
		t.Fatalf("hello %+v was answered by: %v", h, err)
	}
	return conn
}

// awaitClosed reads until the other side has closed conn.
func awaitClosed(t testing.TB, conn net.Conn) {
	t.Helper()
	_, err := io.Copy(io.Discard, conn)
	var timeout net.Error
	if errors.As(err, &timeout) && timeout.Timeout() {
		t.Fatal("the connection stayed open")
	}
}

// all returns a logger for all but debugging.
func (j *journal) all() *slog.Logger { return slog.New(slog.NewTextHandler(j, nil)) }

func (n *node) awaitMessages(count int) []raft.Message {
	n.t.Helper()
	var got []raft.Message
	n.await(fmt.Sprint(count, " messages"), func() bool {
		got = append(got[:0], n.got...)
		return len(got) >= count
	})
	return got
}
