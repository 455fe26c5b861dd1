//go:build system

package elect

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"veche/internal/dev/child"
	"veche/internal/dev/testbed"
	"veche/internal/local/loopback"
)

// stubborn is a command with a child, one in another group and a daemon. Each prints "up", and its name at each SIGTERM
// or SIGUSR1, and goes on. The command passes nothing on. It exits at SIGINT, which the others ignore, or at a line.
// With the number of prctl in PRCTL, they clear their flag dumpable.
var stubborn = []string{"perl", "-MPOSIX", "-e", `$| = 1; $who = "command";
for (qw(child group daemon)) { next if fork; $who = $_; last }
setpgid 0, 0 if $who eq "group";
setsid if $who eq "daemon";
syscall 0 + $ENV{PRCTL}, 4, 0 if $ENV{PRCTL};
$SIG{INT} = $who eq "command" ? sub { exit } : "IGNORE";
$SIG{$_} = sub { print "$who $_[0]\n" } for qw(TERM USR1);
print "up\n";
sleep 1 until $who eq "command" and sysread STDIN, $_, 1`}

// startStubborn runs that command. line begins with the words that run veche, and ends in its flags.
func (s *shell) startStubborn(line ...string) *child.Process {
	p := s.start(line[0], slices.Concat(line[1:], []string{"--"}, stubborn)...)
	for range 4 {
		p.Out.Expect("up")
	}
	return p
}

// mustHaveTold waits until all processes of a stubborn command are gone. It fails unless exactly the given signals
// have arrived since the last line that was read, and the daemon's as the last one.
func mustHaveTold(t *testing.T, p *child.Process, want ...string) {
	t.Helper()
	var got []string
	for len(got) == 0 || !strings.HasPrefix(got[len(got)-1], "daemon") {
		got = append(got, p.Out.Await())
	}
	p.Exit()
	p.Out.AwaitEnd()
	if slices.Sort(got); !slices.Equal(got, want) || !strings.HasSuffix(p.Out.String(), "daemon TERM\n") ||
		strings.Count(p.Out.String(), "daemon") != 1 {
		t.Errorf("the signals are %q, want %q, in:\n%s", got, want, p.Out)
	}
}

// Goal: however a term ends, each process gets one signal before it is killed, and the daemon last.
func TestStop_TellsEachProcessOnce(t *testing.T) {
	t.Parallel()
	others := []string{"child TERM", "daemon TERM", "group TERM"}
	all := slices.Insert(slices.Clone(others), 1, "command TERM")
	for name, c := range map[string]struct {
		flags string
		end   func(*shell, *child.Process)
		want  []string
	}{
		"two stops": {"", func(_ *shell, p *child.Process) {
			p.Signal(syscall.SIGTERM)
			p.Out.Expect("command TERM")
			p.Signal(syscall.SIGTERM)
			p.Signal(syscall.SIGUSR1) // which is passed on, and so shows that the second one has arrived
			p.Out.Expect("command USR1")
			p.Say("")
		}, others},
		"another signal for all": {"--stop-signal=USR1 --stop-whom=all", func(_ *shell, p *child.Process) {
			p.Signal(syscall.SIGTERM)
			for range 3 {
				p.Out.Await("USR1")
			}
			p.Say("")
		}, []string{"daemon TERM"}},
		"Ctrl-C": {"", func(_ *shell, p *child.Process) { p.Signal(syscall.SIGINT) }, others},
		"a run":  {"--once", func(_ *shell, p *child.Process) { p.Say("") }, others},
		"Ctrl-C after a run": {"--once --stop-timeout=1h", func(s *shell, p *child.Process) {
			p.Say("")
			steward := awaitChild(p.Process.Pid, "elect")
			s.Until("the command has ended", func() bool { return len(children(steward)) > 3 })
			p.Signal(syscall.SIGINT)
		}, others},
		"a yield": {"--priority=1 --yield-grace=4s --grace=2s", func(s *shell, p *child.Process) {
			s.elect("job", "--priority=2", "--", "sh", "-c", "echo runs; read -r _").Out.Expect("runs")
			p.Signal(syscall.SIGTERM)
		}, all},
		"a lost term": {"--once --ttl=8s --grace=2s --stop-timeout=1h --stop-whom=command", func(s *shell, _ *child.Process) {
			s.Members[0].Kill()
		}, all},
	} {
		t.Run(name, func(t *testing.T) {
			s := newShell(t, 1, testbed.Options{})
			line := []string{s.veche, "elect", "job", "--endpoints", s.endpoints, "--ttl=10m", "--stop-timeout=1s"}
			p := s.startStubborn(append(line, strings.Fields(c.flags)...)...)
			c.end(s, p)
			mustHaveTold(t, p, c.want...)
		})
	}
}

