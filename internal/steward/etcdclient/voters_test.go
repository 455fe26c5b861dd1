package etcdclient

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"testing"
	"time"

	"veche/internal/dev/testenv"
)

// Goal: a client keeps the places of voters that remain, and leaves one whose connection has ended without waiting for it.
// Method: no request is sent; the test only sees where a call would send it.
func TestVoters_LeavesAClosedConnection(t *testing.T) {
	c, err := AmongVoters(t.Context(), time.Hour, slog.New(slog.DiscardHandler))
	testenv.Check(t, err)
	defer c.Close()
	c.SetVoters(1, []string{"127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3"})
	before := c.Addresses()
	c.SetVoters(1, []string{before[0], "127.0.0.1:4", before[2]})
	if got := c.Addresses(); !slices.Equal(got, []string{before[0], "127.0.0.1:4", before[2]}) {
		t.Fatalf("the voters %v have become %v", before, got)
	}
	c.endpoints[0].socket.Store(&socket{})
	c.endpoints[2].socket.Store(&socket{})
	for _, want := range []int{0, 2} {
		a, err := Call(t.Context(), c, func(_ context.Context, conn Conn) (int, error) { return conn.(checked).at, nil })
		if err != nil || a.Value != want || c.current != want {
			t.Errorf("the endpoint %d has answered, and %d is current, want %d: %v", a.Value, c.current, want, err)
		}
		c.endpoints[0].socket.Load().closed.Store(true)
	}
}

// Goal: voters may change while a client makes its first connections, and it reaches the last one.
// Method: the race detector reports it if gRPC's map of connections is read while it is written.
func TestVoters_ChangeDuringTheFirstConnection(t *testing.T) {
	for range 50 {
		c, err := AmongVoters(t.Context(), time.Hour, slog.New(slog.DiscardHandler))
		testenv.Check(t, err)
		voter, err := net.Listen("tcp", "127.0.0.1:0")
		testenv.Check(t, err)
		testenv.Check(t, voter.(*net.TCPListener).SetDeadline(time.Now().Add(time.Minute)))
		go c.endpoints[0].conn.Connect()
		c.SetVoters(1, []string{"127.0.0.1:1"})
		c.SetVoters(1, []string{voter.Addr().String()})
		conn, err := voter.Accept()
		testenv.Check(t, err)
		c.Close()
		testenv.Check(t, errors.Join(conn.Close(), voter.Close()))
	}
}
