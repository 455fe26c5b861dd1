//go:build postgres

package postgres

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/prometheus/procfs"

	"veche/internal/dev/pgserver"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// Goal: a role with only the manual's privileges elects, locks and stores values, although it may see no statistics,
// and run no function of the server's administration. It creates no table, since it cannot see pg_restore.
func TestStore_NeedsOnlyTheDocumentedPrivileges(t *testing.T) {
	g := newStoreTeam(t)
	g.run("put first x", 0, "")
	g.sql(`create role guest login password '` + pgserver.Password + `'; create schema own authorization guest;
		revoke usage on language plpgsql from public; revoke all on schema public from public;
		select format('revoke all on %s from public', oid::regclass) from pg_class where relname like 'pg\_stat%'
			and relkind = 'v' \gexec
		select format('revoke all on function %s from public', oid::regprocedure) from pg_proc
			where proname ~ '^(pg_|md5$|set_config$)' \gexec
		grant usage on schema public to guest; grant select, insert, update, delete on veche to guest;
		grant execute on function md5(text), pg_postmaster_start_time, pg_relation_filepath to guest`)
	g.url = g.db.URLOf("guest", pgserver.Password, pgserver.Database)
	first := g.startTwo()
	g.signalAll(first.member, syscall.SIGTERM)
	g.masterAfter(first)
	g.run("elect lock --once -- echo ran", 0, "ran\n")
	g.run("elections --history", 0, "stopped by SIGTERM")
	g.sql("grant usage on language plpgsql to guest")
	g.url += "?schema=own"
	g.run("put k v", 1, "have an administrator run: begin; set local search_path = own; create table")
}

// Goal: pg_stat_statements gets no entries for the names of locks, for their number in a request, or for processes.
func TestStore_AddsFewStatements(t *testing.T) {
	g := newStoreTeam(t, "shared_preload_libraries=pg_stat_statements")
	g.sql("create extension pg_stat_statements")
	contend := func(locks int) (entries int) {
		apps := []*testbed.Application{}
		for range 2 {
			apps = append(apps, g.add(fmt.Sprint("m", len(g.Members))).Elect())
		}
		for n, batch := 0, 1; n < locks; n, batch = n+batch, batch+1 {
			for i := range batch {
				apps[0].Say("campaign order-%d", n+i)
			}
			var terms []string
			for range batch {
				terms = append(terms, apps[0].MustHear("elected"))
			}
			for i := range batch {
				apps[1].Say("campaign order-%d\ntry 1 order-%[1]d", n+i)
			}
			for range batch {
				apps[1].MustHear("busy")
			}
			for _, app := range apps {
				for _, term := range terms {
					if app == apps[1] {
						term = app.MustHear("elected")
					}
					app.Say("withdraw %s\ndone %[1]s %s", strings.Fields(term)[1], strings.Fields(term)[2])
				}
			}
		}
		g.StopAll()
		entries, _ = strconv.Atoi(g.sql("select count(*) from pg_stat_statements where userid = 'app'::regrole"))
		return entries
	}
	first := contend(testenv.Pick(100, 1000))
	later := contend(20)
	hints := g.sql("select count(*) from pg_stat_statements where query ~ '^(select pg_catalog.pg_notify|do .begin exec)'")
	if t.Logf("there are %d entries, and %d after two more processes", first, later); later > 50 || hints != "2" {
		t.Errorf("want at most 50, of which 2 and not %s are for hints", hints)
	}
}

// Goal: erase deletes a key within its term, and not after it. Method: the term's key goes while the steward is idle.
func TestStore_ErasesWithinATerm(t *testing.T) {
	g := newStoreTeam(t)
	app := g.add("app").Elect("--ttl=10m")
	token := app.Win("job")
	app.Say("put 1 job %d a v\nput 2 job %[1]d b v\nerase 3 job %[1]d a", token)
	for range 3 {
		app.MustHear("ok ")
	}
	g.sql("delete from veche where kind = 'key'")
	app.Say("erase 4 job %d b", token)
	app.MustHear("deposed 4")
	if keys := g.sql("select convert_from(name, 'UTF8') from veche where kind = 'value'"); keys != "b" {
		t.Errorf("the keys are %q", keys)
	}
}

// Goal: while the table is blocked, a steward takes puts up to its limit, refuses the rest, and keeps answering.
// Afterwards it takes puts again.
func TestStore_RefusesPutsBeyondTheLimit(t *testing.T) {
	testenv.Long(t)
	g := newStoreTeam(t)
	m := g.add("app")
	m.Env = append(m.Env, "GOGC=100") // its memory is measured
	app := m.Elect("--ttl=10m")
	token, value := app.Win("job"), strings.Repeat("v", 1<<20)
	holder, err := pgconn.Connect(t.Context(), g.url)
	testenv.Check(t, err)
	testenv.Check(t, holder.Exec(t.Context(), "begin; select from veche where kind = 'head' for update").Close())
	const puts = 300
	for n := range puts {
		app.Say("put %d job %d key%[1]d %[3]s", n, token, value)
	}
	app.Say("ask 1")
	var answers []string
	for len(answers) <= puts {
		verb, rest, _ := strings.Cut(app.MustHear(), " ")
		if answers = append(answers, verb); verb == "valid" {
			testenv.Check(t, holder.Close(t.Context()))
		} else if verb == "error" && !strings.HasPrefix(rest, "128%20MiB") {
			t.Fatalf("a put is refused with %s", rest)
		}
	}
	written := len(slices.DeleteFunc(slices.Clone(answers), func(verb string) bool { return verb != "ok" }))
	if stored := g.sql("select count(*) from veche where kind = 'value'"); stored != fmt.Sprint(written) ||
		written < 64 || written > 128 || !slices.Contains(answers, "error") {
		t.Errorf("%s values are stored, and the answers are %v", stored, answers)
	}
	steward, err := procfs.NewProc(app.Member().Process().Process.Pid)
	testenv.Check(t, err)
	if status, err := steward.NewStatus(); err != nil || status.VmHWM > 448<<20 {
		t.Errorf("the steward has had %d MiB: %v", status.VmHWM>>20, err)
	}
	app.Say("put 1 job %d key %s", token, value)
	app.Expect("ok 1")
}
