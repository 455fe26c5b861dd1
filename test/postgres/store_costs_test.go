//go:build postgres

package postgres

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/prometheus/procfs"

	"veche/elect"
	"veche/internal/dev/pgserver"
	"veche/internal/dev/testenv"
)

// Goal: at rest, 3 candidates send at most 10 requests a second, and 50 at most 150. Each keeps one connection, and a
// steward with nothing to do keeps none. None writes a file.
func TestStore_CostsLittleAtRest(t *testing.T) {
	testenv.Long(t)
	g := newTeam(t, pgserver.For(t))
	link := pgserver.LinkTo(t, g.db.Addr())
	g.store, g.url = true, link.URL()
	idle := g.add("idle").Elect()
	idle.Say("get 1 k")
	idle.MustHear("got 1")
	for _, c := range [][2]int{{3, 10}, {50, 150}} {
		for len(g.Members) <= c[0] {
			g.add(fmt.Sprint("m", len(g.Members))).Elect().Work("job")
			g.awaitKeys(len(g.Members) - 1)
		}
		testenv.Check(t, g.db.AwaitSQL("select count(*) from pg_stat_activity where usename = 'app'", fmt.Sprint(c[0])))
		g.awaitLeasesRenewed()
		master, err := procfs.NewProc(g.Members[1].Process().Process.Pid)
		testenv.Check(t, err)
		before, _ := master.Stat()
		began, sent := time.Now(), link.Queries.Load()
		var queries atomic.Int64 // their bytes
		link.Tap(func(query string) { queries.Add(int64(len(query))) })
		answers := link.Received.Load()
		g.Pass(testenv.Pick(6*time.Second, 90*time.Second))
		rate := float64(link.Queries.Load()-sent) / time.Since(began).Seconds()
		monthly := 30 * 24 / time.Since(began).Hours() / 1e9
		t.Logf("%d candidates: in 30 days %.1f GB from the database and %.1f GB to it, without the headers of TCP and TLS",
			c[0], float64(link.Received.Load()-answers)*monthly, float64(queries.Load())*monthly)
		after, _ := master.Stat()
		memory, _ := master.ProcSMapsRollup()
		t.Logf("%d candidates: %.1f requests a second; the master has %.1f MiB of private memory, and %.2f %% of a core",
			c[0], rate, float64(memory.PrivateDirty)/(1<<20), (after.CPUTime()-before.CPUTime())/time.Since(began).Seconds()*100)
		if rate > float64(c[1]) || rate == 0 {
			t.Errorf("want up to %d requests a second", c[1])
		}
	}
	if files, err := os.ReadDir(g.Members[1].Env[1][len("TMPDIR="):]); len(files) > 0 || err != nil {
		t.Errorf("the master has the files %v: %v", files, err)
	}
}

