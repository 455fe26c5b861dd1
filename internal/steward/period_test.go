package steward

import (
	"testing"
	"time"
)

// Goal: without --wait, a process of cron waits until the next one starts, and gives the service time to answer.
func TestWaitLimit_IsOnePeriod(t *testing.T) {
	const none = -1
	for name, c := range map[string]struct {
		Command
		want time.Duration
	}{
		"no period":      {Command{Once: true}, none},
		"a day":          {Command{OncePer: 24 * time.Hour}, 24 * time.Hour},
		"a short period": {Command{OncePer: time.Second}, 5 * time.Second},
		"a longer wait":  {Command{OncePer: time.Minute, Wait: new(time.Hour)}, time.Hour},
		"no wait":        {Command{OncePer: time.Minute, Wait: new(time.Duration(0))}, 0},
	} {
		got := time.Duration(none)
		if limit := c.waitLimit(); limit != nil {
			got = *limit
		}
		if got != c.want {
			t.Errorf("%s: the limit is %v, want %v", name, got, c.want)
		}
	}
}
