//go:build system

package transport

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"syscall"
	"testing"

	"veche/internal/dev/testenv"
	"veche/raft"
)

// childTies is a process group, and how often the child process ties it.
const childTies = "VECHE_TEST_TIES"

func tieAndDie(t *Transport) {
	var group, times int
	_, err := fmt.Sscan(os.Getenv(childTies), &group, &times)
	for ; err == nil && times > 0; times-- {
		_, err = t.Tie(group)
	}
	testenv.Must(err)
	testenv.Must(syscall.Kill(os.Getpid(), syscall.SIGKILL))
}

// startGroup starts a process in a group of its own. killed reports whether it was sent SIGKILL.
func startGroup(t *testing.T) (group int, killed func() bool) {
	cmd := exec.Command("sleep", "600")
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	testenv.Check(t, cmd.Start())
	t.Cleanup(func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
	sign := regexp.MustCompile(`ShdPnd:\t0*100\n|State:\tZ`)
	return cmd.Process.Pid, func() bool {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", cmd.Process.Pid))
		return sign.Match(status)
	}
}

// Goal: when a peer learns of a death, the tied groups have been killed, although the memory is still being
// freed. With more ties than fit around the lanes, no death is proven.
func TestTie_KillsBeforeADeathIsProven(t *testing.T) {
	for times, proven := range map[int]bool{1: true, firstLaneFile + 1: false} {
		group, killed := startGroup(t)
		killedFirst := make(chan bool, 1)
		a := startNode(t, 1, "", func(c *Config) { c.PeerDied = func(raft.NodeID, raft.Boot) { killedFirst <- killed() } })
		child := startChild(t, a, childEnd+"=tied", childMemory+"=128", fmt.Sprintf("%s=%d %d", childTies, group, times))
		testenv.Check(t, child.Process.Signal(syscall.SIGUSR1))
		a.await("its end", func() bool { return slices.Contains(a.events, "down 2.1") })
		eventually(t, "the end of its lanes and of the group", func() bool { return len(a.peerStats(2).Heard) == 0 && killed() })
		if got := len(killedFirst) > 0; got != proven {
			t.Errorf("with %d ties, a death was proven: %v", times, got)
		} else if proven && !<-killedFirst {
			t.Error("the death was proven while the group lived")
		}
	}
}

// Goal: a tie works without life lanes too, and kills only its own group.
func TestTie_EndsWithTheTransport(t *testing.T) {
	a := startNode(t, 1, "", func(c *Config) { c.NoLifeLanes = true })
	first, firstKilled := startGroup(t)
	second, secondKilled := startGroup(t)
	kill, err := a.Tie(first)
	testenv.Check(t, err)
	_, err = a.Tie(second)
	testenv.Check(t, err)
	kill()
	if eventually(t, "the end of the first group", firstKilled); secondKilled() {
		t.Error("the second group was killed with the first")
	}
	testenv.Check(t, a.Close())
	if _, err := a.Tie(second); err == nil || !secondKilled() {
		t.Errorf("after Close, Tie returns %v, and the second group is killed: %v", err, secondKilled())
	}
}
