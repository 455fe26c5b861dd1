package elect

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"veche/cluster"
	"veche/internal/dev/loopback"
	"veche/internal/dev/testenv"
)

// Goal: a master gives way through stop and done, and observers see no knock.
func TestStdio_GivesWayToAHigherPriority(t *testing.T) {
	s := newStage(t, cluster.Options{})
	a, b, c := s.application("--name=a", "--priority=1"), s.application("--name=b"), s.application()
	a.say("campaign job")
	a.out.expect("elected job 2")
	c.say("observe job")
	c.out.expect("members job 2 a")
	b.say("compete job 2 2")
	b.out.await("error SPREAD", " compete job")
	b.say("compete job 2 0 bee")
	c.out.expect("members job 2 a 3 bee")
	a.out.expect("stop job 2 yielded") // it was promised nothing, so it could be released at once
	a.say("put 1 job 2 last words")
	a.out.expect("ok 1")
	a.say("done job 2")
	b.out.expect("elected job 3")
	if got := c.out.await(); !strings.HasPrefix(got, "members job 3 bee") {
		t.Errorf("the observer got %q", got)
	}
}

// Goal: a command that gives way has longer than its lease to end, and is killed after that time, or when its lease is lost.
func TestYield_GivesACommandTime(t *testing.T) {
	s := newStage(t, cluster.Options{})
	old := s.elect("job", short, "--priority=1", "--yield-grace=10m", "--", "sh", "-c", `trap 'echo ending; sleep 5; echo ended; exit' TERM; echo runs; read line`)
	old.out.expect("runs")
	stubborn := func(flags ...string) *proc {
		return s.elect(append(flags, "job", "--", "sh", "-c", `trap 'echo deaf' TERM; echo runs; while :; do read line; done`)...)
	}
	second := stubborn("--priority=2", "--yield-grace=100ms")
	old.out.expect("ending")
	old.out.expect("ended")
	second.out.expect("runs")

	address, proxy := s.proxy()
	third := stubborn("--priority=3", "--yield-grace=10m", short, "--endpoints", address)
	second.log.await("was killed")
	third.out.expect("runs")
	fourth := stubborn("--priority=4")
	third.out.expect("deaf")
	proxy.Cut(loopback.Link{From: "client", To: "server"})
	third.log.await("was killed")
	fourth.out.expect("runs")
}

// Goal: commands, which each know one election, spread over machines, also after one has returned.
func TestSpread_Commands(t *testing.T) {
	const elections = 6
	s := newStage(t, cluster.Options{})
	machine := func(name string) (all []*proc) {
		for i := range elections {
			all = append(all, s.elect(fmt.Sprint("job", i), short, "--spread", "--name", name, "--", "sleep", "600"))
		}
		return all
	}
	expect := func(want ...int) {
		t.Helper()
		var terms map[string]int
		if !testenv.Await(2*hang, 200*time.Millisecond, func() bool {
			terms = map[string]int{}
			for _, e := range s.elections() {
				if strings.HasPrefix(e.Name, "job") && len(e.Queue) == len(want) {
					terms[e.Queue[0].Value]++
				}
			}
			return slices.Equal(slices.Collect(maps.Values(terms)), want)
		}) {
			t.Fatalf("the terms are %v", terms)
		}
	}
	first := machine("a")
	expect(6)
	machine("b")
	machine("c")
	expect(2, 2, 2)
	for _, p := range first {
		p.signal(syscall.SIGTERM)
	}
	expect(3, 3)
	machine("a")
	expect(2, 2, 2)
}

// Goal: voters whose command fails at its start keep their majority, and run it once it works.
func TestCrashPause_KeepsTheVoters(t *testing.T) {
	s, addrs := emptyStage(t, 3)
	var all []*proc
	for _, name := range []string{"a", "b", "c"} {
		all = append(all, s.start(s.veche, "elect", "job", "--ttl=10m", "--crash-pause=300ms", "--name", name,
			fmt.Sprintf("--peers=a=%s,b=%s,c=%s", addrs[0], addrs[1], addrs[2]), "--", "sh", "-c", "test -e mended && echo runs"))
	}
	for range 2 {
		for _, p := range all {
			p.log.await("the command has failed", "code=1")
		}
	}
	testenv.Check(t, os.WriteFile(filepath.Join(s.dir, "mended"), nil, 0o600))
	select {
	case <-all[0].ended:
		all[0].exits(0)
	case <-all[1].ended:
		all[1].exits(0)
	case <-all[2].ended:
		all[2].exits(0)
	case <-time.After(hang):
		t.Fatal("the command has not run again")
	}
	for _, p := range all { // a steward has its data directory until its log ends
		_ = p.Process.Kill()
		for range p.log.lines {
		}
	}
}

