//go:build clients

package clients

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"veche/internal/dev/child"
	"veche/internal/dev/pgserver"
	"veche/internal/dev/testenv"
)

// Goal: the manual's program numbers each invoice once, and its setting ends the query of a master that was killed.
// Method: a trigger delays the commits, and then sleeps for good within an insert.
func TestPython_TransactionInsideItsLock(t *testing.T) {
	t.Parallel()
	const page = "../../docs/elect/recipes.md#locks-and-transactions"
	s, db := startService(t), pgserver.For(t)
	sql := func(script string) string {
		return strings.TrimSpace(runIn(t, ".", nil, "psql", "-XAtq", "-v", "ON_ERROR_STOP=1", db.URL(), "-c", script))
	}
	program := strings.NewReplacer("dbname=ledger", db.URL(), `"127.0.0.1:2379"`, `"`+s.endpoint+`", ttl=600`).
		Replace(testenv.CodeBlocks(t, page, "python", 1)[0])
	start := func() *child.Process {
		cmd := exec.Command(python, "-c", program)
		cmd.Env = slices.Concat(os.Environ(), pythonEnv, []string{"VECHE_PROGRAM=" + s.program})
		return child.Start(t, cmd)
	}
	sql(`create table invoices (number bigint);
		create function nap() returns trigger language plpgsql as 'begin perform pg_sleep(tg_argv[0]::int); return new; end';
		create constraint trigger late after insert on invoices initially deferred for each row execute function nap(1)`)
	for _, p := range []*child.Process{start(), start(), start()} {
		p.MustExit(0)
	}
	if got := sql("select array_agg(number order by number) from invoices"); got != "{1,2,3}" {
		t.Errorf("the invoices are %s", got)
	}

	sql("create trigger slow before insert on invoices for each row execute function nap(3600)")
	sql(testenv.CodeBlocks(t, page, "sql", 1)[0])
	const sleeping = "select count(*) from pg_stat_activity where wait_event = 'PgSleep'"
	master := start()
	must(t, db.AwaitSQL(sleeping, "1"))
	master.Signal(syscall.SIGKILL)
	must(t, db.AwaitSQL(sleeping, "0"))
}
