//go:build system || postgres || record

package compat

import (
	"slices"
	"strings"

	"veche/internal/dev/testbed"
	"veche/test/internal/releases"
)

// inAges is a period of 200 years, so that a recorded claim stays in force.
const inAges = "--once-per=1752000h"

// claims are the elections whose period a release since 6506bfc4 has claimed. The run of open had not ended.
var claims = []struct {
	election, command string
	state             string // a part of the claim since c856d24b
	retry             int    // the exit code of a later start, unless it knows of a kill
}{
	{"succeeded", "true", ", done", 0},
	{"open", "echo begun; exec sleep 600", ", running with token", 0},
	{"failed", "exit 3", ", failed with 3", 69},
}

// mustKeepClaims checks that no later start runs its command, and that each reports what is known of the run. Since
// c856d24b a claim names its term, so open counts as failed once that has lapsed.
func mustKeepClaims(c *testbed.Cluster, r releases.Release, setting string) {
	for _, x := range claims {
		retry := func() int {
			code, out := c.Veche("elect", x.election, inAges, setting, "--", "echo", "again")
			if slices.Contains(strings.Fields(out), "again") {
				c.Fatalf("a start in the period of %q has run:\n%s", x.election, out)
			}
			return code
		}
		if r.Has("c856d24b") {
			if _, claim := c.Veche("get", x.election+".claimed", setting); !strings.Contains(claim, x.state) {
				c.Errorf("the claim of %q is %q, want %q in it", x.election, claim, x.state)
			}
		}
		if x.election == "open" && r.Has("c856d24b") {
			c.Until("the retry of the killed run fails", func() bool { return retry() == 69 })
		} else if code := retry(); code != x.retry {
			c.Errorf("a start in the period of %q exits with %d, want %d", x.election, code, x.retry)
		}
	}
}