// Goal: of the machines that start a job within one period, at once or after it has ended, one runs it.
// Method: a period of a century, whose claim is then replaced by others.
func TestOncePer_RunsOncePerPeriod(t *testing.T) {
	s := newStage(t, cluster.Options{})
	start := func(period string, flags ...string) *proc {
		return s.elect(append(flags, "job", "--once-per", period, "--", "sh", "-c", "echo >>runs")...)
	}
	expect := func(runs int, all ...*proc) {
		t.Helper()
		for _, p := range all {
			p.exits(0)
		}
		if got, _ := os.ReadFile(filepath.Join(s.dir, "runs")); len(got) != runs {
			t.Fatalf("the job has run %d times, want %d", len(got), runs)
		}
	}
	claim := func(value string) { s.start(s.veche, "put", "job.claimed", value, "--endpoints", s.endpoints).exits(0) }
	const century = "876000h"
	start(century, "--check=false", "--wait=200ms").exits(124) // an unfit machine claims nothing
	expect(1, start(century), start(century, "--wait=0s"), start(century))
	late := start(century)
	expect(1, late)
	late.log.await("this period is claimed")

	hour := time.Now().UTC().Truncate(time.Hour)
	claim("at " + hour.Add(-time.Millisecond).Format("2006-01-02T15:04:05.000Z") + " by the hour before")
	expect(2, start("1h"))
	for value, cause := range map[string]string{"at 2999-01-01T00:00:00.000Z by a wrong clock": "ahead of this machine's clock", "a user's data": "another value"} {
		claim(value)
		p := start("1h")
		p.exits(69)
		p.log.await("veche: ", cause)
	}
	expect(2)
}

// Goal: the local mode serves the whole protocol without a file or a port, and only when it is asked for.
func TestLocal_NeedsNoCluster(t *testing.T) {
	s, _ := emptyStage(t, 1)
	p := s.start(s.veche, "elect", "--stdio", "--local", "--name=a", "--ttl=10m")
	for _, step := range [][]string{
		{"hello 1 0", "hello 1 30000 60000"},
		{"ready 1", "ready 1"},
		{"campaign job", "elected job 2"},
		{"put 1 job 2 k " + strings.Repeat("v", 1<<20), "ok 1"},
		{"stopping job 2", "stop job 2 stopping"},
		{"done job 2", "elected job 5"},
		{"observe job", "members job 5 a"},
	} {
		p.say(step[0])
		p.out.expect(step[1])
	}
	for _, fd := range must(filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", p.Process.Pid))) {
		if target, _ := os.Readlink(fd); strings.HasPrefix(target, "socket:") || strings.HasPrefix(target, s.dir) {
			t.Errorf("it has opened %s", target)
		}
	}
	p.say("done job 5")
	p.in.Close()
	p.exits(0)
	if files := must(os.ReadDir(s.dir)); len(files) > 0 {
		t.Errorf("it has made %v", files)
	}
	for _, flag := range []string{"--peers=a=127.0.0.1:1", "--endpoints=127.0.0.1:1", "--join=127.0.0.1:1"} {
		refused := s.start(s.veche, "elect", "--stdio", "--local", flag)
		refused.out.await("fatal --local", "combined")
		refused.exits(2)
	}
}

// Goal: a steward that is told no cluster says so. Method: it gets no line, so it writes nothing to a server that it finds.
func TestElect_WarnsWithoutSettings(t *testing.T) {
	s, _ := emptyStage(t, 1)
	s.start(s.veche, "elect", "--stdio").log.await("level=WARN", "whatever server it finds")
}
