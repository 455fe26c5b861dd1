package etcdclient

import (
	"testing"
	"time"
)

// Goal: a client leaves an endpoint that fails or is silent, and stays where all endpoints are slow.
func TestStanding_YieldsOnlyToAMuchBetterEndpoint(t *testing.T) {
	const timeout = 200 * time.Millisecond
	at := func(ms int) time.Time { return time.Unix(1, 0).Add(time.Duration(ms) * time.Millisecond) }
	for name, c := range map[string]struct {
		failed          bool
		began, answered int // the other endpoint's attempt; the current one was first asked at 0
		want            bool
	}{
		"it has failed":              {true, 1, 2, true},
		"it is late once":            {false, 200, 201, false},
		"it is silent":               {false, 600, 601, true},
		"all are slow":               {false, 600, 900, false},
		"it is silent, all are far":  {false, 1400, 1700, true},
		"it has answered since then": {true, -20, 2, false},
	} {
		s := standing{answered: at(-10), failed: c.failed}
		s.asked(at(0))
		s.asked(at(c.began))
		if got := s.yields(at(c.began), at(c.answered), timeout); got != c.want {
			t.Errorf("%s: yields is %v", name, got)
		}
	}
	if idle := (standing{answered: at(0)}); idle.yields(at(5000), at(5001), timeout) {
		t.Error("an endpoint that was not asked yields")
	}
}

// Goal: a request to a slow endpoint is not repeated at once, but early enough to save the lease.
func TestStanding_TimeoutFollowsRecentAnswers(t *testing.T) {
	const least = 200 * time.Millisecond
	var s standing
	for i, c := range []struct{ took, want time.Duration }{{1, 200}, {300, 600}, {1, 450}, {400, 600}, {3000, 600}} {
		s.answers(time.Unix(1, 0), time.Unix(1, 0).Add(c.took*time.Millisecond))
		if got := s.timeout(least); got != c.want*time.Millisecond {
			t.Errorf("answer %d: the patience is %v, want %d ms", i, got, c.want)
		}
	}
	for range 12 {
		s.answers(time.Unix(1, 0), time.Unix(1, 0))
	}
	if got := s.timeout(least); got != least {
		t.Errorf("after quick answers the patience is %v", got)
	}
}
