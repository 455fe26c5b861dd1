//go:build clients

package clients

import (
	"os"
	"os/exec"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/beam"
	"veche/internal/dev/child"
	"veche/internal/dev/pgserver"
	"veche/internal/dev/testenv"
)

// A race compares the ways to a lock on one database.
type race struct {
	*testing.T
	ebin string
}

// Goal: measure a deploy and a free lock on the store, for the command and each package, beside a lease row and an
// advisory lock. The figures count only with VECHE_BENCH=1.
func TestStore_SpeedOfEachWay(t *testing.T) {
	r := race{t, t.TempDir()}
	must(t, beam.Compile(r.ebin, erlangApp, "testdata/contender.erl"))
	db := pgserver.For(t, "fsync=on")
	_, err := db.SQL("set role app; create table lease as select 0::bigint as token, now() - interval '1s' as until")
	must(t, err)
	pooler, err := db.Pooler(pgserver.Config{})
	must(t, err)
	pgserver.Keep(t, pooler)
	link, limit := pgserver.LinkTo(t, db.Addr()), 40*time.Millisecond
	for _, kind := range []string{"advisory lock", "lease row", "command", "Go", "Python", "Erlang"} {
		direct, pooled := r.deploy(kind, db.URL()), r.deploy(kind, pooler.URL())
		free, freePooled := r.freeLock(kind, db.URL()), r.freeLock(kind, pooler.URL())
		r.freeLock(kind, link.URL())
		requests := float64(link.Queries.Swap(0)) / float64(turnsOf(kind))
		t.Logf("%s: a deploy %v, pooled %v; a free lock %v, pooled %v, with %.2f requests",
			kind, direct, pooled, free, freePooled, requests)
		switch {
		case kind == "advisory lock":
			limit = max(limit, 5*direct)
		case kind == "lease row":
		case direct > limit || pooled > 100*time.Millisecond:
			testenv.TooSlow(t, "want a deploy within %v, and within 100 ms through the pooler", limit)
		case kind != "command" && testenv.Bench() && requests > 2.3:
			testenv.TooSlow(t, "want at most 2.3 requests")
		}
	}
}

// start starts a contender; see runContender.
func (r race) start(kind, url string, turns int) *child.Process {
	program, count := testenv.Veche(r), strconv.Itoa(turns)
	cmd := exec.Command(testenv.Self(r), "contender", kind, url, count)
	switch {
	case kind == "Python":
		cmd = exec.Command("python3", "-B", "testdata/contender.py", url, count)
	case kind == "Erlang":
		cmd = exec.Command("erl", "-noinput", "+sbwt", "none", "-pa", r.ebin, "-run", "contender", "main", url, count)
	case kind == "command" && turns == 0:
		cmd = exec.Command(program, "elect", "job", "--store", url, "--", "sh", "-c", "date +%s%N; exec sleep 3600")
	case kind == "command":
		loop := `for _ in $(seq "$2"); do VECHE_STORE="$1" "$0" elect job --once -- date +%s%N || exit; done`
		cmd = exec.Command("sh", "-c", loop, program, url, count)
	}
	cmd.Env = append(os.Environ(), "VECHE_PROGRAM="+program, "PYTHONPATH="+pythonPackage+"/src")
	return child.Start(r, cmd)
}

// nextTurn returns when the next turn of a contender begins.
func (r race) nextTurn(p *child.Process) time.Time {
	r.Helper()
	nanos, err := strconv.ParseInt(p.Out.Await(), 10, 64)
	must(r, err)
	return time.Unix(0, nanos)
}

// deploy returns the median time from the SIGTERM of a master to the turn of a replica that has waited for seconds.
func (r race) deploy(kind, url string) time.Duration {
	var gaps []time.Duration
	old := r.start(kind, url, 0)
	r.nextTurn(old)
	for n := range testenv.Pick(1, 7) {
		next := r.start(kind, url, 0)
		<-time.After(testenv.Pick(time.Second, 4*time.Second+time.Duration(n)*271*time.Millisecond))
		stopped := time.Now()
		old.Signal(syscall.SIGTERM)
		gap := r.nextTurn(next).Sub(stopped)
		if old.Exit(); gap < 0 {
			r.Fatalf("%s: the next turn has begun before the signal", kind)
		}
		gaps, old = append(gaps, gap), next
	}
	old.Signal(syscall.SIGTERM)
	old.Exit()
	return medianOf(gaps)
}

// turnsOf returns how often a contender takes a free lock. The command is started anew for each turn.
func turnsOf(kind string) int {
	if kind == "command" {
		return testenv.Pick(3, 50)
	}
	return testenv.Pick(3, 500)
}

// freeLock returns the median time from one turn to the next.
func (r race) freeLock(kind, url string) time.Duration {
	turns := turnsOf(kind)
	p := r.start(kind, url, turns)
	var times []time.Duration
	for last := r.nextTurn(p); len(times) < turns-1; last = last.Add(times[len(times)-1]) {
		times = append(times, r.nextTurn(p).Sub(last))
	}
	p.MustExit(0)
	return medianOf(times)
}

func medianOf(all []time.Duration) time.Duration {
	return slices.Sorted(slices.Values(all))[len(all)/2].Round(10 * time.Microsecond)
}
