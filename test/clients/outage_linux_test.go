//go:build clients

package clients

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"testing"
	"time"

	"veche/internal/dev/child"
	"veche/internal/dev/pgserver"
	"veche/internal/dev/testenv"
)

// startOutage starts runOutage, or its twin in Python.
func startOutage(t *testing.T, language, kind string, jobs int, place string) *child.Process {
	cmd := exec.Command(testenv.Self(t), "outage", kind, strconv.Itoa(jobs), place)
	if language == "Python" {
		cmd = exec.Command(python, "testdata/outage.py", kind, strconv.Itoa(jobs), place)
	}
	cmd.Env = slices.Concat(os.Environ(), pythonEnv, []string{"VECHE_PROGRAM=" + testenv.Veche(t)})
	return child.Start(t, cmd)
}

// Goal: a job that begins only the steps which fit into the rest of its term is not killed, although each is much
// longer than the grace. Method: the database stops until the jobs have ended.
func TestOutage_SparesAJobWhoseStepsFit(t *testing.T) {
	t.Parallel()
	var all overlapping
	defer all.Wait()
	for _, language := range []string{"Go", "Python"} {
		all.run(t, language, func(t *testing.T, started func()) {
			db := pgserver.For(t)
			application := startOutage(t, language, "steps", 1, db.URL())
			application.Out.Expect("all have begun")
			started()
			must(t, db.Stop())
			application.Out.Expect("the step does not fit")
			application.Out.Await("all have ended")
			must(t, db.Start())
			application.Out.Expect("all have begun")
		})
	}
}

// Goal: measure whether an application with thousands of jobs outlasts an outage, at the default TTL. A kill counts
// only with VECHE_BENCH=1, since it depends on the speed. Only then is the database tried, which takes longer.
func TestOutage_SparesManyJobs(t *testing.T) {
	outlasts := func(t *testing.T, application *child.Process, begin, end func()) {
		for i, then := range []func(){begin, end, func() {}} {
			if _, ok := application.Out.Next(time.After(2 * hang)); !ok {
				testenv.TooSlow(t, "the application has printed only %d of its 3 lines", i)
				return
			}
			then()
		}
	}
	for _, c := range []struct {
		language, kind string
		servers, store int
	}{{"Python", "tasks", 500, 2000}, {"Python", "threads", 500, 2000}, {"Go", "goroutines", 2000, 10_000}} {
		t.Run(fmt.Sprint(c.servers, " ", c.kind, " with a server"), func(t *testing.T) {
			s := startService(t)
			outlasts(t, startOutage(t, c.language, c.kind, c.servers, s.endpoint), s.server.Pause, s.server.Resume)
		})
		if !testenv.Bench() {
			continue
		}
		t.Run(fmt.Sprint(c.store, " ", c.kind, " with the store"), func(t *testing.T) {
			db := pgserver.For(t)
			application := startOutage(t, c.language, c.kind, c.store, db.URL())
			outlasts(t, application, func() { must(t, db.Stop()) }, func() { must(t, db.Start()) })
		})
	}
}
