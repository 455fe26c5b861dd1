//go:build system

package elect

import (
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/child"
	"veche/internal/dev/testbed"
)

// These tests are about the morning after a cron job has failed: who hears of it, and how it is repeated.

func (s *shell) alert(name string) *child.Process {
	return s.start(s.veche, "elections", name, "--succeeded-within=1h", "--endpoints", s.endpoints)
}

// mustAlert checks that the alert of an election fails, and what it says.
func (s *shell) mustAlert(name string, parts ...string) {
	s.Helper()
	p := s.alert(name)
	p.MustExit(1)
	p.Log.Await(append(parts, "has had no success")...)
}

// Goal: the alert counts a run only if it has done its work. A rerun under --once counts, and takes no period.
func TestAlert_CountsOnlyFinishedRuns(t *testing.T) {
	s := newShell(t, 1, testbed.Options{})
	s.cron("cut", "tail -f /dev/null &", "--stop-timeout=1s").MustExit(75)
	s.mustAlert("cut", "had to be stopped")
	s.cron("hangs", "echo runs; read -r _").Out.Expect("runs")
	s.mustAlert("hangs", "has lasted since")

	s.cron("job", "exit 3").MustExit(3)
	s.mustAlert("job", "ended with code 3")
	retry := s.cron("job", "")
	retry.MustExit(69)
	retry.Log.Await("veche: ", "use --once in place of --once-per, and --ttl 10m")
	s.elect("job", "--once", "--", "true").MustExit(0)
	s.mustHaveRun("job", 1, "failed with 3")
	p := s.alert("job")
	if p.MustExit(0); p.Out.String()+p.Log.String() != "" {
		t.Errorf("after a success, it has printed %s%s", p.Out, p.Log)
	}
}

// Goal: a claim that is deleted during its run stays deleted, however the run ends.
func TestOncePer_DeletedClaimStaysDeleted(t *testing.T) {
	s := newShell(t, 1, testbed.Options{})
	for _, code := range []int{0, 3} {
		name := "job" + strconv.Itoa(code)
		p := s.cron(name, "echo runs; read -r code; exit $code")
		p.Out.Expect("runs")
		s.run("del", name+".claimed", "--endpoints", s.endpoints)
		p.Say(strconv.Itoa(code))
		p.MustExit(code)
		s.cron(name, "exit 7").MustExit(7)
	}
}

// Goal: a start from a terminal says that it takes the period. One from cron, which mails any output, says nothing.
func TestOncePer_WarnsAtATerminal(t *testing.T) {
	s := newShell(t, 1, testbed.Options{})
	quiet := s.cron("cron", "", "--log-level=warn")
	if quiet.MustExit(0); quiet.Log.String() != "" {
		t.Errorf("without a terminal, it has printed %s", quiet.Log)
	}
	p := s.start("sh", "-c", `exec "$@" <>/dev/ptmx`, "sh", s.veche, "elect", "hand", "--endpoints", s.endpoints,
		"--once-per=1000000h", "--", "true")
	p.MustExit(0)
	p.Log.Await("WARN", "scheduled starts will skip it", "use --once in", "key=hand.claimed", "until=2")
}

// Goal: a run that is stopped with all its processes fails, although its job has ended before the front has told.
// Method: the front is frozen, as if its memory had to be read from a slow disk.
func TestOncePer_StoppedWithAllItsProcessesFails(t *testing.T) {
	s := newShell(t, 1, testbed.Options{})
	p := s.cron("job", "trap 'exit 0' TERM; echo $$; read -r _")
	job, steward := must(strconv.Atoi(p.Out.Await())), awaitChild(p.Process.Pid, "elect")
	signalAll(syscall.SIGSTOP, p.Process.Pid)
	signalAll(syscall.SIGTERM, p.Process.Pid, steward, job)
	s.Until("the run has an outcome", func() bool {
		return !strings.HasSuffix(s.run("get", "job.claimed", "--endpoints", s.endpoints).Out.Await(), "unless killed")
	})
	signalAll(syscall.SIGCONT, p.Process.Pid)
	p.MustExit(143)
	s.mustHaveRun("job", 1, "stopped by SIGTERM")
	s.mustAlert("job", "stopped by SIGTERM")
}

// Goal: a signal that comes just after the job's end fails the run, since the job may have got it first.
// Method: a busy machine may delay the signal beyond the wait for it. Only then may the run succeed.
func TestOncePer_WaitsForALateSignal(t *testing.T) {
	const signalLag = 250 * time.Millisecond
	s := newShell(t, 1, testbed.Options{})
	p := s.cron("job", "echo $$; read -r _")
	job, began := must(strconv.Atoi(p.Out.Await())), time.Now()
	p.Say("")
	s.Until("the job is reaped", func() bool { return syscall.Kill(job, 0) != nil })
	<-time.After(signalLag / 5)
	_ = p.Process.Signal(syscall.SIGTERM) // it may have ended
	if code := p.Exit(); code != 143 && (code != 0 || time.Since(began) < signalLag) {
		t.Errorf("it has exited with %d after %v", code, time.Since(began))
	}
}
