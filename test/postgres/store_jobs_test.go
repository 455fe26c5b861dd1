//go:build postgres

package postgres

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/child"
	"veche/internal/dev/pgserver"
	"veche/internal/dev/testenv"
)

// Goal: the processes of later periods give up behind a run that hangs, and leave no connection or key.
func TestStore_CronLeavesNothingBehindAHungRun(t *testing.T) {
	g := newStoreTeam(t)
	hung := g.add("hung")
	g.elect(hung, "--name=hung", "--once-per=1s", "--wait=1h")
	g.masterAfter(term{})
	g.Pass(time.Second) // so that the period is over
	g.run("elect job --once-per=1s -- echo ran", 124, `not elected within 5s; the master is "hung"`)
	g.awaitKeys(1)
	testenv.Check(t, g.db.AwaitSQL("select count(*) from pg_stat_activity where usename = 'app'", "1"))
}

// Goal: the manual's crontab line finds veche with the path of Debian's cron, and its job outlasts an outage of 15 s.
// Its alert fails until then, and its line for a launcher picks one start.
// Method: another directory stands in for /usr/local/bin, and the URL has the quotes that --env-file leaves.
func TestStore_RunsTheCrontabLine(t *testing.T) {
	g := newStoreTeam(t)
	m, bin := g.add("cron"), filepath.Join(t.TempDir(), "bin")
	testenv.Check(t, os.Mkdir(bin, 0o755))
	testenv.Check(t, os.Symlink(m.Program, filepath.Join(bin, "veche")))
	testenv.Check(t, os.WriteFile(filepath.Join(bin, "report"), []byte("#!/bin/sh\necho runs; read -r _\n"), 0o755))
	lines := testenv.CodeBlocks(t, "../../docs/elect/recipes.md", "text", 3)
	cron := func(line string) *child.Process {
		line = regexp.MustCompile(`^(\S+ ){5}|--(endpoints|tls) \S+`).ReplaceAllString(line, "")
		line = strings.NewReplacer("/usr/local/bin", "'"+bin+"'", "php", "echo", "per 1m", "per 876000h").Replace(line)
		return g.add(fmt.Sprint("c", len(g.Members))).Exec("env", "-i", "PATH=/usr/bin:/bin", `VECHE_STORE="`+g.url+`"`,
			"/bin/sh", "-c", line)
	}
	job, alert, launcher := lines[0], lines[1], lines[2]
	cron(launcher).Out.Await("schedule:run")
	cron(launcher).MustExit(1)
	p := cron(job)
	p.Out.Expect("runs")
	cron(alert).MustExit(1)
	testenv.Check(t, g.db.Stop())
	g.Pass(15 * time.Second)
	testenv.Check(t, g.db.Start())
	p.Log.Await("the store fails")
	p.Say("")
	p.MustExit(0)
	cron(alert).MustExit(0)
}

// Goal: with the flags of the manual's example, a job that crashes ends veche elect, so that a supervisor sees it.
func TestStore_CrashReachesTheSupervisor(t *testing.T) {
	g := newStoreTeam(t)
	example := testenv.CodeBlocks(t, "../../docs/elect/postgres.md", "sh", 1)[0]
	master := g.startTwo(regexp.MustCompile(`--\S+`).FindAllString(example, -1)...)
	testenv.Check(t, syscall.Kill(master.pid, syscall.SIGKILL))
	g.masterAfter(master)
	master.member.Process().MustExit(128 + int(syscall.SIGKILL))
}

// Goal: candidates and operators reach the primary through a pgpool that sends each select to a standby.
func TestStore_IsBehindPgpool(t *testing.T) {
	for _, comments := range []string{"off", "on"} {
		t.Run("allow_sql_comments="+comments, func(t *testing.T) {
			g := newStoreTeam(t)
			standby, err := g.db.Standby(pgserver.Config{})
			testenv.Check(t, err)
			pgserver.Keep(t, standby)
			pool, err := g.db.Pgpool(standby, pgserver.Config{Settings: []string{
				"write_function_list='nextval,setval'", "allow_sql_comments=" + comments,
			}})
			testenv.Check(t, err)
			pgserver.Keep(t, pool)
			if got, err := pool.Select("pg_is_in_recovery()"); got != "t" {
				t.Fatalf("a select does not go to the standby: %v", err)
			}
			g.url = pool.URL()
			g.run("put k v", 0, "")
			g.run("get k", 0, "v\n")
			g.run("elect job --once -- echo ran", 0, "ran\n")
			g.run("elections --history", 0, "job")
		})
	}
}