// Goal: the rules need no privilege and no cgroup. They hold for process 1, and if /proc hides the processes, as
// hidepid does with those that have capabilities. Method: a run leaves its processes. Only root sets up the last two.
func TestStop_HoldsInEachCondition(t *testing.T) {
	t.Parallel()
	type condition struct {
		prefix        []string
		flag, program string
	}
	conditions := map[string]condition{"auto": {nil, "--contain=auto", "perl"}, "mark": {nil, "--contain=mark", "perl"}}
	if os.Getuid() == 0 {
		unshare := []string{"unshare", "--pid", "--kill-child", "--mount-proc"}
		conditions["process 1"] = condition{unshare, "--contain=auto", "perl"}
		conditions["hidepid"] = condition{append(unshare, "sh", "-c", `mount -o remount,hidepid=2 /proc && exec "$@"`, "sh",
			"env", fmt.Sprint("PRCTL=", unix.SYS_PRCTL)), "--contain=auto", "hidden"}
	}
	for name, c := range conditions {
		t.Run(name, func(t *testing.T) {
			s := newShell(t, 0, testbed.Options{})
			flags := []string{"elect", "job", "--local", "--once", "--stop-timeout=1s", c.flag}
			p := s.startStubborn(slices.Concat(c.prefix, s.unprivileged(), flags)...)
			p.Say("")
			mustHaveTold(t, p, "child TERM", "daemon TERM", "group TERM")
			p.MustExit(75)
			p.Log.Await("veche: ", "had to be stopped", c.program+"[", "--stop-timeout")
		})
	}
}

// Goal: no setting lets what a run has left outlast its term. The loss fails the run, unless only a daemon was left.
func TestStop_EndsWithTheTerm(t *testing.T) {
	t.Parallel()
	for left, code := range map[string]int{"": 75, "setsid": 0} {
		t.Run("left "+left, func(t *testing.T) {
			s := newShell(t, 1, testbed.Options{})
			addr, network := s.proxy()
			const worker = `trap "" TERM; echo $$ >pid; echo runs; while :; do sleep 0.01; done`
			p := s.elect("job", "--endpoints", addr, short, "--once", "--stop-timeout=24h", "--",
				"sh", "-c", left+` sh -c "$0" & until test -s pid; do sleep 0.01; done`, worker)
			p.Out.Expect("runs")
			network.Cut(loopback.Link{From: "client", To: "server"})
			s.elect("job", "--", "sh", "-c", `! grep -q . /proc/$(cat pid)/cmdline`).MustExit(0)
			p.MustExit(code)
		})
	}
}

// Goal: what a job leaves in a session without a leader, as behind su -c, fails its run. That holds with a health check
// too, whose own orphans fail none, although they look the same.
func TestStop_TellsStraysFromDaemons(t *testing.T) {
	t.Parallel()
	const stray = "setsid -w sh -c 'tail -f /dev/null &'"
	const agent = "setsid sh -c ': >up; exec tail -f /dev/null' & until test -e up; do sleep 0.01; done"
	const awaits = "until test -e left; do sleep 0.01; done; "
	for name, c := range map[string]struct {
		check, script string
		code          int
	}{
		"a stray":        {"", stray, 75},
		"one that ends":  {"", "setsid -w sh -c '(sleep 0.1; :) &'", 0},
		"beside a check": {"true", stray, 75},
		"of a check":     {`test -z "$VECHE_TOKEN" || { ` + stray + "; : >left; }", awaits + agent, 0},
		"without a mark": {`bash -c 'ulimit -x unlimited; setsid -w sh -c "tail -f /dev/null &"'`, agent, 0},
	} {
		t.Run(name, func(t *testing.T) {
			s := newShell(t, 0, testbed.Options{})
			timeout := map[bool]string{true: "1h", false: "1s"}[name == "one that ends"]
			p := s.start(s.veche, "elect", "job", "--local", "--once", "--stop-timeout="+timeout,
				"--check="+c.check, "--check-timeout=1m", "--", "sh", "-c", c.script)
			if p.MustExit(c.code); timeout == "1s" {
				p.Log.Await("WARN", "outlasted the command", "tail[")
			}
		})
	}
}

// Goal: with a signal that needs a handler, a worker without one still gets SIGTERM, whoever has started it.
func TestStop_ReplacesWinch(t *testing.T) {
	t.Parallel()
	const program = `$| = 1; $SIG{$ARGV[0]} = sub { print "$ARGV[0]\n"; exit }; print "up\n"; sleep 1 while 1`
	for _, server := range []string{`exec perl -e "$0" WINCH`, `perl -e "$0" WINCH; exit`} {
		t.Run(server[:4], func(t *testing.T) {
			s := newShell(t, 0, testbed.Options{})
			p := s.start(s.veche, "elect", "job", "--local", "--ttl=10m", "--stop-signal=WINCH", "--stop-timeout=1s", "--",
				"sh", "-c", `perl -e "$0" TERM & `+server, program)
			p.Out.Expect("up")
			p.Out.Expect("up")
			p.Signal(syscall.SIGTERM)
			p.Out.Expect("WINCH")
			p.Out.Expect("TERM")
			p.MustExit(0)
		})
	}
}
