//go:build system

package listen

import (
	"io"
	"net"
	"os"
	"testing"
	"time"

	"veche/internal/dev/testenv"
)

// tardyConn is a connection whose deadline passes before its first Read, as on a busy machine.
type tardyConn struct {
	net.Conn
	late bool
}

func (c *tardyConn) Read(b []byte) (int, error) {
	if !c.late {
		c.late = true
		return 0, os.ErrDeadlineExceeded
	}
	return c.Conn.Read(b)
}

// Goal: a burst of connections cuts none whose first bytes have arrived. Method: one is evicted
// before the mux has read them.
func TestMux_EvictionReadsWhatHasArrived(t *testing.T) {
	l := testenv.Listen(t)
	client, err := net.Dial("tcp", l.Addr().String())
	testenv.Check(t, err)
	defer client.Close()
	first, err := l.Accept()
	testenv.Check(t, err)
	if _, err := io.WriteString(client, "GET /"); err != nil {
		t.Fatal(err)
	}
	m := NewMux(l, NewSlots(2, NewMemory(0)), time.Minute)
	defer func() { _ = m.Close() }()
	m.add(&tardyConn{Conn: first})
	c, err := m.http.Accept()
	testenv.Check(t, err)
	_ = c.Close()
	if n := m.counts.silent.Load(); n != 0 {
		t.Errorf("%d connections were taken for silent ones", n)
	}
}
