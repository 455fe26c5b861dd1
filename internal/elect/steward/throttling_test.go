package steward

import (
	"strings"
	"testing"
	"time"

	"veche/internal/sys/cpulimit"
)

// Goal: only a limit below one core with a short TTL is warned of, and only recent throttling is blamed.
func TestThrottling_IsNamedWhereItMatters(t *testing.T) {
	small := cpulimit.Limit{Cores: 0.1, Throttled: 500, Period: 100 * time.Millisecond}
	for limit, want := range map[cpulimit.Limit]bool{small: true, {}: false, {Cores: 1}: false} {
		if mayStarve(limit, 2*time.Second) != want || mayStarve(limit, starvedTTL) {
			t.Errorf("the warning for %+v is wrong", limit)
		}
	}
	later := small
	later.Throttled += 20
	if got := throttling(small, later, time.Second); !strings.Contains(got,
		"0.1 cores has throttled this container for 2s") {
		t.Errorf("the clause is %q", got)
	}
	if got := throttling(later, later, time.Second); got != "" {
		t.Errorf("old throttling is blamed: %q", got)
	}
}
