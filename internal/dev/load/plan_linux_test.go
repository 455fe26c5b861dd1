//go:build system

package load

import (
	"io"
	"testing"
	"time"
)

// Goal: a server that stalls cannot hide the requests that arrive meanwhile.
func TestPlan_CountsFromTheArrival(t *testing.T) {
	const stall = 50 * time.Millisecond
	plan, calls := Plan{Callers: 1, For: 10 * time.Millisecond, Rate: 1000}, 0
	r, err := plan.Run(func(int) error {
		if calls++; calls == 1 {
			<-time.After(stall)
		}
		return nil
	})
	if err != nil || calls != 10 || len(r.Latencies) != calls {
		t.Fatalf("%d calls: %+v, %v", calls, r, err)
	}
	for k, latency := range r.Latencies {
		if latency < stall-plan.For {
			t.Errorf("request %d took only %v", k, latency)
		}
	}
}

func TestPlan_ReturnsAnError(t *testing.T) {
	for _, rate := range []float64{0, 1000} {
		if _, err := (Plan{Callers: 2, For: 10 * time.Millisecond, Rate: rate}).Run(func(int) error { return io.EOF }); err != io.EOF {
			t.Errorf("at the rate %v: %v", rate, err)
		}
	}
}
