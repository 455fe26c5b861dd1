package pgstore

import (
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"veche/internal/elect/postgres"
)

// wrongPassword is a refusal.
type wrongPassword struct{}

func (wrongPassword) Error() string { return "wrong password" }
func (wrongPassword) Unwrap() error { return postgres.Refusal{} }

// Goal: only the time from the first refusal to the latest counts, so an outage before or after it ends no start.
func TestRefusedFor_CountsNoOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &Client{troubles: troubles{log: slog.New(slog.DiscardHandler)}}
		outage, refusal := errors.New("no answer"), wrongPassword{}
		for k, step := range []struct {
			err  error
			want time.Duration
		}{{outage, 0}, {outage, 0}, {refusal, 0}, {refusal, time.Minute}, {outage, time.Minute}, {nil, 0}} {
			if time.Sleep(time.Minute); step.err == nil {
				c.troubles.succeeded(write)
			} else {
				c.troubles.failed(write, time.Now(), step.err)
			}
			if got := c.RefusedFor(); got != step.want {
				t.Errorf("after step %d, it has been refused for %v, want %v", k, got, step.want)
			}
		}
	})
}
