//go:build postgres

package postgres

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/child"
	"veche/internal/dev/pgserver"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/test/internal/releases"
)

// Goal: in a mixed fleet, no period runs twice, whichever program has claimed it and whatever has become of that start.
// A start that has not begun frees its period, and then either program may run it.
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
		start(second, "waits", "exit 3").MustExit(3)
		start(second, "waits", again).MustExit(69)
		start(first, "waits", again).MustExit(69)
	}
}

// Goal: a start that does not answer is never taken for a success, and only one that waits loses its period.
// Method: all cases share the 20 s of silence.
func TestStore_SilentStarts(t *testing.T) {
	released, err := releases.Last().Build(t.TempDir())
	testenv.Check(t, err)
	g, today := newStoreTeam(t), testenv.Veche(t)
	start := func(program, name, script string, flags ...string) (*testbed.Member, *child.Process) {
		m := g.add(fmt.Sprint("c", len(g.Members)))
		return m, m.Exec(slices.Concat([]string{program, "elect", name}, flags, []string{"--", "sh", "-c", script})...)
	}
	const period, short, holds = "--once-per=876000h", "--ttl=10s", "echo runs; read -r _"
	retry := func(program, name string) *child.Process { _, p := start(program, name, "exit 3", period); return p }
	kill := func(program, name, ttl string) {
		m, p := start(program, name, holds, period, ttl)
		p.Out.Expect("runs")
		g.Until("the claim runs", func() bool { return strings.Contains(g.claim(name), "running") })
		g.signalAll(m, syscall.SIGKILL)
	}
	kill(today, "killed", "--ttl=10m")
	kill(today, "lapsed", short)
	kill(released, "old", short)
	for name, program := range map[string]string{"waiter": today, "old-waiter": released} {
		_, lock := start(today, name, holds, "--ttl=10m")
		lock.Out.Expect("runs")
		m, p := start(program, name, holds, period, short)
		p.Log.Await("msg=waiting")
		g.signalAll(m, syscall.SIGKILL)
		lock.Say("")
	}
	for p, code := range map[*child.Process]int{
		retry(today, "killed"): 124, retry(today, "lapsed"): 69, retry(today, "waiter"): 3, retry(today, "old-waiter"): 3,
	} {
		p.MustExit(code)
	}
	for _, name := range []string{"old", "lapsed"} {
		retry(today, name).MustExit(69)
		retry(released, name).MustExit(69)
		if claim := g.claim(name); !strings.Contains(claim, "failed with no result") {
			t.Errorf("the claim of %s is %q", name, claim)
		}
	}
}

// Goal: a run still answers after a restart of its database. If it is then stopped, its exit code 0 is no success.
func TestStore_RunAnswersAfterAnOutage(t *testing.T) {
	g := newStoreTeam(t)
	start := func(script string) *child.Process {
		return g.add(fmt.Sprint("c", len(g.Members))).Exec(testenv.Veche(t), "elect", "job", "--once-per=876000h",
			"--ttl=10m", "--", "sh", "-c", script)
	}
	run := start("trap 'exit 0' TERM; echo runs; read -r _")
	run.Out.Expect("runs")
	testenv.Check(t, g.db.Restart())
	start("exit 3").MustExit(0)
	run.Signal(syscall.SIGTERM)
	run.MustExit(143)
	start("exit 3").MustExit(69)
}

func (g *team) claim(election string) string {
	return g.sql("select encode(value, 'escape') from veche where kind = 'value' and name = '" + election + ".claimed'")
}

// Goal: the alert works with a store, also after many locks, and fails with the reason if the database is away.
// A success of the last release counts too.
func TestStore_AlertsOfAFailedRun(t *testing.T) {
	released, err := releases.Last().Build(t.TempDir())
	testenv.Check(t, err)
	g, today := newStoreTeam(t), testenv.Veche(t)
	start := func(program, name, script string) *child.Process {
		return g.add(fmt.Sprint("c", len(g.Members))).Exec(program, "elect", name, "--once-per=876000h", "--",
			"sh", "-c", script)
	}
	start(today, "good", "true").MustExit(0)
	start(released, "old", "true").MustExit(0)
	deaf := start(today, "deaf", "trap '' TERM; trap 'echo goes on' WINCH; echo runs; read -r _ || read -r _")
	deaf.Out.Expect("runs")
	deaf.Signal(syscall.SIGTERM)
	deaf.Signal(syscall.SIGWINCH) // it shows that SIGTERM has arrived, which one with a lower number would overtake
	deaf.Out.Expect("goes on")
	deaf.Say("")
	deaf.MustExit(0)
	g.sql(`insert into veche (kind, name, lease, revision, dated, ended, reason)
		select 'term', convert_to('lock' || n, 'UTF8'), n, revision + n, 1000, 2000, 'finished'
		from generate_series(1, 500) n, veche where kind = 'head'`)
	start(today, "failed", "exit 3").MustExit(3)
	if locks := g.sql("select count(*) from veche where kind = 'term' and name like 'lock%'"); locks != "100" {
		t.Fatalf("the history has %s locks", locks)
	}
	for _, name := range []string{"good", "old", "deaf"} {
		g.run("elections "+name+" --succeeded-within=1h", 0, "")
	}
	g.run("elections good --succeeded-within=1ms", 1, "the last was at")
	g.run("elections failed --succeeded-within=1h", 1, "ended with code 3")
	testenv.Check(t, g.db.Stop())
	g.run("elections good --succeeded-within=1h", 1, "it is not known")
}

// Goal: a start that its database refuses ends after 30 s, so that cron reports it. One with a --wait runs late, and so
// does one whose database is away for as long. A run that is under way goes on.
func TestStore_RefusedStartEnds(t *testing.T) {
	g := newStoreTeam(t)
	start := func(name, script string, flags ...string) *child.Process {
		line := []string{testenv.Veche(t), "elect", name, "--once-per=876000h"}
		return g.add(name).Exec(slices.Concat(line, flags, []string{"--", "sh", "-c", script})...)
	}
	running := start("running", "echo runs; read -r _")
	running.Out.Expect("runs")
	g.sql("alter role " + pgserver.User + " nologin; " +
		"select pg_terminate_backend(pid) from pg_stat_activity where usename = '" + pgserver.User + "'")
	patient, link := start("patient", "true", "--wait=1h"), pgserver.LinkTo(t, g.db.Addr())
	link.Cut(true)
	direct := g.url
	g.url = link.URL()
	away := start("away", "true")
	away.Log.Await("the store fails")
	patient.Log.Await("refuses the user")
	g.url = direct
	began := time.Now()
	refused := start("refused", "true")
	refused.MustExit(69)
	refused.Log.Await("veche: ", "refuses the user", "set --wait")
	if time.Since(began) < 30*time.Second {
		t.Errorf("it has given up after %v", time.Since(began))
	}
	g.sql("alter role " + pgserver.User + " login")
	link.Cut(false)
	running.Say("")
	for _, p := range []*child.Process{running, patient, away} {
		p.MustExit(0)
	}
}
