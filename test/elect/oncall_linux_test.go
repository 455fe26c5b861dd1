//go:build system

package elect

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/child"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

const mastersPage = "../../docs/operate/troubleshooting.md#leader-election"

// asDocumented runs a command line of the manual, with further flags.
func (s *shell) asDocumented(line, flags string) *child.Process {
	return s.start("sh", "-c", strings.Replace(line, "veche elect job", `exec "$0" elect job --endpoints="$1" `+flags, 1),
		s.veche, s.endpoints)
}

// Goal: with the manual's check, a standby stays in the queue, and replaces a master whose job hangs.
// Method: each has a file of its own, which its job touches once. The test makes that of the master old.
func TestCheck_ReplacesAHungJobAsDocumented(t *testing.T) {
	s := newShell(t, 1, testbed.Options{})
	line := testenv.CodeBlocks(t, mastersPage, "sh", 1)[0]
	start := func(name string) *child.Process {
		edits := strings.NewReplacer("/tmp/job.alive", name+".alive", "--check-start 1m", "--check-start 1s",
			"./scheduler", "sh -c 'touch "+name+".alive; echo runs; read line'")
		return s.asDocumented(edits.Replace(line), short+" --check-timeout=1m --name="+name)
	}
	testenv.Check(t, os.WriteFile(filepath.Join(s.dir, "a.alive"), nil, 0o600)) // a busy machine may take a second
	a := start("a")
	a.Out.Expect("runs")
	b := start("b")
	b.Log.Await("msg=waiting")
	old := time.Now().Add(-61 * time.Second)
	testenv.Check(t, os.Chtimes(filepath.Join(s.dir, "a.alive"), old, old))
	b.Log.Await("took over", "from=a", "reason=unfit")
	b.Out.Expect("runs")
	a.Log.Await("the health check succeeds again")
}

// Goal: the manual's stand-in pauses a job, which resumes when that is stopped.
func TestPriority_PausesAJobAsDocumented(t *testing.T) {
	s := newShell(t, 1, testbed.Options{})
	line := regexp.MustCompile("veche elect job --priority [^`]+").FindString(testenv.PageText(t, mastersPage))
	job := s.elect("job", "--priority=1", "--", "sh", "-c", "echo runs; exec sleep 600")
	job.Out.Expect("runs")
	standIn := s.asDocumented(line, "--name=pause --ttl=10m")
	job.Log.Await("msg=waiting", "master=pause")
	standIn.Signal(syscall.SIGTERM)
	job.Out.Expect("runs")
}
