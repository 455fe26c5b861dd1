//go:build system

package etcdclient

import (
	"errors"
	"log/slog"
	"net"
	"testing"
	"time"

	"veche/internal/dev/testenv"
)

// Goal: voters may change while a client makes its first connections, and it reaches the last one.
// Method: the race detector reports it if gRPC's map of connections is read while it is written.
func TestVoters_ChangeDuringTheFirstConnection(t *testing.T) {
	closed := testenv.FreeAddr(t)
	for range 50 {
		c, err := AmongVoters(t.Context(), time.Hour, slog.New(slog.DiscardHandler))
		testenv.Check(t, err)
		voter := testenv.Listen(t)
		testenv.Check(t, voter.(*net.TCPListener).SetDeadline(time.Now().Add(time.Minute)))
		go c.endpoints[0].conn.Connect()
		c.SetVoters(1, []string{closed})
		c.SetVoters(1, []string{voter.Addr().String()})
		conn, err := voter.Accept()
		testenv.Check(t, err)
		c.Close()
		testenv.Check(t, errors.Join(conn.Close(), voter.Close()))
	}
}
