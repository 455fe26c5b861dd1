//go:build system

package pgroup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"veche/internal/dev/testenv"
)

// run runs a command through Groups, and returns its output and why it was not held.
func run(t *testing.T, cmd *exec.Cmd) (output string, unheld error) {
	t.Helper()
	var groups Groups
	defer groups.Kill()
	var out strings.Builder
	cmd.Stdout = &out
	testenv.Check(t, groups.Start(cmd, func(p Program) error {
		stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p.PID))
		if unheld = p.Unheld; unheld == nil && !strings.Contains(string(stat), ") t ") {
			t.Errorf("the program is not stopped: %s", stat)
		}
		return nil
	}))
	testenv.Check(t, cmd.Wait())
	return out.String(), unheld
}

// inChild returns the command that runs only the calling test, with a value for childRole.
func inChild(t *testing.T, role string) *exec.Cmd {
	cmd := exec.Command("/proc/self/exe", "-test.run=^"+t.Name()+"$")
	cmd.Env, cmd.Dir = append(os.Environ(), childRole+"="+role), t.TempDir()
	return cmd
}

const childRole = "PGROUP_TEST_ROLE"

// Goal: a program is stopped while it is bound, and afterwards runs as after cmd.Start.
func TestGroups_HoldAProgramAndChangeNothing(t *testing.T) {
	cmd := exec.Command("cat", "/proc/self/cmdline", "/proc/self/environ", "/proc/self/status")
	cmd.Args[0], cmd.Env = "/elsewhere/cat", []string{"odd.name=1"}
	out, unheld := run(t, cmd)
	for _, want := range []string{"/elsewhere/cat\x00", "\x00odd.name=1\x00", "TracerPid:\t0\n"} {
		if unheld != nil || !strings.Contains(out, want) {
			t.Errorf("not held: %v; want %q in %q", unheld, want, out)
		}
	}
	if cmd.SysProcAttr.Ptrace {
		t.Error("another command with these attributes would be traced")
	}
}

// Goal: Start reports a failed exec, and a program that is refused never runs.
func TestGroups_FailedStarts(t *testing.T) {
	var groups Groups
	defer groups.Kill()
	refuse := func(Program) error { return fs.ErrClosed }
	if err := groups.Start(exec.Command("/no/such/program"), refuse); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing program: %v", err)
	}
	astray := exec.Command("true")
	astray.Dir = "/no/such/directory"
	if err := groups.Start(astray, refuse); !errors.Is(err, fs.ErrNotExist) || !strings.Contains(err.Error(), "chdir "+astray.Dir) {
		t.Errorf("a missing directory: %v", err)
	}
	var out strings.Builder
	cmd := exec.Command("echo", "ran")
	cmd.Stdout = &out
	if err := groups.Start(cmd, refuse); err != fs.ErrClosed || out.Len() > 0 || cmd.ProcessState.String() != "signal: killed" {
		t.Errorf("%v, output %q, end %v", err, &out, cmd.ProcessState)
	}
}

// Goal: a program inherits the state of a thread that its caller has locked. Method: that thread has
// a timer slack of its own.
func TestGroups_UseALockedThread(t *testing.T) {
	runtime.LockOSThread() // the thread ends with the test
	testenv.Check(t, unix.Prctl(unix.PR_SET_TIMERSLACK, 123456, 0, 0, 0))
	if out, unheld := run(t, exec.Command("cat", "/proc/self/timerslack_ns")); out != "123456\n" || unheld != nil {
		t.Errorf("its slack is %q; not held: %v", out, unheld)
	}
}

// Goal: a program that would lose privileges is not traced, also as the interpreter of a script.
func TestGroups_TraceNoPrivilegedProgram(t *testing.T) {
	dir := t.TempDir()
	setUp := exec.Command("sh", "-c", `cp /bin/sh sh && chmod u+s sh && echo '#! ./sh -e' >script && chmod +x script`)
	setUp.Dir = dir
	testenv.Check(t, setUp.Run())
	for _, path := range []string{dir + "/sh", "./script"} {
		if _, unheld := run(t, &exec.Cmd{Path: path, Dir: dir}); !strings.Contains(fmt.Sprint(unheld), "/sh runs with privileges") {
			t.Errorf("%s: %v", path, unheld)
		}
	}
}

