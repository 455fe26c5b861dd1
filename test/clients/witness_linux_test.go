//go:build clients

package clients

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"veche/internal/dev/child"
	"veche/internal/dev/testbed"
)

// Goal: with the real program, each package goes from unready to ready, and its orderly shutdown hands the
// vote over. Method: four puppets are a cluster of three voters. One voter shuts down, and what is left of
// it is killed at once, as in a container. So is a second voter. The other two are a majority only if the
// fourth has got the vote. A first start mostly waits, so all languages run at once.
func TestWitness_ReadinessAndHandOver(t *testing.T) {
	t.Parallel()
	var all sync.WaitGroup
	for language, program := range configuredPuppets(t) {
		all.Go(func() {
			t.Run(language, func(t *testing.T) {
				c, nodes := testbed.Processes(t, 0), map[string]*realNode{}
				k := c.AddKubernetes()
				for _, name := range []string{"a", "b", "c", "d"} {
					m := c.Add(name)
					k.AddPod(m, testbed.Pod{})
					nodes[m.PeerAddr()] = newRealNode(t, m, program(map[string]any{"witness": "kubernetes:" + testbed.LeaseName}))
				}
				c.Until("three vote", func() bool { r := k.Roster(); return len(r.Voters) == 3 && r.Next == nil })
				for name, n := range nodes {
					c.Until(name+" is ready", n.ready)
					c.Until(name+" lets its deploy go on", n.deployed)
				}
				voters, epoch := k.Roster().Voters, k.Roster().Epoch
				leaver, victim := nodes[voters[0].Addr], nodes[voters[1].Addr]
				leaver.end(language)
				leaver.kill()
				victim.kill()
				for name, n := range nodes {
					if n != leaver && n != victim {
						c.Until(name+" is ready", n.ready)
					}
				}
				if now := k.Roster().Epoch; now != epoch {
					t.Errorf("the cluster %d has replaced %d", now, epoch)
				}
			})
		})
	}
	all.Wait()
}

// realNode is a puppet with a real steward.
type realNode struct {
	t      *testing.T
	puppet *child.Process
	dir    string // has the log, and the process ids of the stewards
}

// newRealNode makes a puppet the process of a member.
func newRealNode(t *testing.T, m *testbed.Member, puppet puppetProgram) *realNode {
	dir, script := t.TempDir(), writeScript(t, `echo $$ >>"$TMPDIR/pids"; exec "$REAL_PROGRAM" "$@" $FLAGS --log-format=text 2>>"$TMPDIR/log"`)
	m.Env = slices.Concat(m.Env, puppet.env, []string{
		"TMPDIR=" + dir, "VECHE_PROGRAM=" + script, "REAL_PROGRAM=" + m.Program, "FLAGS=" + strings.Join(m.Flags, " "),
	})
	n := &realNode{t, m.Exec(puppet.command...), dir}
	t.Cleanup(func() {
		if n.kill(); strings.Contains(m.Log(), "DATA RACE") {
			t.Errorf("%s has reported a data race", m)
		}
		if t.Failed() {
			t.Logf("the log of the steward of %s:\n%s", m, n.file("log"))
		}
	})
	n.puppet.Out.Expect("ready")
	return n
}

func (n *realNode) file(name string) string {
	text, _ := os.ReadFile(filepath.Join(n.dir, name)) // it is missing before the first steward
	return string(text)
}

func (n *realNode) ready() bool {
	n.puppet.Say("ready now")
	return strings.Fields(n.puppet.Out.Await("readiness now "))[2] == "yes"
}

func (n *realNode) deployed() bool {
	n.puppet.Say("deployed now")
	return strings.Fields(n.puppet.Out.Await("deployed now "))[2] == "true"
}

// end shuts the node down as a program in its language would at SIGTERM.
func (n *realNode) end(language string) {
	switch language {
	case "Go":
		n.puppet.Say("close 0")
		n.puppet.Out.Expect("closed")
		return
	case "Python":
		n.puppet.Say("quit")
	default:
		n.puppet.Signal(syscall.SIGTERM)
	}
	n.puppet.Exit()
}

// kill kills the puppet and its latest steward, as the end of a container does.
func (n *realNode) kill() {
	pids := strings.Fields(n.file("pids"))
	_ = os.Remove(filepath.Join(n.dir, "pids"))  // the ids may be reused after this call
	_ = n.puppet.Process.Signal(syscall.SIGSTOP) // so that neither reacts to the other's death
	if last := len(pids) - 1; last >= 0 && runs(pids[last]) {
		pid, _ := strconv.Atoi(pids[last])
		_ = syscall.Kill(pid, syscall.SIGKILL)
		awaitGone(n.t, pids[last])
	}
	n.puppet.Kill()
}
