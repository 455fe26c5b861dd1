//go:build browser

package browser

import (
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

const (
	members  = 3
	readyMax = 20 * time.Second // of a cluster that starts beside a browser
)

// steady returns options for servers with some flags, among which a busy browser causes no election.
func steady(flags ...string) testbed.Options {
	return testbed.Options{Flags: append(flags, "--election-timeout", "600ms-1200ms")}
}

// await waits until ok, and fails with what ok saw last. The time that a person would expect
// is a threshold of make bench; only a much longer wait is a hang.
func await(t *testing.T, what string, expected time.Duration, ok func() (bool, string)) time.Duration {
	t.Helper()
	began, seen := time.Now(), ""
	if !testenv.Await(expected+patience, 20*time.Millisecond, func() (done bool) { done, seen = ok(); return done }) {
		t.Fatalf("waited %v in vain until %s: %s", time.Since(began), what, seen)
	}
	took := time.Since(began)
	if took > expected {
		testenv.TooSlow(t, "waited %v until %s, want at most %v", took, what, expected)
	}
	return took
}
