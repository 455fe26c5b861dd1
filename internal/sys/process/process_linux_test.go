//go:build system

package process

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"veche/internal/dev/testenv"
	"veche/internal/sys/pgroup"
)

// hang only ends a test that would wait forever.
const hang = 5 * time.Second

// Variables are initialized on the first thread, and TestMain stays there.
var _ = func() bool { runtime.LockOSThread(); return true }()

// roles are what this program does as a child of a test. Each ends when its input is closed.
var roles = map[string]func(){
	"steward": func() {
		f := must(NewFamily())
		g := must(f.NewGate("/bin/sh", []string{"sh", "-c", os.Args[2]}, Enclosure{Mark: NewMark()}))
		check(g.Open("GREETING=hello"))
		for in := bufio.NewScanner(os.Stdin); in.Scan(); {
			f.Sweep()
			fmt.Println("swept")
		}
	},
	"application": func() {
		cmd := exec.Command("sh", "-c", os.Args[2])
		cmd.Stdout = os.Stdout
		check(new(pgroup.Groups).Start(cmd, func(pgroup.Program) error { return nil }))
		fmt.Println("started")
	},
	"steward of a daemon": func() {
		e := Enclosure{Mark: NewMark()}
		must(must(NewFamily()).NewWatchdog(e, os.Stderr))
		fmt.Println(e.Mark)
	},
	"large steward": largeSteward,
	"large writer":  largeWriter,
	"deadline": func() {
		d := must(NewDeadline())
		check(d.Set(Now() + time.Hour))
		check(d.Set(Now() + 200*time.Millisecond))
		check(syscall.Kill(os.Getpid(), syscall.SIGSTOP))
	},
	"first thread ends": func() {
		go func() { _, _ = io.Copy(io.Discard, os.Stdin); os.Exit(0) }()
		_, _, _ = syscall.Syscall(syscall.SYS_EXIT, 0, 0, 0)
	},
	"watches its parent": func() {
		a := must(OpenAncestor(os.Getppid()))
		fmt.Println("watching")
		fmt.Println(a.AwaitDeath(context.Background(), func() bool { return true }))
	},
}

func TestMain(m *testing.M) {
	testenv.Isolate()
	if len(os.Args) > 1 && os.Args[1] == GateArg {
		os.Exit(PassGate(os.Args[2:]))
	}
	if len(os.Args) > 1 && os.Args[1] == SweepArg {
		os.Exit(SweepAfterInput())
	}
	if len(os.Args) > 1 && roles[os.Args[1]] != nil {
		roles[os.Args[1]]()
		_, _ = io.Copy(io.Discard, os.Stdin)
		return
	}
	m.Run()
}

var check = testenv.Must

func must[T any](v T, err error) T { check(err); return v }

type child struct {
	*exec.Cmd
	in  io.Writer
	out *bufio.Reader
}

func start(t *testing.T, program string, args ...string) child {
	c := child{Cmd: exec.Command(program, args...)}
	in := must(c.StdinPipe())
	c.in, c.out, c.Stderr = in, bufio.NewReader(must(c.StdoutPipe())), os.Stderr
	check(c.Start())
	t.Cleanup(func() { _ = c.Process.Kill(); _ = c.Wait() })
	return c
}

func (c child) line() string { return strings.TrimSpace(must(c.out.ReadString('\n'))) }

// pidfd returns one of the process whose id is the child's next line.
func (c child) pidfd(t *testing.T) int {
	fd := must(unix.PidfdOpen(must(strconv.Atoi(c.line())), 0))
	t.Cleanup(func() { _ = unix.PidfdSendSignal(fd, unix.SIGKILL, nil, 0); unix.Close(fd) })
	if readable([]int{fd}, 0) {
		t.Fatal("the process has ended by itself")
	}
	return fd
}

func ends(pidfd int) bool {
	for limit := time.Now().Add(hang); time.Now().Before(limit); {
		if readable([]int{pidfd}, time.Until(limit)) {
			return true
		}
	}
	return false
}

func TestGate_TheGroupEndsWithItsSteward(t *testing.T) {
	steward := start(t, os.Args[0], "steward", `trap '' IO HUP; echo $GREETING; sleep 600 & echo $!; wait`)
	if got := steward.line(); got != "hello" {
		t.Errorf("the command has the variable %q", got)
	}
	member := steward.pidfd(t)
	check(steward.Process.Kill())
	if !ends(member) {
		t.Error("a process of the group has outlived the steward")
	}
}

func TestSweep_ReapsDescendantsThatLeftTheGroup(t *testing.T) {
	steward := start(t, os.Args[0], "steward", `(setsid sh -c 'echo $$; exec sleep 600' &); setsid sh -c 'sleep 600 & echo $!; wait' & wait`)
	descendants := []int{steward.pidfd(t), steward.pidfd(t)}
	fmt.Fprintln(steward.in)
	steward.line()
	for _, fd := range descendants {
		if err := unix.PidfdSendSignal(fd, 0, nil, 0); err != unix.ESRCH {
			t.Errorf("a descendant is not reaped: %v", err)
		}
	}
}

