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

	"veche/cluster"
	"veche/internal/daemon/cli"
	"veche/internal/dev/loopback"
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
	const released, expired = "released the term", "lease expired"
	for name, c := range map[string]struct {
		fault func(front, steward, command int)
		why   string
		code  int
	}{
		"command killed":  {func(_, _, c int) { kill(syscall.SIGKILL, c) }, released, 137},
		"SIGTERM":         {func(f, _, _ int) { kill(syscall.SIGTERM, f) }, released, 143},
		"SIGQUIT to both": {func(f, s, _ int) { kill(syscall.SIGQUIT, s, f) }, released, 131},
		"front killed":    {func(f, _, _ int) { kill(syscall.SIGKILL, f) }, released, -1},
		"steward killed":  {func(_, s, _ int) { kill(syscall.SIGKILL, s) }, expired, 75},
		"steward stopped": {func(_, s, _ int) { kill(syscall.SIGSTOP, s) }, expired, 75},
		"both killed":     {func(f, s, _ int) { kill(syscall.SIGSTOP, f); kill(syscall.SIGKILL, s, f) }, expired, -1},
		"both stopped":    {func(f, s, _ int) { kill(syscall.SIGSTOP, f, s) }, expired, 75},
	} {
		t.Run(name, func(t *testing.T) {
			s, ttl := newStage(t, cluster.Options{}), "--ttl=10m"
			if c.why == expired {
				ttl = short
			}
			a := s.elect("job", "--name=a", ttl, "--log-level=debug", "--", "sh", "-c", job, "sh", "daemon")
			a.out.expect("alive:")
			steward := must(strconv.Atoi(a.out.await()))
			b := s.elect("job", "--name=b", "--", "sh", "-c", job)
			b.log.await("msg=waiting", "master=a")
			a.log.await("has a successor", "next=b") // its watch may be later than that of b
			command := must(strconv.Atoi(strings.Fields(string(must(os.ReadFile(filepath.Join(s.dir, "pids")))))[0]))

			c.fault(a.Process.Pid, steward, command)
			b.out.expect("alive:")
			if line := b.log.await("took over", "from=a", "without_master="); !strings.Contains(line, c.why) && c.why == expired {
				t.Errorf("b logs %s", line)
			}
			_ = a.Process.Signal(syscall.SIGCONT) // it may have ended
			a.exits(c.code)
			if c.why == released {
				a.log.await("handed over", "to=b", "without_master=")
			}
		})
	}
}

func TestCommand_GetsItsArgumentsFilesAndToken(t *testing.T) {
	s := newStage(t, cluster.Options{})
	const name, value = "вы боры/\n%41 $(id)", "a\x1b[2J b"
	a := s.elect(name, "--value", value, "--", "sh", "-c", `read line; [ -e /proc/$$/fd/3 ] && leak=3; echo "$VECHE_TOKEN|$1|$line|$leak|$VECHE_ELECTION"; read line; exit 7`, "sh", "--once *")
	a.say("input")
	got := a.out.await() + "\n" + a.out.await()
	all := s.elections()
	if len(all) != 1 || all[0].Name != name || len(all[0].Queue) != 1 || all[0].Queue[0].Value != value {
		t.Fatalf("the elections are %+v", all)
	}
	if want := fmt.Sprintf("%d|--once *|input||%s", all[0].Queue[0].Token, name); got != want {
		t.Errorf("the command got %q, want %q", got, want)
	}
	s.start(s.veche, "elections", "--endpoints", s.endpoints).out.await("вы боры/?%41 $(id)", "a?[2J b")
	a.say("")
	a.exits(7)
	a.log.await("term ended", "the command ended with code 7")
	s.start(s.veche, "elections", name, "--endpoints", s.endpoints).exits(1)
}

func TestCommand_OtherKeysBelowTheNameAreNoCandidates(t *testing.T) {
	s := newStage(t, cluster.Options{})
	s.start(s.veche, "put", "--endpoints", s.endpoints, "a/result", "42").exits(0)
	s.elect("a/b", "--", "sh", "-c", "echo runs; read line").out.expect("runs")
	s.elect("a", "--", "sh", "-c", "echo runs; read line").out.expect("runs")
	if all := s.elections(); len(all) != 2 || len(all[0].Queue) != 1 || len(all[1].Queue) != 1 {
		t.Errorf("the elections are %+v", all)
	}
}

