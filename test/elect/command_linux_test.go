//go:build system

package elect

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"golang.org/x/sys/unix"

	"veche/internal/daemon/cli"
	"veche/internal/dev/child"
	"veche/internal/dev/testbed"
	"veche/internal/local/loopback"
)

// job is a command that says which processes of earlier jobs still run, and its steward's process id.
// It has a child, and with $1 a daemon in a session of its own.
const job = `
ulimit -c 0
alive=
for p in $(cat pids 2>/dev/null); do grep -q . /proc/$p/cmdline 2>/dev/null && alive="$alive $p"; done
sleep 600 &
echo $$ $! >> pids
[ -z "$1" ] || (setsid sleep 600 & echo $! >> pids)
echo "alive:$alive"
echo $PPID
wait`

// Goal: however the master fails, none of its processes runs when the next command starts, and the
// log tells a release from an expiry.
func TestCommand_EndsBeforeTheNextStarts(t *testing.T) {
	t.Parallel()
	kill := func(sig syscall.Signal, pids ...int) {
		for _, pid := range pids {
			if err := syscall.Kill(pid, sig); err != nil {
				panic(err)
			}
		}
	}
	const expired = "lease expired"
	for name, c := range map[string]struct {
		fault func(front, steward, command int)
		why   string
		code  int
	}{
		"command killed":  {func(_, _, c int) { kill(syscall.SIGKILL, c) }, "killed by SIGKILL", 137},
		"SIGTERM":         {func(f, _, _ int) { kill(syscall.SIGTERM, f) }, "stopped by SIGTERM", 143},
		"SIGQUIT to both": {func(f, s, _ int) { kill(syscall.SIGQUIT, s, f) }, "stopped by SIGQUIT", 131},
		"front killed":    {func(f, _, _ int) { kill(syscall.SIGKILL, f) }, "veche elect was killed", -1},
		"steward killed":  {func(_, s, _ int) { kill(syscall.SIGKILL, s) }, expired, 75},
		"steward stopped": {func(_, s, _ int) { kill(syscall.SIGSTOP, s) }, expired, 75},
		"both killed":     {func(f, s, _ int) { kill(syscall.SIGSTOP, f); kill(syscall.SIGKILL, s, f) }, expired, -1},
		"both stopped":    {func(f, s, _ int) { kill(syscall.SIGSTOP, f, s) }, expired, 75},
	} {
		t.Run(name, func(t *testing.T) {
			s, ttl := newShell(t, 1, testbed.Options{}), "--ttl=10m"
			if c.why == expired {
				ttl = short
			}
			a := s.elect("job", "--name=a", ttl, "--log-level=debug", "--", "sh", "-c", job, "sh", "daemon")
			a.Out.Expect("alive:")
			steward := must(strconv.Atoi(a.Out.Await()))
			b := s.elect("job", "--name=b", "--", "sh", "-c", job)
			b.Log.Await("msg=waiting", "master=a")
			a.Log.Await("has a successor", "next=b") // its watch may be later than that of b
			command := must(strconv.Atoi(strings.Fields(string(must(os.ReadFile(filepath.Join(s.dir, "pids")))))[0]))

			c.fault(a.Process.Pid, steward, command)
			b.Out.Expect("alive:")
			line := b.Log.Await("took over", "from=a", "without_master=")
			if !strings.Contains(line, c.why) || strings.Contains(line, "WARN") == strings.Contains(c.why, "stopped") {
				t.Errorf("b logs %s", line)
			}
			_ = a.Process.Signal(syscall.SIGCONT) // it may have ended
			a.MustExit(c.code)
			if c.why != expired {
				a.Log.Await("handed over", "to=b", "without_master=")
			}
		})
	}
}

