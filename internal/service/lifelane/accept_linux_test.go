//go:build system

package lifelane

import (
	"io"
	"net"
	"testing"

	"veche/internal/dev/testenv"
)

// Goal: only an orderly end proves a death, even if another reader has already been told of a reset.
// Method: connections on loopback that end in each way.
func TestAwaitEnd_OnlyAnOrderlyEndCounts(t *testing.T) {
	reset := func(dialed *net.TCPConn) { _, _ = dialed.SetLinger(0), dialed.Close() }
	for _, c := range []struct {
		name string
		end  func(dialed, accepted *net.TCPConn)
		want bool
	}{
		{"closed", func(dialed, _ *net.TCPConn) { dialed.Close() }, true},
		{"reset", func(dialed, _ *net.TCPConn) { reset(dialed) }, false},
		{"reset that was read", func(dialed, accepted *net.TCPConn) {
			reset(dialed)
			_, first := accepted.Read(make([]byte, 1))
			if _, second := accepted.Read(make([]byte, 1)); first == io.EOF || second != io.EOF {
				t.Errorf("the reads give %v and %v, so the reset does not look like an end", first, second)
			}
		}, false},
		{"data before the end", func(dialed, _ *net.TCPConn) { _, _ = dialed.Write([]byte{0}); dialed.Close() }, false},
		{"closed by the server", func(_, accepted *net.TCPConn) { accepted.Close() }, false},
	} {
		dialed, accepted := connect(t)
		if c.end(dialed, accepted); awaitEnd(accepted) != c.want {
			t.Errorf("%s: the end counts: %v", c.name, !c.want)
		}
	}
}

// Goal: a lane that the steward lets go of ends with a reset, although it was armed and its connection
// was closed by other code. Method: a pocket with a connection on loopback.
func TestPocket_EmptyingProvesNothing(t *testing.T) {
	dialed, accepted := connect(t)
	p, err := newPocket()
	testenv.Must(err)
	testenv.Must(p.put(dialed))
	p.arm(true)
	dialed.Close()
	if p.empty(); awaitEnd(accepted) {
		t.Error("the lane has ended in good order")
	}
}

func connect(t *testing.T) (dialed, accepted *net.TCPConn) {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	testenv.Must(err)
	defer l.Close()
	dialed, err = net.DialTCP("tcp", nil, l.Addr().(*net.TCPAddr))
	testenv.Must(err)
	accepted, err = l.AcceptTCP()
	testenv.Must(err)
	t.Cleanup(func() { dialed.Close(); accepted.Close() })
	return dialed, accepted
}