func TestGroups_EndWithTheirApplication(t *testing.T) {
	app := start(t, os.Args[0], "application", `sleep 600 & echo $!; wait`)
	lines := []string{app.line(), app.line()}
	slices.Sort(lines) // the id is before "started"
	member := child{out: bufio.NewReader(strings.NewReader(lines[0] + "\n"))}.pidfd(t)
	check(app.Process.Kill())
	if !ends(member) {
		t.Error("a process of the group has outlived the application")
	}
}

// Goal: a sweep catches processes that replace themselves faster than /proc is listed, and spares those of
// another mark. Method: each of them writes to a pipe, which ends with the last one.
func TestEnclosure_SweepsAChainOfForks(t *testing.T) {
	const chain = `echo step && setsid sh -c "$0" "$0" &`
	e, other := Enclosure{Mark: NewMark()}, start(t, "cat")
	first := start(t, "sh", "-c", "read line; "+chain, chain)
	check(errors.Join(e.Mark.set(first.Process.Pid), (e.Mark + termsMax).set(other.Process.Pid)))
	fmt.Fprintln(first.in)
	for range 20 {
		first.line()
	}
	e.Sweep()
	const pipeMax = 64<<10 + 4096 // with the reader's buffer
	if rest := must(io.ReadAll(io.LimitReader(first.out, pipeMax+1))); len(rest) > pipeMax {
		t.Error("the chain has outlived the sweep")
	}
	fmt.Fprintln(other.in, "alive")
	other.line()
}

// Goal: if a program is a steward itself, the programs that it has marked end with it.
func TestPrograms_EndWithThoseOfAnInnerSteward(t *testing.T) {
	inner, daemon := start(t, os.Args[0], "steward of a daemon"), start(t, "sh", "-c", "echo $$; exec cat")
	check(Mark(must(strconv.ParseUint(inner.line(), 10, 64))).set(daemon.Process.Pid))
	fd, outer := daemon.pidfd(t), Programs{Mark: NewMark()}
	check(outer.Add(pgroup.Program{PID: inner.Process.Pid}))
	if !outer.Kill(time.Minute) || !exited(daemon.Process.Pid) || !ends(fd) {
		t.Error("the inner steward's program has outlived the outer term")
	}
}

// Goal: a program that cannot be marked, like one of another user, is killed all the same. Method:
// lower its hard limit below every mark.
func TestPrograms_EndWithoutAMark(t *testing.T) {
	program := start(t, "setsid", "sh", "-c", "echo; read line; (sleep 600 & echo $!); exec cat")
	program.line()
	check(unix.Prlimit(program.Process.Pid, markLimit, &unix.Rlimit{Cur: 10, Max: 10}, nil))
	p := Programs{Mark: NewMark()}
	if err := p.Add(pgroup.Program{PID: program.Process.Pid}); err == nil {
		t.Fatal("it was marked")
	}
	fmt.Fprintln(program.in)
	if orphan := program.pidfd(t); !p.Kill(time.Minute) || !exited(program.Process.Pid) || !ends(orphan) {
		t.Error("the program or its orphan has outlived the term")
	}
}

func TestDeadline_KillsAStoppedProcess(t *testing.T) {
	c := start(t, os.Args[0], "deadline")
	if !ends(must(unix.PidfdOpen(c.Process.Pid, 0))) {
		t.Fatal("the process has outlived its deadline")
	}
	if err := c.Wait(); err == nil || err.Error() != "signal: killed" {
		t.Errorf("it ended with %v", err)
	}
}

func TestAncestor_TheEndOfOneThreadIsNoDeath(t *testing.T) {
	c := start(t, os.Args[0], "first thread ends")
	pid := c.Process.Pid
	for !must(readStat(pid, pid)).exiting {
		runtime.Gosched()
	}
	a := &Ancestor{pid, must(unix.PidfdOpen(pid, 0))}
	if a.DiesSoon() {
		t.Fatalf("a process with the threads %v is taken for dead", a.threads())
	}
	check(a.Kill())
	if !ends(a.pidfd) || !a.dead() {
		t.Error("the flags of a killed process do not prove its death")
	}
}

func TestAncestor_DeathOfAProcessWithOneThread(t *testing.T) {
	parent := start(t, "sh", "-c", `"$0" "watches its parent" & wait`, os.Args[0])
	parent.line()
	check(parent.Process.Kill())
	if got := parent.line(); got != "true" {
		t.Errorf("AwaitDeath returned %s", got)
	}
}

func TestOpenAncestor_RefusesOtherProcesses(t *testing.T) {
	if _, err := OpenAncestor(start(t, "cat").Process.Pid); err == nil || !strings.Contains(err.Error(), "no ancestor") {
		t.Errorf("got %v for a child", err)
	}
}

func TestScanChildren_AgreesWithTheKernelsLists(t *testing.T) {
	parent := start(t, "sh", "-c", `exec 3<&0; cat <&3 & echo $!; wait`)
	want := []int{must(strconv.Atoi(parent.line()))}
	if listed, scanned := childLister()(parent.Process.Pid), scanChildren()(parent.Process.Pid); !slices.Equal(listed, want) || !slices.Equal(scanned, want) {
		t.Errorf("listed %v and scanned %v, want %v", listed, scanned, want)
	}
}
