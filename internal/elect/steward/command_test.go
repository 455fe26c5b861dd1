package steward

import (
	"testing"
	"time"
)

// Goal: a process of cron waits at most until the next one starts, unless --wait names a time. The service always gets
// time to answer.
func TestWaitLimit_IsOnePeriod(t *testing.T) {
	const s, none = time.Second, 0
	cfg, atOnce := &Config{TTL: 15 * s, Check: "true", CheckTimeout: 20 * s}, new(time.Duration(0))
	for name, c := range map[string]struct {
		Command
		want time.Duration
	}{
		"no period":                  {Command{Once: true}, none},
		"a day":                      {Command{OncePer: 24 * time.Hour}, 24 * time.Hour},
		"a short period":             {Command{OncePer: s}, 5 * s},
		"a longer wait":              {Command{OncePer: time.Minute, Wait: new(time.Hour)}, time.Hour},
		"no wait":                    {Command{Wait: atOnce}, 35 * s},
		"no wait, and a long period": {Command{OncePer: time.Hour, Wait: atOnce}, 35 * s},
		"no wait, and a short one":   {Command{OncePer: 10 * s, Wait: atOnce}, 10 * s},
	} {
		if got := c.waitLimit(cfg); got != c.want {
			t.Errorf("%s: the limit is %v, want %v", name, got, c.want)
		}
	}
}