// Goal: programs still start where ptrace fails or kills, as under systemd's SystemCallFilter, and Start says so.
func TestGroups_StartWherePtraceIsForbidden(t *testing.T) {
	actions := map[string]uint32{"not permitted": unix.SECCOMP_RET_ERRNO | uint32(unix.EPERM), "seccomp": unix.SECCOMP_RET_KILL_PROCESS}
	if role := os.Getenv(childRole); role != "" {
		testenv.Forbid(unix.SYS_PTRACE, actions[role])
		out, unheld := run(t, exec.Command("echo", "ran"))
		if dumpable, _ := unix.PrctlRetInt(unix.PR_GET_DUMPABLE, 0, 0, 0, 0); out != "ran\n" || dumpable != 1 {
			t.Errorf("output %q, dumpable %d", out, dumpable)
		}
		fmt.Println(unheld)
		return
	}
	for role := range actions {
		if out, err := inChild(t, role).CombinedOutput(); err != nil || !strings.Contains(string(out), role) {
			t.Errorf("want %q; %v: %s", role, err, out)
		}
	}
}

// Goal: a program never runs if the application dies before its group is tied. Method: the application
// kills itself then, and the test reads until all holders of its output have ended.
func TestStarter_ProgramDiesWithTheApplication(t *testing.T) {
	if os.Getenv(childRole) != "" {
		cmd := exec.Command("echo", "ran")
		cmd.Stdout, cmd.SysProcAttr = os.Stdout, &syscall.SysProcAttr{}
		t.Fatal(new(starter).start(cmd, func(error) error {
			fmt.Println("exists, with the parent-death signal", int(cmd.SysProcAttr.Pdeathsig))
			return syscall.Kill(os.Getpid(), syscall.SIGKILL)
		}))
	}
	if out, err := inChild(t, "application").Output(); string(out) != "exists, with the parent-death signal 9\n" {
		t.Errorf("%v: %s", err, out)
	}
}

// Goal: a tie kills a program unless CheckTie says why not. Method: a program that was sent SIGKILL echoes nothing.
// test/clients also runs this test as a user who may change users and kill all processes, but is not root.
func TestTie_KillsUnlessTheCheckFails(t *testing.T) {
	for name, attr := range map[string]*syscall.SysProcAttr{
		"ordinary":     {},
		"process 1":    {Cloneflags: syscall.CLONE_NEWUSER | syscall.CLONE_NEWPID},
		"another user": {Credential: &syscall.Credential{Uid: 65533, Gid: uint32(os.Getgid()), NoSetGroups: true}},
	} {
		cmd := exec.Command("cat")
		attr.Setpgid, cmd.SysProcAttr = true, attr
		in, inErr := cmd.StdinPipe()
		out, outErr := cmd.StdoutPipe()
		testenv.Check(t, errors.Join(inErr, outErr))
		if err := cmd.Start(); err != nil && name != "ordinary" {
			t.Logf("%s is not available here: %v", name, err)
			continue
		}
		echoes := func() bool {
			_, _ = in.Write([]byte{0}) // it fails if the program has ended
			n, _ := out.Read(make([]byte, 1))
			return n == 1
		}
		before, why := echoes(), CheckTie(cmd.Process.Pid)
		kill, err := Tie(cmd.Process.Pid)
		testenv.Check(t, err)
		if kill(); !before || echoes() != (why != nil) {
			t.Errorf("%s: the program has run: %v, and the tie contradicts the check: %v", name, before, why)
		}
		t.Logf("%s: %v", name, why)
		_, _ = in.Close(), cmd.Wait() // it may report the signal
	}
}
