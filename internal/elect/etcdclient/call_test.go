package etcdclient

import (
	"context"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"veche/internal/dev/testenv"
)

// Goal: one frozen voter causes no warning, and a warning blames only the voters that were asked.
func TestCall_WarnsOnlyOfWhatItHasTried(t *testing.T) {
	for frozen, blamed := range map[int32]int{1: 0, 2: 2} {
		synctest.Test(t, func(t *testing.T) {
			var log strings.Builder
			c := newClient(nil, 200*time.Millisecond, slog.New(slog.NewTextHandler(&log, nil)))
			defer c.cancel()
			for _, addr := range []string{"a:1", "", "", "b:1", "c:1"} {
				e := new(endpoint)
				e.addr.Store(&addr)
				c.endpoints = append(c.endpoints, e)
			}
			var asked atomic.Int32
			_, err := callInBulk(t.Context(), c, func(ctx context.Context, _ Conn) (bool, error) {
				if asked.Add(1) <= frozen {
					<-ctx.Done()
				}
				return true, ctx.Err()
			})
			if err != nil || strings.Count(log.String(), "no answer in time") != blamed {
				t.Errorf("with %d frozen voters, the error is %v, and the log has:\n%s", frozen, err, &log)
			}
		})
	}
}

// Goal: a request that waits at a silent endpoint follows when another request has made the client move.
func TestCall_FollowsAMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClient(nil, 100*time.Millisecond, slog.New(slog.DiscardHandler))
		defer c.cancel()
		for _, addr := range []string{"silent:1", "sound:1"} {
			e := new(endpoint)
			e.addr.Store(&addr)
			c.endpoints = append(c.endpoints, e)
		}
		send := func(ctx context.Context, conn Conn) (time.Time, error) {
			if conn.(checked).at == 0 {
				<-ctx.Done()
			}
			return time.Now(), ctx.Err()
		}
		answered := make(chan time.Time)
		go func() {
			a, _ := callInBulk(t.Context(), c, send) // an error leaves the zero time
			answered <- a.Value
		}()
		began := time.Now()
		for c.Conn().(checked).at == 0 {
			_, err := Call(t.Context(), c, send)
			testenv.Check(t, err)
		}
		moved := time.Now()
		if at := <-answered; moved.Sub(began) >= retryMax || !at.Equal(moved) {
			t.Errorf("the client has moved after %v, and the request was answered after %v", moved.Sub(began), at.Sub(began))
		}
	})
}
