//go:build upgrade

package upgrade

import (
	"regexp"
	"slices"
	"testing"

	"veche/internal/dev/testbed"
)

// rank matches what later releases than a98f0ad add to a row: a priority behind a name, and the master's date.
var rank = regexp.MustCompile(` \(priority \d+\)| \d{4}-\d\d-\d\dT\S+`)

// Goal: priorities work on the server of a release, and beside its stewards. Those read the queue
// rightly, keep their place, and get no term from a master that gives way.
func TestRanks_BesideARelease(t *testing.T) {
	fromEach(t, "a98f0ad", func(t *testing.T, released string) {
		t.Parallel()
		e := newElection(t, released, 1)
		endpoints := "--endpoints=" + e.Members[0].ClientAddr()
		queue := func(want string) {
			t.Helper()
			e.Until("the queue is "+want, func() bool {
				_, out := e.Veche("elections", "job", endpoints) // the release's table tells
				return regexp.MustCompile(`(?m)^job +` + want + ` *$`).MatchString(rank.ReplaceAllString(out, ""))
			})
		}
		elect := func(program, name string, flags ...string) *testbed.Member {
			m := e.Add(name)
			m.Flags = append(flags, endpoints, "--ttl=10m")
			e.stand(m, program)
			return m
		}
		low := elect(current, "c1", "--priority=1", "--spread")
		e.awaitTerm(0)
		old := elect(released, "c0")
		queue(`c1 +\d+ +c0`)
		middle := elect(current, "c2", "--priority=2")
		queue(`c1 +\d+ +c0, c2`)
		best := elect(current, "c3", "--priority=3")
		queue(`c1 +\d+ +c0, c3, c2`)
		e.withdraw(old)
		e.awaitTerm(1)
		queue(`c3 +\d+ +c2, c1`)
		e.withdraw(best)
		if got := e.awaitTerm(2); !slices.Equal(got, []*testbed.Member{low, best, middle}) {
			t.Errorf("the masters are %v", got)
		}
		e.withdraw(low, middle)
	})
}
