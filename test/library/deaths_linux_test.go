//go:build system

package library

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

var (
	deaths       = flag.Int("deaths", 2, "leaders that TestTermStart_ProgramDiesWithItsLeader ends")
	deathHeap    = flag.Int("death-heap-mib", 256, "their memory")
	deathTimeout = flag.Duration("death-timeout", time.Second, "their election timeout, which a busy machine must not pause them for")
	deathNoLanes = flag.Bool("death-no-lanes", false, "whether they have NoLifeLanes")
	deathFirst   = flag.Bool("death-as-process-1", false, "whether each has a PID namespace, which needs root")
)

// Goal: no step of a dead leader's program follows one of the next leader's, however long its memory
// takes to free. Method: leaders with a large heap are killed and panic in turn. All programs append to one file.
func TestTermStart_ProgramDiesWithItsLeader(t *testing.T) {
	t.Setenv("GODEBUG", "disablethp=1") // huge pages are freed sooner
	file := t.TempDir() + "/steps"
	o := testbed.Options{Program: testenv.Self(t)}
	var attributes *syscall.SysProcAttr
	if *deathFirst {
		o.Starter, attributes = []string{"unshare", "--mount-proc"}, &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID}
	}
	c := o.Processes(t, 0)
	members, seen := watchMembers(c, memberSettings{Steps: file, HeapMiB: *deathHeap, Timeout: *deathTimeout, NoLifeLanes: *deathNoLanes}, attributes)
	turns := func() []string { // the tokens, once for each run of steps
		text, _ := os.ReadFile(file) // the first step creates it
		return slices.Compact(strings.Fields(string(text)))
	}
	var leads sight
	works := func() bool { leads = seen.next(0); return slices.Contains(turns(), fmt.Sprint(leads.Token)) }
	for round := range *deaths {
		for name := range members {
			c.Until(name+" is connected", func() bool { _, err := os.Stat(file + name); return err == nil })
		}
		c.Until("a program works", works)
		m, at := members[leads.Name], time.Now()
		m.Process().Signal([]syscall.Signal{syscall.SIGKILL, syscall.SIGUSR1}[round%2])
		seen.next(leads.Token)
		takeover, end := time.Since(at), m.Exit()
		t.Logf("%d: %v; the next job began after %v, and the process was gone after %v", round+1, end, takeover, time.Since(at))
		testenv.Check(t, os.Remove(file+leads.Name))
		m.Start()
	}
	c.Until("the last program works", works)
	if all := turns(); len(all) <= *deaths || len(slices.Compact(slices.Sorted(slices.Values(all)))) != len(all) {
		t.Errorf("the programs took their steps in this order: %v", all)
	}
}
