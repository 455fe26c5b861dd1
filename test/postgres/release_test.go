//go:build postgres

package postgres

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/testenv"
	"veche/test/internal/releases"
)

// Goal: candidates of the last release and today's share a table, in an upgrade and in its rollback.
// Each sees the other's claims and hand-overs, and none takes the other's writes for a loss or a new server.
func TestRelease_SharesTheTable(t *testing.T) {
	released, err := releases.Last().Build(t.TempDir())
	testenv.Check(t, err)
	g := newStoreTeam(t)
	start := func(program string) {
		m := g.add(fmt.Sprint("c", len(g.Members)))
		m.Program = program
		g.elect(m, "--name="+m.Name)
	}
	start(released)
	g.awaitKeys(1)
	start(released)
	g.awaitKeys(2)
	master, head := g.masterAfter(term{}), "select token, place from veche where kind = 'head'"
	era := g.sql(head)
	for _, program := range []string{testenv.Veche(t), testenv.Veche(t), released, released, released} {
		start(program)
		g.awaitKeys(3)
		g.awaitLeasesRenewed()
		began := time.Now()
		g.signalAll(master.member, syscall.SIGTERM)
		master = g.masterAfter(master)
		if t.Log("no master for", time.Since(began)); time.Since(began) > 700*time.Millisecond {
			testenv.TooSlow(t, "want at most 0.7 s")
		}
		master.member.MustLog("INFO", "took over", "stopped by SIGTERM")
	}
	g.run("elect report --once-per=3650d -- echo ran", 0, "ran\n")
	late := g.add("late").Exec(released, "elect", "report", "--once-per=87600h", "--", "false")
	late.MustExit(0)
	history := g.add("operator").Exec(released, "elections", "job", "--history")
	if history.MustExit(0); strings.Count(history.Out.String(), "stopped by SIGTERM") != 5 ||
		strings.Contains(history.Out.String(), "unknown") {
		t.Errorf("the release shows the history:\n%s", history.Out)
	}
	if got := g.sql(head); got != era {
		t.Errorf("the era has changed from %s to %s", era, got)
	}
	for _, m := range g.Members {
		if strings.Contains(m.Logs(), "may have lost commits") {
			t.Errorf("%s has taken commits for lost", m)
		}
	}
}
