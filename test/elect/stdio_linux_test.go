package elect

import (
	"fmt"
	"io"
	"strings"
	"syscall"
	"testing"
	"time"

	"veche/cluster"
)

// application starts a steward below a shell, which is the application, and says hello.
func (s *stage) application(args ...string) *proc {
	p := s.start("sh", append([]string{"-c", `exec 3<&0; "$@" <&3 & wait`, "sh", s.veche, "elect", "--stdio", "--endpoints", s.endpoints, "--ttl=10m"}, args...)...)
	p.say(fmt.Sprint("hello 1 ", p.Process.Pid))
	p.out.await("hello 1 ")
	return p
}

func TestStdio_EveryLine(t *testing.T) {
	s := newStage(t, cluster.Options{})
	a := s.application("--name=a")
	big := strings.Repeat("%00", 1<<20)
	for _, step := range [][]string{
		{"observe job", "members job"},
		{"follow %D0%BA%20", "value %D0%BA%20"},
		{"unobserve job\ncampaign job", "elected job 2"},
		{"ask 1", "valid 1 270000"},
		{"put 1 job 3 x y", "deposed 1"},
		{"unfollow %D0%BA%20\nput 2 job 2 к%20 %", "ok 2"},
		{"follow к%20", "value %D0%BA%20 %"},
		{"put 3 job 2 big " + big, "ok 3"},
		{"follow big", "value big " + big},
		{"join group a%0Ab", "joined group 5"},
		{"observe group", "members group 5 a%0Ab"},
		{"observe group", "members group 5 a%0Ab"},
		{"withdraw group", "members group"},
		{"done job 2", "elected job 8"},
		{"done job 2\nask 2", "valid 2 270000"},
		{"withdraw job", "stop job 8 withdrawn"},
		{"observe job", "members job 8 a"},
		{"done job 8", "members job"},
	} {
		a.say(step[0])
		a.out.expect(step[1])
	}
}

func TestStdio_RefusesBadLinesAndContinues(t *testing.T) {
	s := newStage(t, cluster.Options{})
	a := s.application()
	a.say("campaign job")
	a.out.expect("elected job 2")
	for _, c := range [][3]string{
		{"dance", "unknown", " dance"},
		{"hello 1 0", "first", " hello 1"},
		{"campaign job", "already", " campaign job"},
		{"campaign my job now", "space", " campaign my"},
		{"campaign %", "empty", " campaign %"},
		{"campaign 100%", "hexadecimal", " campaign"},
		{"done job -2", "number", " done job"},
		{"follow %", "key", " follow %"},
		{"put 1 job 2 k " + strings.Repeat("v", 4<<20), "large", " put 1"},
		{"put 2 job 2 k " + strings.Repeat("v", 16<<20), "16777216", " put 2"},
	} {
		a.say(c[0])
		if got := a.out.await(); !strings.HasPrefix(got, "error ") || !strings.Contains(got, c[1]) || !strings.HasSuffix(got, c[2]) {
			t.Errorf("%.30q is answered by %q", c[0], got)
		}
	}
	a.say("ask 1")
	a.out.expect("valid 1 270000")
}

func TestStdio_OnlyDeathReleasesAfterTheInputIsClosed(t *testing.T) {
	s := newStage(t, cluster.Options{})
	a := s.application("--name=a")
	a.say("campaign job")
	a.out.expect("elected job 2")
	a.say("ask 1")
	a.out.await("valid 1")
	b := s.application("--name=b")
	b.say("campaign job")
	b.log.await("msg=waiting")

	a.in.Close()
	a.out.expect("stop job 2 closed")
	if queue := s.elections("job")[0].Queue; len(queue) != 2 || queue[0].Value != "a" {
		t.Fatalf("the queue is %+v", queue)
	}
	a.signal(syscall.SIGKILL)
	b.out.expect("elected job 3")
	a.log.await("term ended", "the application died")
}

func TestStdio_KillsAnOverdueApplication(t *testing.T) {
	s := newStage(t, cluster.Options{})
	a := s.application(short, "--kill-overdue")
	a.say("campaign job")
	a.out.await("elected job")
	a.say("ask 1")
	a.exits(-1)
	a.log.await("the application was killed")
	a.log.await("term ended")
	s.elect("job", "--", "true").exits(0)
}

func TestElections_WatchShowsEachMaster(t *testing.T) {
	s := newStage(t, cluster.Options{})
	one := s.start(s.veche, "elections", "job", "--watch", "-o", "json", "--endpoints", s.endpoints)
	all := s.start(s.veche, "elections", "--watch", "--endpoints", s.endpoints)
	one.out.expect(`[{"name":"job","queue":[]}]`)
	a := s.elect("job", "--name=a", "--", "sh", "-c", "read line")
	one.out.await(`"queue":[{"value":"a","token":2,`)
	s.elect("job", "--name=b", "--", "sh", "-c", "read line")
	all.out.await("job       a           2  b")
	a.say("")
	one.out.await(`"queue":[{"value":"b","token":3,`)
	one.signal(syscall.SIGINT)
	one.exits(0)
}

func TestStdio_ReleasesTermsOnAFullService(t *testing.T) {
	s := newStage(t, cluster.Options{Serve: []string{"--quota-backend-bytes=4MiB"}})
	a := s.application("--name=a")
	a.say("campaign job")
	a.out.expect("elected job 2")
	b := s.application("--name=b")
	b.say("campaign job")
	b.log.await("msg=waiting")
	for size, n := 1<<20, 0; size > 0; n++ {
		a.say(fmt.Sprint("put 1 job 2 k", n, " ", strings.Repeat("v", size)))
		if strings.HasPrefix(a.out.await(), "error") {
			size /= 2
		}
	}
	for n := range 100 {
		a.say(fmt.Sprint("campaign other", n))
	}
	a.log.await("trying again", "space exceeded")
	a.say("done job 2")
	b.out.expect("elected job 3")
}

func TestStdio_LogCountsTheTimeThatTheApplicationWasFrozen(t *testing.T) {
	s := newStage(t, cluster.Options{})
	holder := s.elect("job", "--", "sh", "-c", "echo runs; read line")
	holder.out.expect("runs")
	a, asks := s.application("--name=a", short), time.NewTicker(50*time.Millisecond)
	go func() {
		for range asks.C {
			if _, err := io.WriteString(a.in, "ask 1\n"); err != nil {
				return
			}
		}
	}()
	a.say("campaign job")
	a.log.await("msg=waiting")
	s.elect("job", "--name=b", "--", "true").log.await("msg=waiting")
	holder.say("")
	a.out.await("elected job")
	a.out.await("valid")
	asks.Stop()
	a.log.await("term ended", "read no request from the application")
	_, gap, _ := strings.Cut(a.log.await("handed over"), "without_master=")
	if must(time.ParseDuration(gap)) < time.Second {
		t.Errorf("the log says that there was no master for %s, after 2 s of silence", gap)
	}
}

// Goal: a steward whose output is not read neither blocks nor grows without bound, and says why it ends.
func TestStdio_EndsIfItsOutputIsNotRead(t *testing.T) {
	s := newStage(t, cluster.Options{})
	a := s.start("sh", "-c", `mkfifo unread; exec "$@" 1<>unread`, "sh", s.veche, "elect", "--stdio", "--endpoints", s.endpoints)
	line := strings.Repeat("\xff", 128<<10) + "\n" // its refusal is three times as long
	for range 200 {
		_, _ = io.WriteString(a.in, line) // the steward may have ended
	}
	a.exits(2)
	a.log.await("does not read")
}
