//go:build system

package elect

import (
	"fmt"
	"io"
	"strings"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/child"
	"veche/internal/dev/testbed"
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
	if queue := s.elections("job")[0].Queue; len(queue) != 2 || queue[0].Value != "a" {
		t.Fatalf("the queue is %+v", queue)
	}
	a.Signal(syscall.SIGKILL)
	b.Out.Expect("elected job 3")
	a.Log.Await("term ended", "the application died")
}

func TestStdio_KillsAnOverdueApplication(t *testing.T) {
	s := newShell(t, 1, testbed.Options{})
	a := s.application(short, "--kill-overdue")
	a.Say("campaign job")
	a.Out.Await("elected job")
	a.Say("ask 1")
	a.MustExit(-1)
	a.Log.Await("the application was killed")
	a.Log.Await("term ended")
	s.elect("job", "--", "true").MustExit(0)
}

func TestElections_WatchShowsEachMaster(t *testing.T) {
	s := newShell(t, 1, testbed.Options{})
	one := s.start(s.veche, "elections", "job", "--watch", "-o", "json", "--endpoints", s.endpoints)
	all := s.start(s.veche, "elections", "--watch", "--endpoints", s.endpoints)
	one.Out.Expect(`[{"name":"job","queue":[]}]`)
	a := s.elect("job", "--name=a", "--", "sh", "-c", "read line")
	one.Out.Await(`"queue":[{"value":"a","token":2,`)
	s.elect("job", "--name=b", "--", "sh", "-c", "read line")
	all.Out.Await("job       a           2  b")
	a.Say("")
	one.Out.Await(`"queue":[{"value":"b","token":3,`)
	one.Signal(syscall.SIGINT)
	one.MustExit(0)
}

func TestStdio_LogCountsTheTimeThatTheApplicationWasFrozen(t *testing.T) {
	s := newShell(t, 1, testbed.Options{})
	holder := s.elect("job", "--", "sh", "-c", "echo runs; read line")
	holder.Out.Expect("runs")
	a, asks := s.application("--name=a", short), time.NewTicker(50*time.Millisecond)
	go func() {
		for range asks.C {
			if _, err := io.WriteString(a.In, "ask 1\n"); err != nil {
				return
			}
		}
	}()
	a.Say("campaign job")
	a.Log.Await("msg=waiting")
	s.elect("job", "--name=b", "--", "true").Log.Await("msg=waiting")
	holder.Say("")
	a.Out.Await("elected job")
	a.Out.Await("valid")
	asks.Stop()
	a.Log.Await("term ended", "read no request from the application")
	_, gap, _ := strings.Cut(a.Log.Await("handed over"), "without_master=")
	if must(time.ParseDuration(gap)) < time.Second {
		t.Errorf("the log says that there was no master for %s, after 2 s of silence", gap)
	}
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
