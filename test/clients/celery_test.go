//go:build clients

package clients

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/child"
	"veche/internal/dev/testenv"
)

// startCelery runs a shell's command in a directory with proj.py, with veche and Debian's Celery on the path.
func (s service) startCelery(t *testing.T, dir, command string) *child.Process {
	cmd := exec.Command("sh", "-c", "exec "+command)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "PATH="+filepath.Dir(s.program)+":/usr/bin:/bin", "TMPDIR="+dir,
		"CELERY_BROKER_URL=memory://", "PYTHONDONTWRITEBYTECODE=1")
	return child.Start(t, cmd)
}

// Goal: with the manual's line and class, beat sends a task whose interval no master outlasts, and repeats none.
// Method: each master is stopped after two thirds of the interval, or once it has sent the task.
func TestCelery_BeatSendsALongInterval(t *testing.T) {
	t.Parallel()
	const page, interval = "../../docs/elect/recipes.md#celery-beat", 6 * time.Second
	s, dir := startService(t), t.TempDir()
	proj := replaceOnce(t, testenv.CodeBlocks(t, page, "python", 1)[0], "days=10", "seconds=6")
	must(t, os.WriteFile(filepath.Join(dir, "proj.py"), []byte(proj), 0o600))
	line := strings.NewReplacer("VECHE_STORE=postgres://app@db/app ", "",
		" -- ", " --ttl=10m --endpoints "+s.endpoint+" -- ",
		" --schedule", " -l info --schedule").Replace(testenv.CodeBlocks(t, page, "sh", 1)[0])
	sent := map[time.Time]bool{}
	for masters := 0; len(sent) < 2; masters++ {
		if masters == 20 {
			t.Fatalf("%d masters have sent the task %d times", masters, len(sent))
		}
		beat := s.startCelery(t, dir, "env TZ=UTC "+line)
		beat.Log.Await("beat: Starting")
		testenv.Await(interval*2/3, 10*time.Millisecond, func() bool {
			return strings.Contains(beat.Log.String(), "due task")
		})
		beat.Signal(syscall.SIGTERM)
		beat.Exit()
		for logged := range strings.Lines(beat.Log.String()) {
			if date, _, _ := strings.Cut(logged, ": INFO"); strings.Contains(logged, "Sending due task report") {
				at, err := time.Parse("["+time.DateTime, date)
				if must(t, err); sent[at.Truncate(interval)] {
					t.Fatalf("the task of %v is sent again", at.Truncate(interval))
				}
				sent[at.Truncate(interval)] = true
			}
		}
	}
}

// Goal: a worker that is stopped finishes the task that a process of its pool runs, and then gives up its term.
// Method: the task ends only after the worker has begun its shutdown.
func TestCelery_AStopSparesTheRunningTask(t *testing.T) {
	t.Parallel()
	s, dir := startService(t), t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "proj.py"), []byte(`import os, time, celery
app = celery.Celery("proj")
@app.task
def report():
	os.write(2, b"begun\n")
	while not os.path.exists("end"):
		time.sleep(0.01)
	open("finished", "w").close()
celery.signals.worker_ready.connect(lambda **_: report.delay(), weak=False)
celery.signals.worker_shutting_down.connect(lambda **_: open("end", "w").close(), weak=False)
`), 0o600))
	worker := s.startCelery(t, dir, "veche elect job --ttl=10m --endpoints "+s.endpoint+" -- celery -A proj worker -c 1")
	worker.Log.Await("begun")
	worker.Signal(syscall.SIGTERM)
	worker.MustExit(0)
	_, err := os.Stat(filepath.Join(dir, "finished"))
	must(t, err)
}
