//go:build faults && linux

package faults

import (
	"bufio"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"testing"
	"time"

	"veche/internal/dev/child"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/sys/sleep"
)

var electScale = flag.Duration("elect-scale", 0, "give TestElect_Scale 10,000 elections in 100 processes, with this TTL")

// Goal: no term ends when Raft's leader is killed, however many there are. Method: processes hold
// 100 elections each; count the terms that end until every lease had to be renewed by the new
// leader. The small size has a TTL with which a stall of the machine ends none either.
func TestElect_Scale(t *testing.T) {
	testenv.Parallel(t)
	const each = 100
	processes, ttl, quiet := 3, 10*time.Second, time.Second
	if *electScale != 0 {
		processes, ttl, quiet = 100, *electScale, 20*time.Second
	}
	c := testbed.Processes(t, 3)
	var all holders
	for i := range processes {
		all.start(c, "p"+strconv.Itoa(i)+"/", strconv.Itoa(each), "--ttl", ttl.String(), "--endpoints", testbed.Endpoints(c.Members...))
		var begun, ended int
		if err := await("all elections are held", electHang, func() bool {
			begun, ended = all.count(t)
			return begun-ended == (i+1)*each
		}); err != nil {
			t.Fatalf("%v; in %d processes %d terms have begun, and %d ended", err, i+1, begun, ended)
		}
	}
	_, before := all.count(t)
	leader := c.Settle()
	old, others := leader.Status().Term, c.Others(leader)
	load := loads(t, quiet, pidsOf(leader), pidsOf(others[0]), pidsOf(others[1]), childrenOf(all.pids...), all.pids)
	t.Logf("%d elections in %d processes, TTL %v; percent of a core at rest: leader %.1f, followers %.1f and %.1f, all stewards %.1f, all applications %.1f",
		processes*each, processes, ttl, load[0], load[1], load[2], load[3], load[4])

	leader.Kill()
	sleep.For(t.Context(), ttl+ttl/10)
	if next := c.Settle(others...).Status().Term; next <= old {
		t.Fatalf("Raft's term is %d after %d", next, old)
	}
	if begun, ended := all.count(t); ended != before || begun-ended != processes*each {
		t.Errorf("%d terms have ended, and %d are held", ended-before, begun-ended)
	}
	t.Logf("terms that ended while the processes started: %d", before)

	// Without a majority all terms end. The stewards must not keep the cluster from recovering.
	if *electScale == 0 {
		return
	}
	others[0].Kill()
	testenv.Check(t, await("all terms have ended", electHang, all.hold(t, 0)))
	leader.Start()
	others[0].Start()
	restarted := time.Now()
	if err := await("all elections are held again", 2*electHang, all.hold(t, processes*each)); err != nil {
		t.Fatal(err)
	}
	t.Logf("after the loss of a majority, all are held again %v after its return", time.Since(restarted).Round(time.Second/10))
}

func pidsOf(members ...*testbed.Member) (pids []int) {
	for _, m := range members {
		pids = append(pids, m.Process().Process.Pid)
	}
	return pids
}

// loads returns the percent of a core that each group of processes uses over some time.
func loads(t *testing.T, over time.Duration, groups ...[]int) []float64 {
	percent := make([]float64, len(groups))
	add := func(sign float64) {
		for i, group := range groups {
			for _, pid := range group { // the unit is a hundredth of a second
				percent[i] += sign * float64(statField(pid, statUser)+statField(pid, statSystem)) / over.Seconds()
			}
		}
	}
	add(-1)
	sleep.For(t.Context(), over)
	add(1)
	return percent
}

// holders are processes that run playHolder.
type holders struct {
	pids      []int
	processes []*child.Process
	outputs   []*bufio.Reader
}

func (h *holders) start(c *testbed.Cluster, args ...string) {
	self, err := os.Executable()
	testenv.Check(c, err)
	cmd := exec.Command(self, append([]string{"holder"}, args...)...)
	cmd.Env = append(os.Environ(), "VECHE_PROGRAM="+c.Members[0].Program)
	output, w, err := os.Pipe() // the counts would flood the time line
	testenv.Check(c, err)
	defer w.Close()
	cmd.Stdout = w
	p := c.Spawn(cmd)
	c.Cleanup(func() {
		defer output.Close()
		for _, other := range h.processes { // all end at once
			other.In.Close()
		}
		p.MustExit(0)
	})
	h.pids, h.processes, h.outputs = append(h.pids, cmd.Process.Pid), append(h.processes, p), append(h.outputs, bufio.NewReader(output))
}

// hold returns a function that reports whether the holders have a number of terms.
func (h *holders) hold(t *testing.T, terms int) func() bool {
	return func() bool { begun, ended := h.count(t); return begun-ended == terms }
}

// count returns how many terms have begun and ended in all holders.
func (h *holders) count(t *testing.T) (begun, ended int) {
	for i, p := range h.processes {
		var b, e int
		p.Say("")
		if _, err := fmt.Fscanln(h.outputs[i], &b, &e); err != nil {
			t.Fatalf("holder %d: %v", i, err)
		}
		begun, ended = begun+b, ended+e
	}
	return begun, ended
}
