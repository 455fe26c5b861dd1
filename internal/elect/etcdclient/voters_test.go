package etcdclient

import (
	"context"
	"log/slog"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"veche/internal/dev/memnet"
	"veche/internal/dev/testenv"
	"veche/internal/sys/network"
)

// Goal: a client keeps the places of voters that remain, and leaves one whose connection has ended without waiting for
// it.
// Method: no request is sent; the test only sees where a call would send it.
func TestVoters_LeavesAClosedConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, err := AmongVoters(network.WithDial(t.Context(), memnet.Loopback(t).Dialer(0)), time.Hour,
			slog.New(slog.DiscardHandler))
		testenv.Check(t, err)
		defer c.Close()
		c.SetVoters(1, []string{"127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3"})
		before := c.Addresses()
		c.SetVoters(1, []string{before[0], "127.0.0.1:4", before[2]})
		if got := c.Addresses(); !slices.Equal(got, []string{before[0], "127.0.0.1:4", before[2]}) {
			t.Fatalf("the voters %v have become %v", before, got)
		}
		c.endpoints[0].socket.Store(&socket{addr: before[0]})
		c.endpoints[2].socket.Store(&socket{addr: before[2]})
		replaced := &socket{addr: before[1]} // says nothing of the voter that has taken its place
		replaced.closed.Store(true)
		c.endpoints[1].socket.Store(replaced)
		send := func(ctx context.Context, conn Conn) (int, error) {
			if conn.(checked).e.mayHaveVanished() {
				<-ctx.Done()
			}
			return conn.(checked).at, ctx.Err()
		}
		for _, want := range []int{0, 2, 1} { // the last one has never been connected
			began := <-time.After(time.Millisecond) // the client tells its events apart by their times
			if at := c.Conn().(checked).at; want != 1 && at != want {
				t.Errorf("a put goes to the endpoint %d, want %d", at, want)
			}
			a, err := Call(t.Context(), c, send)
			if took := time.Since(began); err != nil || a.Value != want || c.current != want || took > 0 {
				t.Errorf("%d has answered after %v, and %d is current, want %d: %v", a.Value, took, c.current, want, err)
			}
			c.endpoints[want].socket.Load().closed.Store(true)
		}
	})
}

// Goal: a new voter is reached at once, although the dial to the one whose place it takes still hangs.
func TestVoters_AbandonsTheDialToAReplacedOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dialed := make(chan string, 100)
		c, err := Through(t.Context(), func(ctx context.Context, _, addr string) (net.Conn, error) {
			dialed <- addr
			<-ctx.Done()
			return nil, ctx.Err()
		}, time.Hour, slog.New(slog.DiscardHandler))
		testenv.Check(t, err)
		defer c.Close()
		c.SetVoters(1, []string{"old:1"})
		first, began := <-dialed, time.Now()
		c.SetVoters(1, []string{"new:1"})
		if second := <-dialed; first != "old:1" || second != "new:1" || time.Since(began) > 0 {
			t.Errorf("it has dialed %s, and %v later %s", first, time.Since(began), second)
		}
	})
}
