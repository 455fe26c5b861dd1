//go:build clients

package clients

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"veche/internal/dev/pgserver"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// Goal: with a store, and no secret, each package starts although the database is down, says why it
// is not ready, shows no password, and leads once it can. Method: start the database with another password, and
// then set the right one. A first start mostly waits, so all languages run at once.
func TestPostgres_PackagesOutlastTheDatabase(t *testing.T) {
	t.Parallel()
	var all sync.WaitGroup
	for language, configured := range configuredPuppets(t) {
		all.Go(func() { t.Run(language, func(t *testing.T) { outlastTheDatabase(t, configured) }) })
	}
	all.Wait()
}

func outlastTheDatabase(t *testing.T, configured func(map[string]any) puppetProgram) {
	db, c := pgserver.For(t), testbed.Processes(t, 0)
	sql := func(script string) string {
		out, err := db.SQL(script)
		must(t, err)
		return out
	}
	sql("ALTER ROLE app PASSWORD 'another'")
	must(t, db.Stop())
	m := c.Add("a")
	settings := map[string]any{"store": strings.Replace(db.URL(), "postgres:", "ecto:", 1) + "?pool_size=10"}
	n := newRealNode(t, m, configured(settings))
	if !n.deployed() {
		t.Error("the deploy waits for the database")
	}
	n.puppet.Say("lead job")
	var said strings.Builder
	awaitReason := func(cause string) {
		c.Until("the reason has "+cause, func() bool {
			n.puppet.Say("ready now")
			answer := n.puppet.Out.Await("readiness now ")
			said.WriteString(answer)
			return strings.Contains(strings.ReplaceAll(answer, "%20", " "), cause)
		})
	}
	awaitReason("connection refused")
	must(t, db.Start())
	awaitReason("refuses the user or the password")
	sql("ALTER ROLE app PASSWORD '" + pgserver.Password + "'")
	n.puppet.Out.Await("started job ")
	c.Until("the node is ready", n.ready)

	pids := strings.Fields(n.file("pids"))
	command, err := os.ReadFile("/proc/" + pids[0] + "/cmdline")
	if must(t, err); len(pids) != 1 {
		t.Errorf("%d stewards have run", len(pids))
	}
	seen := fmt.Sprint(said.String(), string(command), n.file("log"), n.puppet.Log.String())
	if strings.Contains(seen, pgserver.Password) || strings.Contains(seen, "VECHE_SECRET") {
		t.Errorf("the password is shown, or a secret is asked for:\n%s", seen)
	}
}

// Goal: the steps for a Python worker on Fly.io give one master, and another one when its machine is stopped.
// Method: a function stands in for fly, and prints the secret and the number of machines. Each is a process here.
func TestPostgres_WorkerOnFly(t *testing.T) {
	t.Parallel()
	testenv.Long(t)
	const fly = `DATABASE_URL=$1
		fly() { case $1 in secrets | scale) echo "$3" ;; apps | deploy) ;; *) false ;; esac; }
		`
	p, db := newProject(t), pgserver.For(t)
	b := p.blocks(t, "../../docs/elect/containers.md#a-python-worker-on-flyio", 3)
	worker, config, commands := b[0], b[1], b[2]
	secret, count, _ := strings.Cut(p.run(t, fly+commands, db.URL()), "\n")
	if count != "2" || !strings.Contains(config, `kill_signal = "SIGTERM"`) {
		t.Fatalf("this test is for two machines and SIGTERM, not for %q and\n%s", count, config)
	}
	p.run(t, `printf %s "$1" | sed 's/^   //' >demo.py`, worker)
	start := func(name string) program {
		return p.start(t, `env "$1" "$2" python3 demo.py`, secret, "FLAGS=--name="+name)
	}
	first := start("a")
	old, _ := strconv.Atoi(first.await(`master with token (\d+)`))
	second := start("b")
	must(t, db.AwaitSQL("SELECT count(*) FROM veche WHERE kind = 'key'", "2"))
	first.process.Signal(syscall.SIGTERM)
	if next, _ := strconv.Atoi(second.await(`master with token (\d+)`)); next <= old {
		t.Errorf("the token %d follows %d", next, old)
	}
	first.process.MustExit(0)
	second.process.Signal(syscall.SIGTERM)
	second.process.MustExit(0)
}