func TestCommand_IsALock(t *testing.T) {
	s := newStage(t, cluster.Options{})
	holder := s.elect("lock", "--name=holder", "--once", "--wait=0s", "--", "sh", "-c", "mkdir held; echo runs; read line; rmdir held")
	holder.out.expect("runs")
	for _, wait := range []string{"--wait=0s", "--wait=100ms"} {
		s.elect("lock", "--once", wait, "--", "true").exits(124)
	}
	interrupted := s.elect("lock", "--once", "--", "true")
	interrupted.log.await("msg=waiting")
	interrupted.signal(syscall.SIGHUP) // without a terminal it means reload
	interrupted.signal(syscall.SIGINT)
	interrupted.exits(130)
	var all []*proc
	for range 5 {
		all = append(all, s.elect("lock", "--once", "--", "sh", "-c", "mkdir held && echo $VECHE_TOKEN >> tokens && rmdir held"))
		all[len(all)-1].log.await("msg=waiting", "master=holder")
	}
	holder.say("")
	for _, p := range all {
		p.exits(0)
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
	s := newStage(t, cluster.Options{})
	a := s.elect("job", "--name=a", short, "--check-timeout=1m", "--check=test ! -e down", "--", "sh", "-c", `trap 'echo reloads' HUP; trap ': > down; echo ends; read line; exit 3' TERM; echo runs; while :; do sleep 600 & wait; done`)
	a.out.expect("runs")
	a.signal(syscall.SIGHUP)
	a.out.expect("reloads")
	a.signal(syscall.SIGTERM)
	a.out.expect("ends")
	s.elect("clock", short, "--", "sh", "-c", "kill -9 $PPID; read line").exits(75)
	s.elect("clock", "--", "true").exits(0)
	if queue := s.elections("job")[0].Queue; len(queue) != 1 {
		t.Fatalf("the queue is %+v", queue)
	}
	a.say("")
	a.exits(3)
}

func TestCommand_IsStoppedInAPartitionAndCampaignsAgain(t *testing.T) {
	s := newStage(t, cluster.Options{})
	addr, network := s.proxy()
	const stubborn = `trap '' TERM;` + job
	a := s.elect("job", "--name=a", short, "--endpoints", addr, "--", "sh", "-c", stubborn)
	once := s.elect("lock", "--once", short, "--grace=1s", "--endpoints", addr, "--", "sh", "-c", `trap 'echo TERM; exit' TERM; echo runs; sleep 600 & wait`)
	a.out.expect("alive:")
	once.out.expect("runs")
	b := s.elect("job", "--name=b", "--", "sh", "-c", job)
	b.log.await("msg=waiting")

	network.Cut(loopback.Link{From: "client", To: "server"})
	b.out.expect("alive:")
	once.out.expect("TERM")
	once.exits(75)
	a.log.await("stopping the command", "could not be renewed")
	network.HealAll()
	select {
	case <-a.ended: // the machine stalled for the 200 ms between SIGKILL and the kernel's deadline
		a.exits(75)
	default:
		a.log.await("msg=waiting", "master=b")
		b.signal(syscall.SIGTERM)
		if got := a.out.await("alive:"); got != "alive:" {
			t.Error(got)
		}
	}
}

func TestCommand_IsKilledWhenItsLeaseIsRevoked(t *testing.T) {
	s := newStage(t, cluster.Options{})
	a := s.elect("job", "--once", "--", "sh", "-c", "trap '' TERM; echo runs; read line")
	a.out.expect("runs")
	conn := must(cli.Dial(t.Context(), s.endpoints))
	defer conn.Close()
	must(pb.NewLeaseClient(conn).LeaseRevoke(t.Context(), &pb.LeaseRevokeRequest{ID: must(strconv.ParseInt(s.elections("job")[0].Queue[0].Lease, 16, 64))}))
	a.exits(75)
	a.log.await("term ended", "another client")
}

func TestCommand_RunsOnlyWhileTheCheckSucceeds(t *testing.T) {
	s := newStage(t, cluster.Options{})
	a := s.elect("job", short, "--check-timeout=1m", "--check", `test -e fit && test -z "$VECHE_TOKEN"`, "--", "sh", "-c", "test -e fit && echo runs; read line")
	a.log.await("the health check fails", "exit code 1")
	if all := s.elections(); len(all) != 0 {
		t.Fatalf("the elections are %+v", all)
	}
	must(os.Create(filepath.Join(s.dir, "fit"))).Close()
	a.out.expect("runs")
	a.log.await("term ended", "the health check failed")

	starting := s.elect("slow", short, "--check-timeout=1m", "--check-start=1m", "--check", `test -z "$VECHE_TOKEN" || { echo check fails >&2; false; }`, "--", "sh", "-c", "read line")
	starting.log.await("check fails")
	starting.log.await("check fails")
	starting.say("")
	starting.exits(0)

	hung := s.elect("other", "--check-timeout=10ms", "--check=sleep 600", "--", "true")
	hung.log.await("the health check fails", "longer than --check-timeout")
}

// Goal: a steward leaves a frozen server, with its watch, and keeps its term meanwhile.
func TestCommand_MovesToAnotherEndpoint(t *testing.T) {
	s := newStage(t, cluster.Options{})
	first, network := s.proxy()
	second, other := s.proxy()
	link := loopback.Link{From: "client", To: "server"}
	other.Cut(link) // so that both begin at the first
	a := s.elect("job", "--name=a", short, "--endpoints", first+","+second, "--", "sh", "-c", "echo runs; read line")
	a.out.expect("runs")
	b := s.elect("job", "--name=b", short, "--endpoints", first+","+second, "--", "echo", "runs")
	b.log.await("msg=waiting")
	other.HealAll()
	network.Cut(link)
	a.log.await("moved to another endpoint", "to="+second)
	a.say("")
	a.exits(0)
	a.log.await("term ended", "the command ended with code 0")
	b.out.expect("runs")
}

// Goal: a round trip of more than the patience with an endpoint, a tenth of the TTL, does no harm.
func TestCommand_OverASlowNetwork(t *testing.T) {
	s := newStage(t, cluster.Options{})
	var addrs []string
	for range 2 {
		addr, network := s.proxy()
		network.Slow(loopback.Link{From: "client", To: "server"}, 250*time.Millisecond)
		network.Slow(loopback.Link{From: "server", To: "client"}, 250*time.Millisecond)
		addrs = append(addrs, addr)
	}
	s.elect("job", "--once", short, "--endpoints", strings.Join(addrs, ","), "--", "sleep", "4").exits(0)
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
func (s *stage) awaitGone(pid int) {
	s.start("sh", "-c", `while grep -q . /proc/$0/cmdline 2>/dev/null; do sleep 0.01; done`, strconv.Itoa(pid)).exits(0)
}

func TestCommand_StartsAfterItsGateWasKilled(t *testing.T) {
	s := newStage(t, cluster.Options{})
	a := s.elect("job", "--", "sh", "-c", "echo runs; read line")
	a.out.expect("runs")
	b := s.elect("job", "--", "echo", "runs")
	b.log.await("msg=waiting")
	steward := children(b.Process.Pid)[0]
	gate := awaitChild(steward, "elect-gate")
	if err := syscall.Kill(gate, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	for slices.Contains(children(steward), gate) {
		runtime.Gosched()
	}
	a.say("")
	b.out.expect("runs")
	b.exits(0)
}

func TestCommand_LeavesNoCheckBehind(t *testing.T) {
	s := newStage(t, cluster.Options{})
	a := s.elect("job", "--check", "echo pid:$$ >&2; exec sleep 100", "--", "true")
	check := must(strconv.Atoi(strings.TrimPrefix(a.log.await("pid:"), "pid:")))
	a.signal(syscall.SIGTERM)
	a.exits(143)
	s.awaitGone(check)
}