// Goal: a process that does not end when it is killed, as on a hung mount, holds up the next master only for a while.
// Method: the test traces a child of the command, which keeps the steward from reaping it.
func TestCommand_IsReplacedBesideAStuckProcess(t *testing.T) {
	s := newShell(t, 1, testbed.Options{})
	a := s.elect("job", "--name=a", short, "--", "sh", "-c", job)
	a.Out.Expect("alive:")
	b := s.elect("job", "--name=b", "--", "sh", "-c", job)
	b.Log.Await("msg=waiting", "master=a")
	pids := strings.Fields(string(must(os.ReadFile(filepath.Join(s.dir, "pids")))))
	command, stuck := must(strconv.Atoi(pids[0])), must(strconv.Atoi(pids[1]))
	runtime.LockOSThread() // the tracer is a thread, and ends with the test
	if err := unix.PtraceSeize(stuck); err != nil {
		t.Fatalf("the test may not trace a process: %v", err)
	}
	must(0, syscall.Kill(command, syscall.SIGKILL))
	a.Log.Await("are stuck")
	b.Out.Expect("alive:")
	must(syscall.Wait4(stuck, nil, syscall.WALL, nil))
}

func TestCommand_GetsItsArgumentsFilesAndToken(t *testing.T) {
	s := newShell(t, 1, testbed.Options{})
	const name, value = "вы боры/\n%41 $(id)", "a\x1b[2J b"
	a := s.elect(name, "--value", value, "--", "sh", "-c", `read line; [ -e /proc/$$/fd/3 ] && leak=3; echo "$VECHE_TOKEN|$1|$line|$leak|$VECHE_ELECTION"; read line; exit 7`, "sh", "--once *")
	a.Say("input")
	got := a.Out.Await() + "\n" + a.Out.Await()
	all := s.elections()
	if len(all) != 1 || all[0].Name != name || len(all[0].Queue) != 1 || all[0].Queue[0].Value != value {
		t.Fatalf("the elections are %+v", all)
	}
	if want := fmt.Sprintf("%d|--once *|input||%s", all[0].Queue[0].Token, name); got != want {
		t.Errorf("the command got %q, want %q", got, want)
	}
	s.start(s.veche, "elections", "--endpoints", s.endpoints).Out.Await("вы боры/?%41 $(id)", "a?[2J b")
	a.Say("")
	a.MustExit(7)
	a.Log.Await("term ended", "the command ended with code 7")
	s.start(s.veche, "elections", name, "--endpoints", s.endpoints).MustExit(1)
}

func TestCommand_IsALock(t *testing.T) {
	s := newShell(t, 1, testbed.Options{})
	holder := s.elect("lock", "--name=holder", "--once", "--wait=0s", "--", "sh", "-c", "mkdir held; echo runs; read line; rmdir held")
	holder.Out.Expect("runs")
	for _, wait := range []string{"--wait=0s", "--wait=100ms"} {
		s.elect("lock", "--once", wait, "--", "true").MustExit(124)
	}
	interrupted := s.elect("lock", "--once", "--", "true")
	interrupted.Log.Await("msg=waiting")
	interrupted.Signal(syscall.SIGHUP) // without a terminal it means reload
	interrupted.Signal(syscall.SIGINT)
	interrupted.MustExit(130)
	var all []*child.Process
	for range 5 {
		all = append(all, s.elect("lock", "--once", "--", "sh", "-c", "mkdir held && echo $VECHE_TOKEN >> tokens && rmdir held"))
		all[len(all)-1].Log.Await("msg=waiting", "master=holder")
	}
	holder.Say("")
	for _, p := range all {
		p.MustExit(0)
	}
	last := 0
	for token := range strings.FieldsSeq(string(must(os.ReadFile(filepath.Join(s.dir, "tokens"))))) {
		if next := must(strconv.Atoi(token)); next > last {
			last = next
		} else {
			t.Errorf("token %d follows %d", next, last)
		}
	}
}

// Goal: signals are forwarded, and a slow shutdown keeps the term, although the check fails. Method: it lasts until the lease of
// another steward, with the same TTL and killed later, has run out.
func TestCommand_KeepsItsTermWhileItShutsDown(t *testing.T) {
	s := newShell(t, 1, testbed.Options{})
	a := s.elect("job", "--name=a", short, "--check-timeout=1m", "--check=test ! -e down", "--", "sh", "-c", `trap 'echo reloads' HUP; trap ': > down; echo ends; read line; exit 3' TERM; echo runs; while :; do sleep 600 & wait; done`)
	a.Out.Expect("runs")
	a.Signal(syscall.SIGHUP)
	a.Out.Expect("reloads")
	a.Signal(syscall.SIGTERM)
	a.Out.Expect("ends")
	s.elect("clock", short, "--", "sh", "-c", "kill -9 $PPID; read line").MustExit(75)
	s.elect("clock", "--", "true").MustExit(0)
	if queue := s.elections("job")[0].Queue; len(queue) != 1 {
		t.Fatalf("the queue is %+v", queue)
	}
	a.Say("")
	a.MustExit(3)
}

