package steward

import (
	"testing"
	"testing/synctest"
	"time"

	"veche/internal/rules/period"
)

// Goal: a success under --once-per stays open to a signal for signalLag.
func TestSucceed_WaitsForALateSignal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, began := &command{loop: &loop{ctx: t.Context(), inbox: make(chan func())}}, time.Now()
		c.claim = &period.Claim{}
		due := c.succeed(func() {})
		if <-c.inbox; due || c.succeeded || time.Since(began) != signalLag {
			t.Errorf("after %v, the release is due: %t, and the success is final: %t", time.Since(began), due, c.succeeded)
		}
	})
}
