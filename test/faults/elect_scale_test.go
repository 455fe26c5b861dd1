//go:build faults && linux

package faults

import (
	"bufio"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"veche/cluster"
	"veche/internal/dev/testenv"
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
	c, err := cluster.New(cluster.Options{Nodes: 3, Founders: 3, Program: testenv.Veche(t), Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	if err := c.StartAll(); err != nil {
		t.Fatal(err)
	}
	var all holders
	for i := range processes {
		all.start(t, c, "p"+strconv.Itoa(i)+"/", strconv.Itoa(each), "--ttl", ttl.String(), "--endpoints", strings.Join(c.Endpoints(), ","))
		var begun, ended int
		if err := await("all elections are held", electHang, func() bool {
			begun, ended = all.count(t)
			return begun-ended == (i+1)*each
		}); err != nil {
			t.Fatalf("%v; in %d processes %d terms have begun, and %d ended", err, i+1, begun, ended)
		}
	}
	_, before := all.count(t)
	leader, old, err := c.AwaitLeader(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	load := loads(t, quiet, []int{c.PID(leader)}, []int{c.PID((leader + 1) % 3)}, []int{c.PID((leader + 2) % 3)}, childrenOf(all.pids...), all.pids)
	t.Logf("%d elections in %d processes, TTL %v; percent of a core at rest: leader %.1f, followers %.1f and %.1f, all stewards %.1f, all applications %.1f",
		processes*each, processes, ttl, load[0], load[1], load[2], load[3], load[4])

	c.Kill(leader)
	cluster.Pause(t.Context(), ttl+ttl/10)
	if _, next, err := c.AwaitLeader(t.Context()); err != nil || next.Term <= old.Term {
		t.Fatalf("Raft's term is %d after %d: %v", next.Term, old.Term, err)
	}
	if begun, ended := all.count(t); ended != before || begun-ended != processes*each {
		t.Errorf("%d terms have ended, and %d are held", ended-before, begun-ended)
	}
	t.Logf("terms that ended while the processes started: %d", before)

	// Without a majority all terms end. The stewards must not keep the cluster from recovering.
	if *electScale == 0 {
		return
	}
	c.Kill((leader + 1) % 3)
	if err := errors.Join(await("all terms have ended", electHang, all.hold(t, 0)), c.StartAll()); err != nil {
		t.Fatal(err)
	}
	restarted := time.Now()
	if err := await("all elections are held again", 2*electHang, all.hold(t, processes*each)); err != nil {
		t.Fatal(err)
	}
	t.Logf("after the loss of a majority, all are held again %v after its return", time.Since(restarted).Round(time.Second/10))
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
	cluster.Pause(t.Context(), over)
	add(1)
	return percent
}

// holders are processes that run playHolder.
type holders struct {
	pids    []int
	inputs  []io.WriteCloser
	outputs []*bufio.Reader
}

func (h *holders) start(t *testing.T, c *cluster.Cluster, args ...string) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	logs, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer logs.Close()
	cmd := exec.Command(self, append([]string{"holder"}, args...)...)
	cmd.Env, cmd.Stderr = append(os.Environ(), "VECHE_PROGRAM="+c.Opts.Program), logs
	input, _ := cmd.StdinPipe() // Start fails without descriptors too
	output, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	first := h.pids == nil
	t.Cleanup(func() {
		for _, input := range h.inputs { // all end at once
			input.Close()
		}
		if err := cmd.Wait(); err != nil || t.Failed() && first {
			t.Errorf("a holder ended with %v; its log ends with\n%s", err, (&node{logs: logs.Name()}).tail(logTail))
		}
	})
	h.pids, h.inputs, h.outputs = append(h.pids, cmd.Process.Pid), append(h.inputs, input), append(h.outputs, bufio.NewReader(output))
}

// hold returns a function that reports whether the holders have a number of terms.
func (h *holders) hold(t *testing.T, terms int) func() bool {
	return func() bool { begun, ended := h.count(t); return begun-ended == terms }
}

// count returns how many terms have begun and ended in all holders.
func (h *holders) count(t *testing.T) (begun, ended int) {
	for i, input := range h.inputs {
		var b, e int
		fmt.Fprintln(input)
		if _, err := fmt.Fscanln(h.outputs[i], &b, &e); err != nil {
			t.Fatalf("holder %d: %v", i, err)
		}
		begun, ended = begun+b, ended+e
	}
	return begun, ended
}