func TestCommand_IsStoppedInAPartitionAndCampaignsAgain(t *testing.T) {
	s := newShell(t, 1, testbed.Options{})
	addr, network := s.proxy()
	const stubborn = `trap '' TERM;` + job
	a := s.elect("job", "--name=a", short, "--endpoints", addr, "--", "sh", "-c", stubborn)
	once := s.elect("lock", "--once", short, "--grace=1s", "--endpoints", addr, "--", "sh", "-c", `trap 'echo TERM; exit' TERM; echo runs; sleep 600 & wait`)
	a.Out.Expect("alive:")
	once.Out.Expect("runs")
	b := s.elect("job", "--name=b", "--", "sh", "-c", job)
	b.Log.Await("msg=waiting")

	network.Cut(loopback.Link{From: "client", To: "server"})
	b.Out.Expect("alive:")
	once.Out.Expect("TERM")
	once.MustExit(75)
	a.Log.Await("stopping the command", "could not be renewed")
	network.HealAll()
	select {
	case <-a.Ended: // the machine stalled for the 200 ms between SIGKILL and the kernel's deadline
		a.MustExit(75)
	default:
		a.Log.Await("msg=waiting", "master=b")
		b.Signal(syscall.SIGTERM)
		if got := a.Out.Await("alive:"); got != "alive:" {
			t.Error(got)
		}
	}
}

func TestCommand_IsKilledWhenItsLeaseIsRevoked(t *testing.T) {
	s := newShell(t, 1, testbed.Options{})
	a := s.elect("job", "--once", "--", "sh", "-c", "trap '' TERM; echo runs; read line")
	a.Out.Expect("runs")
	conn := must(cli.Dial(t.Context(), s.endpoints))
	defer conn.Close()
	must(pb.NewLeaseClient(conn).LeaseRevoke(t.Context(), &pb.LeaseRevokeRequest{ID: must(strconv.ParseInt(s.elections("job")[0].Queue[0].Lease, 16, 64))}))
	a.MustExit(75)
	a.Log.Await("term ended", "another client")
}

func TestCommand_RunsOnlyWhileTheCheckSucceeds(t *testing.T) {
	s := newShell(t, 1, testbed.Options{})
	a := s.elect("job", short, "--check-timeout=1m", "--check", `test -e fit && test -z "$VECHE_TOKEN"`, "--", "sh", "-c", "test -e fit && echo runs; read line")
	a.Log.Await("the health check fails", "exit code 1")
	if all := s.elections(); len(all) != 0 {
		t.Fatalf("the elections are %+v", all)
	}
	must(os.Create(filepath.Join(s.dir, "fit"))).Close()
	a.Out.Expect("runs")
	a.Log.Await("term ended", "the health check failed")

	starting := s.elect("slow", short, "--check-timeout=1m", "--check-start=1m", "--check", `test -z "$VECHE_TOKEN" || { echo check fails >&2; false; }`, "--", "sh", "-c", "read line")
	starting.Log.Await("check fails")
	starting.Log.Await("check fails")
	starting.Say("")
	starting.MustExit(0)

	hung := s.elect("other", "--check-timeout=10ms", "--check=sleep 600", "--", "true")
	if line := hung.Log.Await("the health check fails", "longer than --check-timeout"); strings.Contains(line, "sleep") {
		t.Errorf("the log quotes the check, which may have a password: %s", line)
	}
}

// Goal: a steward leaves a frozen server, with its watch, and keeps its term meanwhile.
func TestCommand_MovesToAnotherEndpoint(t *testing.T) {
	s := newShell(t, 1, testbed.Options{})
	first, network := s.proxy()
	second, other := s.proxy()
	link := loopback.Link{From: "client", To: "server"}
	other.Cut(link) // so that both begin at the first
	a := s.elect("job", "--name=a", short, "--endpoints", first+","+second, "--", "sh", "-c", "echo runs; read line")
	a.Out.Expect("runs")
	b := s.elect("job", "--name=b", short, "--endpoints", first+","+second, "--", "echo", "runs")
	b.Log.Await("msg=waiting")
	other.HealAll()
	network.Cut(link)
	a.Log.Await("moved to another endpoint", "to="+second)
	a.Say("")
	a.MustExit(0)
	a.Log.Await("term ended", "the command ended with code 0")
	b.Out.Expect("runs")
}

