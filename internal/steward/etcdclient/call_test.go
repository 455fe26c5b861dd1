package etcdclient

import (
	"context"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"veche/internal/dev/testenv"
)

// Goal: one frozen voter causes no warning, and a warning blames only the voters that were asked.
func TestCall_WarnsOnlyOfWhatItHasTried(t *testing.T) {
	for frozen, blamed := range map[int32]int{1: 0, 2: 2} {
		testenv.Bubble(t, func(t *testing.T) {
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
