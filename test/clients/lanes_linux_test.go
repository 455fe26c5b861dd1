//go:build system || clients

package clients

import (
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"veche/elect"
	"veche/internal/dev/testenv"
)

// container is a puppet that is the master of "job" through a real steward, whose life lane is open.
type container struct {
	*peer
	service
	dir      string
	pid      int
	lanePort uint16
}

func startContainer(t *testing.T, ttl time.Duration, env, puppet []string) *container {
	c := &container{service: startService(t, "--log-level=debug"), dir: t.TempDir()}
	script := fmt.Sprintf("#!/bin/sh\nexec '%s' \"$@\" --name=a --endpoints=%s --ttl=%v --log-level=debug --log-format=text 2>>'%s/log'\n", c.program, c.endpoint, ttl, c.dir)
	must(t, exec.Command("sh", "-c", `printf %s "$1" >"$0" && chmod +x "$0"`, c.dir+"/veche", script).Run()) // no child of this process may have it open
	cmd := exec.Command(puppet[0], puppet[1:]...)
	cmd.Env = slices.Concat(os.Environ(), env, []string{"VECHE_PROGRAM=" + c.dir + "/veche", "TMPDIR=" + c.dir})
	c.run(t, cmd)
	c.next("ready")
	c.write("lead job")
	c.next("started", "job")
	var from []string
	c.await("a lane", func() bool {
		from = regexp.MustCompile(`a life lane is open.* from=(\S+)`).FindStringSubmatch(c.stewardLog())
		return from != nil
	})
	c.lanePort = netip.MustParseAddrPort(from[1]).Port()
	return c
}

// run starts the application. A failed test shows the log of its steward.
func (c *container) run(t *testing.T, cmd *exec.Cmd) {
	c.peer = startPeer(t, cmd)
	c.pid = cmd.Process.Pid
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the steward wrote:\n%s", c.stewardLog())
		}
	})
}

func (c *container) stewardLog() string {
	text, _ := os.ReadFile(filepath.Join(c.dir, "log")) // it may not exist yet
	return string(text)
}

func (c *container) await(what string, done func() bool) {
	c.t.Helper()
	if !testenv.Await(hang, 5*time.Millisecond, done) {
		c.t.Fatalf("waited in vain for %s", what)
	}
}

func (c *container) steward() int {
	pid := descendant(c.pid, "--stdio")
	if pid == 0 {
		c.t.Fatal("the puppet has no steward")
	}
	return pid
}

// laneIsOpen reports whether the kernel has the first lane as an established connection.
func (c *container) laneIsOpen() bool {
	table, err := os.ReadFile("/proc/net/tcp")
	must(c.t, err)
	return regexp.MustCompile(fmt.Sprintf(`:%04X \w+:%04X 01 `, c.lanePort, netip.MustParseAddrPort(c.endpoint).Port())).Match(table)
}

// kill kills application and steward, so that neither sees the other's death.
func (c *container) kill() {
	pids := []int{c.steward(), c.pid}
	signalAll(syscall.SIGSTOP, pids...)
	signalAll(syscall.SIGKILL, pids...)
}

// killSteward kills the steward alone, and waits until the package works with the next one.
func (c *container) killSteward() {
	signalAll(syscall.SIGKILL, c.steward())
	c.next("ended", "job")
	c.write("lead other")
	c.next("started", "other")
}

// holdLanes tests how a package holds the life lanes. With a TTL of an hour, only a proof frees the election.
func holdLanes(t *testing.T, env []string, puppet ...string) {
	const revoked = "revoked the lease of a steward"
	t.Run("both killed", func(t *testing.T) {
		c := startContainer(t, time.Hour, env, puppet)
		c.kill()
		c.server.MustLog(revoked)
		awaitQueue(t, c.start(t, elect.Config{}), "job")
	})
	t.Run("steward killed, and the application later", func(t *testing.T) {
		c := startContainer(t, time.Hour, env, puppet)
		c.killSteward()
		if !c.laneIsOpen() {
			t.Fatal("the lane has ended while the application lives")
		}
		awaitQueue(t, c.start(t, elect.Config{}), "job", "a")
		signalAll(syscall.SIGKILL, c.pid)
		awaitQueue(t, c.start(t, elect.Config{}), "job")
	})
	t.Run("the descriptor is closed a TTL after the steward's end", func(t *testing.T) {
		const ttl = 4 * time.Second
		c := startContainer(t, ttl, env, puppet)
		began := time.Now()
		c.killSteward()
		if c.await("the lane's end", func() bool { return !c.laneIsOpen() }); time.Since(began) < ttl {
			t.Errorf("the lane has ended after %v", time.Since(began))
		}
	})
	t.Run("both killed while the term has programs", func(t *testing.T) {
		c := startContainer(t, time.Hour, env, puppet)
		c.write("run job")
		c.await("the watchdog", func() bool { return descendant(c.steward(), "watchdog") != 0 })
		c.kill()
		c.server.MustLog("proves nothing")
		awaitQueue(t, c.start(t, elect.Config{}), "job", "a")
	})
	t.Run("both killed after a term with programs", func(t *testing.T) {
		c := startContainer(t, time.Hour, env, puppet)
		c.write("run job")
		c.await("the watchdog", func() bool { return descendant(c.steward(), "watchdog") != 0 })
		c.write("withdraw job")
		c.next("ended", "job")
		c.write("finish job")
		c.await("the term's end", func() bool { return strings.Contains(c.stewardLog(), "term ended") })
		c.write("lead other")
		c.next("started", "other")
		c.kill()
		c.server.MustLog(revoked)
	})
}

// Goal: the life lane ends when application and steward have both died, and no sooner.
// Method: a puppet with a real steward and server is killed in parts.
func TestGo_HoldsTheLanes(t *testing.T) {
	t.Parallel()
	self, err := os.Executable()
	must(t, err)
	holdLanes(t, nil, self, "puppet")
}