// Goal: a round trip of more than the timeout with an endpoint, a tenth of the TTL, does no harm.
func TestCommand_OverASlowNetwork(t *testing.T) {
	s := newShell(t, 1, testbed.Options{})
	var addrs []string
	for range 2 {
		addr, network := s.proxy()
		network.Slow(loopback.Link{From: "client", To: "server"}, 250*time.Millisecond)
		network.Slow(loopback.Link{From: "server", To: "client"}, 250*time.Millisecond)
		addrs = append(addrs, addr)
	}
	s.elect("job", "--once", short, "--endpoints", strings.Join(addrs, ","), "--", "sleep", "4").MustExit(0)
}

// children returns the children of a process.
func children(pid int) (all []int) {
	for _, list := range must(filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))) {
		text, _ := os.ReadFile(list) // the thread may have ended
		for child := range strings.FieldsSeq(string(text)) {
			all = append(all, must(strconv.Atoi(child)))
		}
	}
	return all
}

// awaitGone waits until a process has ended.
func (s *shell) awaitGone(pid int) {
	s.start("sh", "-c", `while grep -q . /proc/$0/cmdline 2>/dev/null; do sleep 0.01; done`, strconv.Itoa(pid)).MustExit(0)
}

func TestCommand_StartsAfterItsGateWasKilled(t *testing.T) {
	s := newShell(t, 1, testbed.Options{})
	a := s.elect("job", "--", "sh", "-c", "echo runs; read line")
	a.Out.Expect("runs")
	b := s.elect("job", "--", "echo", "runs")
	b.Log.Await("msg=waiting")
	steward := children(b.Process.Pid)[0]
	gate := awaitChild(steward, "elect-gate")
	if err := syscall.Kill(gate, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	for slices.Contains(children(steward), gate) {
		runtime.Gosched()
	}
	a.Say("")
	b.Out.Expect("runs")
	b.MustExit(0)
}

func TestCommand_LeavesNoCheckBehind(t *testing.T) {
	s := newShell(t, 1, testbed.Options{})
	a := s.elect("job", "--check", "echo pid:$$ >&2; exec sleep 100", "--", "true")
	check := must(strconv.Atoi(strings.TrimPrefix(a.Log.Await("pid:"), "pid:")))
	a.Signal(syscall.SIGTERM)
	a.MustExit(143)
	s.awaitGone(check)
}

// Goal: the process list shows no password that was given on the command line, for a command or an application.
func TestPasswords_LeaveTheProcessList(t *testing.T) {
	s := newShell(t, 0, testbed.Options{})
	const password, url, nowhere = "tr0ub4dor", "postgres://app:tr0ub4dor@127.0.0.1:1/app", "--endpoints=127.0.0.1:1"
	for _, args := range [][]string{
		{"job", "--store", url, "--", "true"},
		{"--stdio", "--store=" + url},
		{"job", nowhere, "--user", "app:" + password, "--", "true"},
		{"--stdio", nowhere, "--user=app", "--password=" + password},
	} {
		p := s.start(s.veche, append([]string{"elect"}, args...)...)
		p.Say("hello 1 0\ncampaign job")
		p.Log.Await("level=")
		pids := []string{strconv.Itoa(p.Process.Pid)}
		for _, list := range must(filepath.Glob("/proc/" + pids[0] + "/task/*/children")) {
			pids = append(pids, strings.Fields(string(must(os.ReadFile(list))))...)
		}
		if (args[0] == "job") != (len(pids) == 2) {
			t.Errorf("%q has the processes %v", args, pids)
		}
		for _, pid := range pids {
			if line := string(must(os.ReadFile("/proc/" + pid + "/cmdline"))); strings.Contains(line, password) {
				t.Errorf("the process list has %q", line)
			}
		}
	}
}
