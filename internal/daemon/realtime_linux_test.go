package daemon

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"veche/cluster"
	"veche/internal/daemon/cli/view"
	"veche/internal/dev/testenv"
)

// chrt starts a program at real-time priority.
var chrt = []string{"chrt", "--rr", "1"}

// realtimeAllowed reports whether programs may have real-time priority here.
func realtimeAllowed() bool { return exec.Command(chrt[0], append(chrt[1:], "true")...).Run() == nil }

// threadsOf returns how many threads a process has, and how many of them have real-time priority.
func threadsOf(t *testing.T, process int) (all, prompt int) {
	tasks, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", process))
	if err != nil {
		t.Fatal(err)
	}
	for _, x := range tasks {
		id, _ := strconv.Atoi(x.Name())
		all++
		if isRealtime(id) {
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
		for raiseThreads() {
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
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	for _, starter := range [][]string{nil, chrt} {
		prompt := starter != nil
		if prompt && !realtimeAllowed() {
			t.Log("real-time priority is not allowed here")
			continue
		}
		c, err := cluster.New(cluster.Options{Nodes: 1, Starter: starter, Dir: t.TempDir(), Program: testenv.Veche(t)})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)
		if err := c.StartAll(); err != nil {
			t.Fatal(err)
		}
		views, err := c.Await(ctx, "it leads, with its timing", func(v []view.Member) bool {
			logged := strings.Contains(c.Log(0), "msg=serving") // it may answer before that
			return logged && view.AllFollow(v) && (!prompt || v[0].Report.ElectionTimeoutMS[0] < 150)
		})
		if err != nil {
			t.Fatal(err)
		}
		r := views[0].Report
		if r.Realtime != prompt || r.AutoTiming != prompt || !prompt && r.ElectionTimeoutMS != [2]int64{150, 300} {
			t.Errorf("started by %q, it says %v, %v and %d ms", starter, r.Realtime, r.AutoTiming, r.ElectionTimeoutMS)
		}
		if all, raised := threadsOf(t, c.PID(0)); raised != 0 && !prompt || raised != all && prompt {
			t.Errorf("started by %q, %d of its %d threads have real-time priority", starter, raised, all)
		}
		if want := fmt.Sprint("realtime=", prompt); !strings.Contains(c.Log(0), want) {
			t.Errorf("%s is not in its log:\n%s", want, c.Log(0))
		}
	}
}