// Goal: measure locks beside an advisory lock, many elections, and a crash of the job, directly and through PgBouncer.
// The times count only with VECHE_BENCH=1. Always, a busy lock must not make a steward read its other elections.
func TestStore_Speed(t *testing.T) {
	testenv.Long(t)
	for _, way := range []string{"directly", "pooled"} {
		t.Run(way, func(t *testing.T) {
			g := newTeam(t, pgserver.For(t, "fsync=on"))
			link := pgserver.LinkTo(t, g.db.Addr())
			if g.store = true; way == "pooled" {
				pooler, err := g.db.Pooler(pgserver.Config{})
				testenv.Check(t, err)
				pgserver.Keep(t, pooler)
				link.Aim(pooler.Addr())
				g.url = pooler.URL()
			}
			limit := func(what string, took, most time.Duration) {
				if t.Logf("%s: %v", what, took.Round(10*time.Microsecond)); took > most && most != 0 {
					testenv.TooSlow(t, "want at most %v", most)
				}
			}
			limit("the worst crash of a job", g.worstCrash(), 700*time.Millisecond)
			limit("a free lock", g.timeLocks(1, g.storeLock), 10*time.Millisecond)
			limit("a free advisory lock", g.timeLocks(1, g.advisoryLock), 0)
			limit("a lock among four", g.timeLocks(4, g.storeLock), time.Second/30)
			limit("an advisory lock among four", g.timeLocks(4, g.advisoryLock), 0)

			for _, n := range testenv.Pick([]int{1000}, []int{1000, 10_000}) {
				m, names := g.add(fmt.Sprint("many", n)), make([]string, n)
				for i := range names {
					names[i] = fmt.Sprint(n, "/", i)
				}
				began, worker := time.Now(), m.Elect("--store", link.URL()).Work()
				for _, name := range names {
					m.App().Say("campaign %s", name)
				}
				g.Until("all jobs run", func() bool { return worker.Running() == n })
				limit(fmt.Sprint(n, " elections"), worker.Jobs()[n-1].Began.Sub(began), time.Duration(n)*2*time.Millisecond)
				queries, bytes := link.Queries.Load(), link.Received.Load()
				limit("a free lock beside them", g.timeLocks(1, g.storeLock), 0)
				if each := (link.Received.Load() - bytes) / max(1, link.Queries.Load()-queries); each > 2000 {
					t.Errorf("beside a busy lock, an answer has %d bytes", each)
				}
				began = time.Now()
				for _, j := range worker.Jobs() {
					m.App().Say("withdraw %s", j.Election)
				}
				testenv.Check(t, g.db.AwaitSQL("select count(*) from veche where kind = 'key' and name like '%/%'", "0"))
				limit("giving them up one by one", time.Since(began), time.Duration(n)*5*time.Millisecond)
				worker.Leave()
			}
		})
	}
}

// worstCrash returns the longest time from the death of a job to the next one, while polls are at their slowest.
func (g *team) worstCrash() time.Duration {
	master := g.startTwo("--crash-pause=1s") // or else the first crash ends its candidate
	var gaps []time.Duration
	for i := range testenv.Pick(1, 5) {
		g.awaitKeys(2)
		g.Pass(2*time.Second + time.Duration(i)*100*time.Millisecond)
		began := time.Now()
		testenv.Check(g, syscall.Kill(master.pid, syscall.SIGKILL))
		master = g.masterAfter(master)
		gaps = append(gaps, time.Since(began))
	}
	return slices.Max(gaps)
}

// timeLocks returns the time from one turn to the next, while some clients take one lock as fast as they can.
func (g *team) timeLocks(clients int, connect func() (lock func() error)) time.Duration {
	locks := make([]func() error, clients)
	for i := range locks {
		locks[i] = connect()
		testenv.Check(g, locks[i]())
	}
	var turns atomic.Int64
	var all sync.WaitGroup
	began := time.Now()
	for _, lock := range locks {
		all.Go(func() {
			for ; time.Since(began) < testenv.Pick(time.Second, 3*time.Second); turns.Add(1) {
				if err := lock(); err != nil {
					g.Error(err)
					return
				}
			}
		})
	}
	all.Wait()
	return time.Since(began) / time.Duration(max(1, turns.Load()))
}

func (g *team) storeLock() func() error {
	s, err := elect.Start(elect.Config{Program: testenv.Veche(g.TB), Args: []string{"--store", g.url}, Stderr: io.Discard})
	testenv.Check(g, err)
	g.Cleanup(func() { testenv.Check(g, s.Close(context.Background())) })
	return func() error {
		return s.Lead(g.TB.Context(), "lock", func(context.Context, elect.Term) error { return nil })
	}
}

// advisoryLock uses the kind that belongs to a transaction, since only that works through the pooler.
func (g *team) advisoryLock() func() error {
	ctx := context.Background()
	conn, err := pgconn.Connect(ctx, g.url)
	testenv.Check(g, err)
	g.Cleanup(func() { _ = conn.Close(ctx) })
	return func() error {
		if err := conn.Exec(ctx, "begin; select pg_advisory_xact_lock(1)").Close(); err != nil {
			return err
		}
		return conn.Exec(ctx, "commit").Close()
	}
}
