//go:build postgres

package postgres

import (
	"fmt"
	"syscall"
	"testing"

	"veche/internal/dev/child"
	"veche/internal/dev/testenv"
	"veche/test/internal/releases"
)

// Goal: in a mixed fleet, no period runs twice, whichever program has claimed it and whatever has become of that start.
// Only today's program frees a period in which it has not begun, and then either may run it.
func TestRelease_SharesThePeriods(t *testing.T) {
	released, err := releases.Last().Build(t.TempDir())
	testenv.Check(t, err)
	g, today := newStoreTeam(t), testenv.Veche(t)
	for i, pair := range [][2]string{{today, released}, {released, today}, {today, today}} {
		first, second := pair[0], pair[1]
		start := func(program, name, script string) *child.Process {
			return g.add(fmt.Sprint("c", len(g.Members))).Exec(program, "elect", fmt.Sprint(name, i), "--ttl=10m",
				"--once-per=876000h", "--", "sh", "-c", script)
		}
		const again, holds = "exit 9", "echo runs; read -r _"
		start(first, "done", "true").MustExit(0)
		start(second, "done", again).MustExit(0)
		start(first, "failed", "false").MustExit(1)
		start(second, "failed", again).MustExit(69)

		running := start(first, "running", holds)
		running.Out.Expect("runs")
		start(second, "running", again).MustExit(0)
		running.Signal(syscall.SIGTERM)
		running.MustExit(143)
		start(second, "running", again).MustExit(69)

		lock := g.add(fmt.Sprint("lock", i)).Exec(today, "elect", fmt.Sprint("waits", i), "--", "sh", "-c", holds)
		lock.Out.Expect("runs")
		waiting := start(first, "waits", again)
		waiting.Log.Await("msg=waiting")
		start(second, "waits", again).MustExit(0)
		waiting.Signal(syscall.SIGTERM)
		waiting.MustExit(143)
		lock.Say("")
		if first == today {
			start(second, "waits", "exit 3").MustExit(3)
		}
		start(second, "waits", again).MustExit(69)
		start(first, "waits", again).MustExit(69)
	}
}
