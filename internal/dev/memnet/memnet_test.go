package memnet

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"veche/internal/dev/testenv"
)

var here, there = netip.MustParseAddr("127.77.0.1"), netip.MustParseAddr("127.77.0.2")

// Goal: each fault shows at the two ends as it would with TCP. Method: the dialer writes "ab" and "cdef" after the
// fault. Both ends then read for a minute.
func TestConn_Faults(t *testing.T) {
	link := func(from, to netip.Addr, l Link) func(*Process) {
		return func(p *Process) { p.net.Change(from, to, func(old *Link) { *old = l }) }
	}
	for name, c := range map[string]struct {
		fault   func(acceptor *Process)
		arrives string
		dialer  error
	}{
		"healthy":      {link(here, there, Link{}), "abcdef", os.ErrDeadlineExceeded},
		"cut":          {link(here, there, Link{Cut: true}), "", syscall.ETIMEDOUT},
		"cut back":     {link(there, here, Link{Cut: true}), "abcdef", syscall.ETIMEDOUT},
		"large writes": {link(here, there, Link{BytesMax: 3}), "ab", syscall.ETIMEDOUT},
		"paused":       {func(p *Process) { p.Pause(true) }, "", os.ErrDeadlineExceeded},
		"ended":        {(*Process).End, "", io.EOF},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := New()
			acceptor := n.Start(there)
			l, err := acceptor.Listen(":1")
			testenv.Check(t, err)
			near, err := n.Start(here).Dialer(time.Second)(t.Context(), "tcp", there.String()+":1")
			testenv.Check(t, err)
			far, err := l.Accept()
			testenv.Check(t, errors.Join(err, far.SetDeadline(time.Now().Add(time.Minute)), near.SetDeadline(time.Now().Add(2*time.Minute))))
			c.fault(acceptor)
			_, err = (&net.Buffers{[]byte("ab"), []byte("cdef")}).WriteTo(near)
			testenv.Check(t, err)
			got, _ := io.ReadAll(far)
			if _, err = near.Read(make([]byte, 1)); string(got) != c.arrives || !errors.Is(err, c.dialer) {
				t.Errorf("%s: %q has arrived, and the dialer has %v", name, got, err)
			}
		})
	}
}

// Goal: a write waits for a reader once the window is full, and what a paused process writes ends with it.
func TestConn_WindowAndPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New()
		p := n.Start(here)
		near, far := p.Pipe(n.Start(there))
		testenv.Check(t, near.SetDeadline(time.Now().Add(time.Minute)))
		if written, err := near.Write(make([]byte, 2*windowBytes)); written != windowBytes || !os.IsTimeout(err) {
			t.Fatalf("it has written %d bytes: %v", written, err)
		}
		_, err := io.ReadFull(far, make([]byte, windowBytes))
		testenv.Check(t, errors.Join(err, near.SetDeadline(time.Time{})))
		p.Pause(true)
		_, err = near.Write([]byte("late"))
		testenv.Check(t, err)
		time.AfterFunc(time.Second, p.End)
		if got, err := io.ReadAll(far); len(got) > 0 || err != nil {
			t.Errorf("%q has arrived: %v", got, err)
		}
	})
}
