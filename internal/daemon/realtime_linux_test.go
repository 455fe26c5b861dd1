//go:build system

package daemon_test

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"testing"

	"veche/internal/daemon"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// chrt starts a program at real-time priority.
var chrt = []string{"chrt", "--rr", "1"}

// realtimeAllowed reports whether programs may have real-time priority here.
func realtimeAllowed() bool { return exec.Command(chrt[0], append(chrt[1:], "true")...).Run() == nil }

// threadsOf returns how many threads a process has, and how many of them have real-time priority.
func threadsOf(t *testing.T, process int) (all, prompt int) {
	tasks, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", process))
	testenv.Check(t, err)
	for _, x := range tasks {
		id, _ := strconv.Atoi(x.Name())
		all++
		if daemon.IsRealtime(id) {
			prompt++
		}
	}
	return all, prompt
}

// Goal: all threads of a process get real-time priority, also those that start later; where that
// is not allowed, nothing happens. Method: in another process, which then tells its threads.
func TestRealtime_AllThreadsGetIt(t *testing.T) {
	const inside = "VECHE_TEST_THREADS"
	if os.Getenv(inside) != "" {
		hold := func() {
			for range 8 {
				started := make(chan bool)
				go func() {
					runtime.LockOSThread()
					started <- true
					select {}
				}()
				<-started
			}
		}
		hold()
		for daemon.RaiseThreads() {
		}
		hold()
		fmt.Println(threadsOf(t, os.Getpid()))
		os.Exit(0)
	}
	cmd := exec.Command(os.Args[0], "-test.run", t.Name())
	cmd.Env = append(os.Environ(), inside+"=1")
	out, err := cmd.Output()
	var all, prompt int
	if _, bad := fmt.Sscan(string(out), &all, &prompt); err != nil || bad != nil {
		t.Fatalf("%v, %v: %s", err, bad, out)
	}
	want := 0
	if realtimeAllowed() {
		want = all
	}
	if all < 16 || prompt != want {
		t.Errorf("%d of %d threads have real-time priority, want %d", prompt, all, want)
	}
}

// Goal: a server at real-time priority says so, and derives its timing from what it measures; one
// without runs on with the defaults. Method: real processes; the first one only where it is allowed.
func TestRealtime_ServersTellTheirMode(t *testing.T) {
	for _, starter := range [][]string{nil, chrt} {
		prompt := starter != nil
		if prompt && !realtimeAllowed() {
			t.Log("real-time priority is not allowed here")
			continue
		}
		c := testbed.Options{Starter: starter}.Processes(t, 1)
		m := c.Members[0]
		m.MustLog("msg=serving", fmt.Sprint("realtime=", prompt))
		c.Until("it has its timing", func() bool { return !prompt || m.Status().ElectionTimeoutMS[0] < 150 })
		r := m.Status()
		if r.Realtime != prompt || r.AutoTiming != prompt || !prompt && r.ElectionTimeoutMS != [2]int64{150, 300} {
			t.Errorf("started by %q, it says %v, %v and %d ms", starter, r.Realtime, r.AutoTiming, r.ElectionTimeoutMS)
		}
		if all, raised := threadsOf(t, m.Process().Process.Pid); raised != 0 && !prompt || raised != all && prompt {
			t.Errorf("started by %q, %d of its %d threads have real-time priority", starter, raised, all)
		}
	}
}
