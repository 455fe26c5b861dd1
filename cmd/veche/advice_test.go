package main

import (
	"path/filepath"
	"strings"
	"testing"

	"veche/internal/daemon"
	"veche/internal/daemon/datadir"
	"veche/internal/daemon/server"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// Goal: if only one server was restored, no message leads to an empty cluster or drops the restored
// data. Method: start the two others empty, and follow their advice. Then restore one again.
func TestAdvice_OnlyOneWasRestored(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		addFounders(c, 3)
		n1, n2, n3 := c.Members[0], c.Members[1], c.Members[2]
		file := savedWith(c, 7, 1)
		restoreAnew(c, n1, file)
		n2.Serve()
		n3.Serve()
		for _, m := range c.Others(n1) {
			m.MustLog("n1 was restored from a backup, and this server was not")
		}
		restoreAnew(c, n2, file)
		c.Settle()
		n3.MustHave("k0", "1")
		restoreAnew(c, n1, file)
		n1.MustLog("keep this data directory")
	})
}

// Goal: a removed server deletes nothing, advises no deletion, and names what else its directory
// holds. Method: remove a member in the process that has made its directory, and start it again.
func TestAdvice_RemovedMemberKeepsItsFiles(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		n1, n3 := c.Members[0], c.Members[2]
		n3.Put("k", "1", 0)
		dir := n3.Dir()
		for _, name := range []string{"not-adopted-1", "set-aside", "before-veche"} {
			writeFile(c, filepath.Join(dir, name, "file"), nil)
		}
		if text := mustRunAt(c, n1, "member", "remove", "n3"); strings.Contains(text, "delete") {
			c.Errorf("the command says %s", text)
		}
		for range 2 {
			n3.MustExitWith(daemon.ExitRemoved, "before-veche, not-adopted-1, set-aside")
			if err := n3.Exit(); strings.Contains(err.Error(), "delete") || !datadir.Exists(dir, "identity") {
				c.Fatalf("it ended with %q; its log is kept: %v", err, datadir.Exists(dir, "identity"))
			}
			n3.Start()
		}
	})
}

// Goal: an endpoint that is silent does not count as a further member. Method: ask all three, of
// which one has told no client address.
func TestStatus_CountsEachMemberOnce(t *testing.T) {
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		var reports []*server.StatusReport
		endpoints := threeMembers(c, func(r []*server.StatusReport) { r[2].Role, reports = "", r })
		reports[0].Members[2].Client = ""
		out := says(c, statusDegraded, "; 2 of 3 members answer\n", "status", "--endpoints", strings.Join(endpoints, ","))
		if strings.Contains(out, "other endpoint") {
			c.Error(out)
		}
		says(c, statusDegraded, "; 2 of 3 members answer, and other endpoints do not\n", "status", "--endpoints", strings.Join(append(endpoints, deadEndpoint(c)), ","))
	})
}
