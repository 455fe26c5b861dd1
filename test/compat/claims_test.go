//go:build system || postgres || record

package compat

import (
	"slices"
	"strings"

	"veche/internal/dev/testbed"
)

// inAges is a period of 200 years, so that a recorded claim stays in force.
const inAges = "--once-per=1752000h"

// claims are the elections whose period a release since 6506bfc4 has claimed. Its claim of a run that it has not seen
// end is open, and says no more than that of a success.
var claims = []struct {
	election, command string
	retry             int // the exit code of a later start
}{{"succeeded", "true", 0}, {"open", "echo begun; exec sleep 600", 0}, {"failed", "exit 3", 69}}

// mustKeepClaims checks that no later start runs its command, and that each reports what is known of the run.
func mustKeepClaims(c *testbed.Cluster, setting string) {
	for _, x := range claims {
		code, out := c.Veche("elect", x.election, inAges, setting, "--", "echo", "again")
		if code != x.retry || slices.Contains(strings.Fields(out), "again") {
			c.Errorf("a start in the period of %q exits with %d, want %d:\n%s", x.election, code, x.retry, out)
		}
	}
}
