//go:build clients

package clients

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/testenv"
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
				names, peers, nodes := []string{"a", "b", "c", "d"}, map[string]string{}, map[string]*ephemeralNode{}
				for i, address := range freeAddresses(t, len(names)) {
					peers[names[i]] = address
				}
				for _, name := range names {
					nodes[name] = startEphemeralNode(t, program(name, peers))
					if name == "a" && nodes[name].ready() {
						t.Fatal("the first node is ready alone")
					}
				}
				voters := awaitThreeVoters(t, nodes)
				for _, n := range nodes {
					n.awaitReady()
				}
				leaver, victim := nodes[voters[0]], nodes[voters[1]]
				leaver.end(language)
				leaver.kill()
				victim.kill()
				for _, n := range nodes {
					if n != leaver && n != victim {
						n.awaitReady()
					}
				}
			})
		})
	}
	all.Wait()
}

// awaitThreeVoters returns the names of the voters, once the four founders have dropped one.
func awaitThreeVoters(t *testing.T, nodes map[string]*ephemeralNode) []string {
	change := regexp.MustCompile(`changed the voters.* to=(\w,\w,\w)\s`)
	for begun := time.Now(); time.Since(begun) < 2*hang; <-time.After(100 * time.Millisecond) {
		for _, n := range nodes {
			if match := change.FindStringSubmatch(n.file("log")); match != nil {
				return strings.Split(match[1], ",")
			}
		}
	}
	t.Fatal("no log names three voters")
	return nil
}

// ephemeralNode is a puppet with a real steward.
type ephemeralNode struct {
	*player
	dir string // has the log, and the process ids of the stewards
}

func startEphemeralNode(t *testing.T, puppet puppetProgram) *ephemeralNode {
	dir := t.TempDir()
	script := filepath.Join(dir, "veche") // if this process wrote it, a fork could keep it busy
	runIn(t, ".", nil, "sh", "-c", `printf %s "$1" >"$0" && chmod +x "$0"`, script,
		"#!/bin/sh\necho $$ >>\"$TMPDIR/pids\"\nexec \"$REAL_PROGRAM\" \"$@\" 2>>\"$TMPDIR/log\"\n")
	cmd := exec.Command(puppet.command[0], puppet.command[1:]...)
	cmd.Env = slices.Concat(os.Environ(), puppet.env, []string{"TMPDIR=" + dir, "VECHE_PROGRAM=" + script, "REAL_PROGRAM=" + testenv.Veche(t)})
	n := &ephemeralNode{&player{t: t, puppet: startPeer(t, cmd), process: cmd.Process}, dir}
	t.Cleanup(func() {
		n.kill()
		if t.Failed() {
			t.Logf("the log of a steward:\n%s", n.file("log"))
		}
	})
	n.step("event ready")
	return n
}

func (n *ephemeralNode) file(name string) string {
	text, _ := os.ReadFile(filepath.Join(n.dir, name)) // it is missing before the first steward
	return string(text)
}

func (n *ephemeralNode) ready() bool {
	n.step("call ready now")
	return n.puppet.next("readiness", "now")[2] == "yes"
}

func (n *ephemeralNode) awaitReady() {
	for begun := time.Now(); !n.ready(); <-time.After(100 * time.Millisecond) {
		if time.Since(begun) > 2*hang {
			n.t.Fatal("the node does not become ready")
		}
	}
}

// end shuts the node down as a program in its language would at SIGTERM.
func (n *ephemeralNode) end(language string) {
	switch language {
	case "Go":
		n.steps("call close 0", "event closed")
		return
	case "Python":
		n.step("call quit")
	default:
		must(n.t, n.process.Signal(syscall.SIGTERM))
	}
	n.step("gone " + strconv.Itoa(n.process.Pid))
}

// kill kills the puppet and its latest steward, as the end of a container does.
func (n *ephemeralNode) kill() {
	pids := strings.Fields(n.file("pids"))
	_ = os.Remove(filepath.Join(n.dir, "pids")) // the ids may be reused after this call
	_ = n.process.Signal(syscall.SIGSTOP)       // so that neither reacts to the other's death
	if last := len(pids) - 1; last >= 0 && runs(pids[last]) {
		pid, _ := strconv.Atoi(pids[last])
		_ = syscall.Kill(pid, syscall.SIGKILL)
		n.step("gone " + pids[last])
	}
	_ = n.process.Kill()
}
