//go:build system

package elect

import (
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/child"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// application starts a steward below a shell, which is the application, and says hello.
func (s *shell) application(args ...string) *child.Process {
	p := s.start("sh", append([]string{"-c", `exec 3<&0; "$@" <&3 & wait`, "sh", s.veche, "elect", "--stdio", "--endpoints", s.endpoints, "--ttl=10m"}, args...)...)
	p.Say(fmt.Sprint("hello 1 ", p.Process.Pid))
	p.Out.Await("hello 1 ")
	return p
}

func TestStdio_OnlyDeathReleasesAfterTheInputIsClosed(t *testing.T) {
	s := newShell(t, 1, testbed.Options{})
	a := s.application("--name=a")
	a.Say("campaign job")
	a.Out.Expect("elected job 2")
	a.Say("ask 1")
	a.Out.Await("valid 1")
	b := s.application("--name=b")
	b.Say("campaign job")
	b.Log.Await("msg=waiting")

	a.In.Close()
	a.Out.Expect("stop job 2 closed")
	queue := s.elections("job")[0].Queue
	if len(queue) != 2 || queue[0].Value != "a" {
		t.Fatalf("the queue is %+v", queue)
	}
	a.Signal(syscall.SIGKILL)
	b.Out.Expect(fmt.Sprint("elected job ", queue[1].Token))
	a.Log.Await("term ended", "the application died")
}

func TestStdio_KillsAnOverdueApplication(t *testing.T) {
	s := newShell(t, 1, testbed.Options{})
	a := s.application(short, "--kill-overdue")
	a.Say("campaign job")
	a.Out.Await("elected job")
	a.Say("ask 1")
	a.MustExit(-1)
	a.Log.Await("the application was killed", "election=job token=2", "kill_overdue=False")
	a.Log.Await("term ended")
	s.elect("job", "--", "true").MustExit(0)
	history := s.start(s.veche, "elections", "job", "--history", "--endpoints", s.endpoints)
	history.Out.Await("it was killed, since its job ran on after it or its steward was paused")
}

// Goal: the kill by an application's own timer is explained, although that is earlier than the steward's. Method: the
// test is the timer of an application that freezes before it has read the first promise after a renewal.
func TestStdio_ExplainsAnEarlyTimer(t *testing.T) {
	const ttl = 4 * time.Second
	t.Setenv("VECHE_ENDS_ITSELF", "timer")
	s := loneShell(t, 1, testbed.Options{})
	a := s.application(fmt.Sprint("--ttl=", ttl), "--kill-overdue")
	a.Say("campaign job")
	a.Out.Await("elected job 2")
	var timer time.Time
	renewed := testenv.Await(time.Minute, ttl/20, func() bool {
		asked := time.Now()
		a.Say("ask 1")
		valid := must(time.ParseDuration(strings.Fields(a.Out.Await("valid 1"))[2] + "ms"))
		next := asked.Add(valid * 8 / 7)
		if !timer.IsZero() && next.Sub(timer) > ttl/16 {
			return true
		}
		timer = next
		return false
	})
	if !renewed {
		t.Fatal("no promise has followed a renewal")
	}
	<-time.After(time.Until(timer))
	_ = a.Process.Kill() // on a busy machine, the steward has been quicker
	a.Log.Await("the application was killed", "election=job token=2", "was paused")
}

// Goal: an application whose timer ends it gets time to release many lost terms, but not for ever. Method: it
// releases none. Its promise runs out before the respite does.
func TestStdio_GivesTimeToReleaseManyTerms(t *testing.T) {
	const terms, ttl, grace = 500, 4 * time.Second, time.Second
	t.Setenv("VECHE_ENDS_ITSELF", "timer")
	s := loneShell(t, 1, testbed.Options{})
	a := s.application(fmt.Sprint("--ttl=", ttl), fmt.Sprint("--grace=", grace), "--kill-overdue")
	a.Say("campaign job")
	a.Out.Await("elected job 2")
	a.Say("ask 1")
	a.Out.Await("valid 1")
	<-time.After(ttl / 4)
	lost := time.Now()
	a.Say(strings.Repeat("stopping job 2\n", terms))
	a.MustExit(-1)
	if waited := time.Since(lost); waited < grace+ttl/2 {
		t.Errorf("the application was killed after %v", waited)
	}
}

// Goal: a steward that wakes from a pause first reads what the application has written. If that has released its term,
// it is not killed, and what it has started outlives it.
func TestStdio_SparesWhatWasReleasedInAPause(t *testing.T) {
	t.Parallel()
	for _, exits := range []bool{false, true} {
		t.Run(fmt.Sprint("exits=", exits), func(t *testing.T) {
			s := newShell(t, 1, testbed.Options{})
			const script = `exec 3<&0; "$@" <&3 & echo $!; trap 'sleep 600 >&- 2>&- & echo daemon $!' USR1; wait; wait`
			a := s.start("sh", "-c", script, "sh",
				s.veche, "elect", "--stdio", "--endpoints", s.endpoints, short, "--kill-overdue")
			steward := must(strconv.Atoi(a.Out.Await()))
			a.Say(fmt.Sprint("hello 1 ", a.Process.Pid, "\ncampaign job"))
			a.Out.Await("elected job 2")
			a.Signal(syscall.SIGUSR1)
			daemon := must(strconv.Atoi(strings.Fields(a.Out.Await("daemon"))[1]))
			defer signalAll(syscall.SIGKILL, daemon)
			a.Say("ask 1")
			a.Out.Await("valid 1")

			signalAll(syscall.SIGSTOP, steward)
			s.elect("job", "--", "true").MustExit(0) // so the promise has run out
			if a.Say("withdraw job\ndone job 2"); exits {
				a.Signal(syscall.SIGKILL)
				s.Until("the application has died", func() bool { return !alive(a.Process.Pid) })
			}
			signalAll(syscall.SIGCONT, steward)
			a.Log.Await("term ended")
			if alive(a.Process.Pid) == exits || !alive(daemon) || strings.Contains(a.Log.String(), "killed, since") {
				t.Error("the steward has killed")
			}
		})
	}
}

func alive(pid int) bool {
	line, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid)) // it is empty or missing after the end
	return len(line) > 0
}

func TestElections_WatchEndsAtAnInterrupt(t *testing.T) {
	s := newShell(t, 1, testbed.Options{})
	p := s.start(s.veche, "elections", "job", "--watch", "-o", "json", "--endpoints", s.endpoints)
	p.Out.Expect(`[{"name":"job","queue":[]}]`)
	p.Signal(syscall.SIGINT)
	p.MustExit(0)
}

// Goal: a steward whose output is not read neither blocks nor grows without bound, and says why it ends.
func TestStdio_EndsIfItsOutputIsNotRead(t *testing.T) {
	s := newShell(t, 1, testbed.Options{})
	a := s.start("sh", "-c", `mkfifo unread; exec "$@" 1<>unread`, "sh", s.veche, "elect", "--stdio", "--endpoints", s.endpoints)
	line := strings.Repeat("\xff", 128<<10) + "\n" // its refusal is three times as long
	for range 200 {
		_, _ = io.WriteString(a.In, line) // the steward may have ended
	}
	a.MustExit(2)
	a.Log.Await("does not read")
}
