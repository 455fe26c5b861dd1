//go:build system

package process

import (
	"fmt"
	"os"
	"strconv"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"veche/internal/dev/testenv"
)

// Goal: the clock counts a suspend. Method: test/clients also runs this test in a time namespace.
func TestClock_IsTheUptime(t *testing.T) { testenv.IsUptime(t, Now) }

// Goal: a kill of process 1 is not reported as sent, although Linux accepts the signal. Method: a child stands in for it.
func TestAncestor_Process1CannotBeKilled(t *testing.T) {
	a := &Ancestor{1, start(t, "sh", "-c", "echo $$; exec cat").pidfd(t)}
	if err := a.Kill(); err != errFirstProcess {
		t.Errorf("Kill returned %v", err)
	}
}

// largeSteward prints its mark, and whether it has outgrown its watchdog before and after it takes memory.
func largeSteward() {
	e := Enclosure{Mark: NewMark()}
	w := must(must(NewFamily()).NewWatchdog(e, os.Stderr))
	before := w.Outgrown()
	must(unix.Mmap(-1, 0, 2*largeBytes, unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON|unix.MAP_POPULATE))
	after := w.Outgrown()
	check(w.AddSweeper())
	fmt.Printf("%d\n%v %v\n", e.Mark, before, after)
}

// Goal: a sweeper does not wait for the files of a dead steward, which are closed only after its memory is freed.
// Method: the test keeps the pipes to the watchdog and the sweeper open.
func TestSweeper_DoesNotWaitForTheStewardsFiles(t *testing.T) {
	steward, daemon := start(t, os.Args[0], "large steward"), start(t, "sh", "-c", "echo $$; exec cat")
	check(Mark(must(strconv.ParseUint(steward.line(), 10, 64))).set(daemon.Process.Pid))
	if got := steward.line(); got != "false true" {
		t.Errorf("Outgrown reports %s", got)
	}
	for _, pid := range childLister()(steward.Process.Pid) {
		pipe := must(os.OpenFile(fmt.Sprintf("/proc/%d/fd/0", pid), os.O_WRONLY, 0))
		defer pipe.Close()
	}
	fd := daemon.pidfd(t)
	check(steward.Process.Signal(syscall.SIGKILL))
	if !ends(fd) {
		t.Error("the program has outlived the steward")
	}
}

// Goal: a process whose threads all have PF_EXITING runs no more, although its memory is still to be freed.
// Method: a large process writes all the time.
func TestAncestor_ADeadProcessTakesNoStep(t *testing.T) {
	steps := t.TempDir() + "/steps"
	c := start(t, os.Args[0], "large writer", steps)
	a := &Ancestor{c.Process.Pid, c.pidfd(t)}
	check(a.Kill())
	if !testenv.Await(time.Minute, settleTime, a.dead) {
		t.Fatal("the death is not seen")
	}
	seen := must(os.Stat(steps)).Size()
	_ = c.Wait() // it reports the signal
	if last := must(os.Stat(steps)).Size(); last != seen {
		t.Errorf("the process has taken %d steps after its death", last-seen)
	}
}

// Goal: the status of a dead process is known until it is collected, and is never wrong afterwards.
func TestAncestor_TellsHowItHasEnded(t *testing.T) {
	c := start(t, "sh", "-c", "echo $$; exec cat")
	a := &Ancestor{c.Process.Pid, c.pidfd(t)}
	check(a.signal(unix.SIGTERM))
	ended := testenv.Await(time.Minute, settleTime, a.DiesSoon)
	if status, known := a.Status(); !ended || !known || status.Signal() != unix.SIGTERM {
		t.Errorf("the status is %#x, %t", status, known)
	}
	_ = c.Wait() // it reports the signal
	status, known := a.Status()
	if t.Log("the kernel keeps the status:", known); known && status.Signal() != unix.SIGTERM {
		t.Errorf("the collected status is %#x", status)
	}
}

func largeWriter() {
	must(unix.Mmap(-1, 0, 4*largeBytes, unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON|unix.MAP_POPULATE))
	steps := must(os.Create(os.Args[2]))
	for fmt.Println(os.Getpid()); ; {
		must(steps.WriteString("."))
	}
}
