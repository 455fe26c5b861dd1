package etcdclient

import (
	"context"
	"log/slog"
	"slices"
	"testing"
	"time"

	"veche/internal/dev/memnet"
	"veche/internal/dev/testenv"
	"veche/internal/sys/network"
)

// Goal: a client keeps the places of voters that remain, and leaves one whose connection has ended without waiting for it.
// Method: no request is sent; the test only sees where a call would send it.
func TestVoters_LeavesAClosedConnection(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		c, err := AmongVoters(network.WithDial(t.Context(), memnet.Loopback(t).Dialer(0)), time.Hour, slog.New(slog.DiscardHandler))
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
			<-time.After(time.Millisecond) // the client tells its events apart by their times
			a, err := Call(t.Context(), c, func(_ context.Context, conn Conn) (int, error) { return conn.(checked).at, nil })
			if err != nil || a.Value != want || c.current != want {
				t.Errorf("the endpoint %d has answered, and %d is current, want %d: %v", a.Value, c.current, want, err)
			}
			c.endpoints[0].socket.Load().closed.Store(true)
		}
	})
}
