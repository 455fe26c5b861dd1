//go:build clients

package clients

import (
	"os"
	"path/filepath"
	"regexp"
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
// vote over. Method: four puppets found a cluster of three voters. One voter shuts down, and what is left of
// it is killed at once, as in a container. So is a second voter. The other two are a majority only if the
// fourth has got the vote. A first start mostly waits, so all languages run at once.
func TestEphemeral_ReadinessAndHandOver(t *testing.T) {
	t.Parallel()
	var all sync.WaitGroup
	for language, program := range ephemeralPuppets(t) {
		all.Go(func() {
			t.Run(language, func(t *testing.T) {
				c, peers, nodes := testbed.Processes(t, 0), map[string]string{}, map[string]*ephemeralNode{}
				for _, name := range []string{"a", "b", "c", "d"} {
					peers[name] = c.Add(name).PeerAddr()
				}
				for _, m := range c.Members {
					nodes[m.Name] = newEphemeralNode(t, m, program(m.Name, peers))
					if m.Name == "a" && nodes[m.Name].ready() {
						t.Fatal("the first node is ready alone")
					}
				}
				voters := awaitThreeVoters(c, nodes)
				for name, n := range nodes {
					c.Until(name+" is ready", n.ready)
					c.Until(name+" lets its deploy go on", n.deployed)
				}
				leaver, victim := nodes[voters[0]], nodes[voters[1]]
				leaver.end(language)
				leaver.kill()
				victim.kill()
				for name, n := range nodes {
					if n != leaver && n != victim {
						c.Until(name+" is ready", n.ready)
					}
				}
			})
		})
	}
	all.Wait()
}

// awaitThreeVoters returns the names of the voters, once the four founders have dropped one.
func awaitThreeVoters(c *testbed.Cluster, nodes map[string]*ephemeralNode) []string {
	change := regexp.MustCompile(`changed the voters.* to=(\w,\w,\w)\s`)
	var match []string
	c.Until("a log names three voters", func() bool {
		return slices.ContainsFunc(c.Members, func(m *testbed.Member) bool {
			match = change.FindStringSubmatch(nodes[m.Name].file("log"))
			return match != nil
		})
	})
	return strings.Split(match[1], ",")
}

// ephemeralNode is a puppet with a real steward.
type ephemeralNode struct {
	t      *testing.T
	puppet *child.Process
	dir    string // has the log, and the process ids of the stewards
}

// newEphemeralNode makes a puppet the process of a member.
func newEphemeralNode(t *testing.T, m *testbed.Member, puppet puppetProgram) *ephemeralNode {
	dir, script := t.TempDir(), writeScript(t, `echo $$ >>"$TMPDIR/pids"; exec "$REAL_PROGRAM" "$@" --log-format=text 2>>"$TMPDIR/log"`)
	m.Env = slices.Concat(puppet.env, []string{"TMPDIR=" + dir, "VECHE_PROGRAM=" + script, "REAL_PROGRAM=" + m.Program})
	n := &ephemeralNode{t, m.Exec(puppet.command...), dir}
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

func (n *ephemeralNode) file(name string) string {
	text, _ := os.ReadFile(filepath.Join(n.dir, name)) // it is missing before the first steward
	return string(text)
}

func (n *ephemeralNode) ready() bool {
	n.puppet.Say("ready now")
	return strings.Fields(n.puppet.Out.Await("readiness now "))[2] == "yes"
}

func (n *ephemeralNode) deployed() bool {
	n.puppet.Say("deployed now")
	return strings.Fields(n.puppet.Out.Await("deployed now "))[2] == "true"
}

// end shuts the node down as a program in its language would at SIGTERM.
func (n *ephemeralNode) end(language string) {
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
func (n *ephemeralNode) kill() {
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
