package main

import (
	"errors"
	"os"
	"testing"

	"veche/internal/daemon/cli"
	"veche/internal/dev/child"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

func TestFounding_WaitsForAllAndSaysForWhom(t *testing.T) {
	t.Parallel()
	// Two of three founders elect nobody, however long they wait; each names the third.
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		addFounders(c, 3)
		n3 := c.Members[2]
		for _, m := range c.Members[:2] {
			m.Serve()
		}
		for _, m := range c.Members[:2] {
			m.MustLog("n3 (" + n3.PeerAddr() + ") has not answered: start it")
		}
		for _, v := range c.Views()[:2] {
			if v.Err != "" || v.LeaderID != "" || v.Term != 0 {
				c.Errorf("%s is in term %d with the leader %q (%s)", v.Name, v.Term, v.LeaderID, v.Err)
			}
		}
		n3.Serve()
		c.Settle()
	})
}

func TestFounding_EmptyMajorityLeavesTheLastCopyWhole(t *testing.T) {
	t.Parallel()
	// Two of three disks are lost, and the two servers start first, with the command line
	// that founded the cluster. They must neither found another one nor empty the third.
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		n1, n3 := c.Members[0], c.Members[2]
		n1.Put("kept", "1", 0)
		c.Settle()
		for _, m := range c.Members {
			m.Kill()
		}
		for _, m := range c.Members[:2] {
			m.Wipe()
			m.Start()
		}
		for _, m := range c.Members[:2] {
			m.MustLog("n3 (" + n3.PeerAddr() + ") has not answered: start it")
		}
		n3.Start()
		for _, m := range c.Members[:2] {
			m.MustExitWith(cli.Failed, "--join")
		}
		n3.Kill()
		if code, text := runRecover(c, "yes\n", "--data-dir", n3.Dir()); code != cli.OK {
			c.Fatalf("recover ended with %d: %s", code, text)
		}
		n3.Start()
		n3.Put("more", "1", 0)
		n3.MustHave("kept", "1")
	})
}

func TestFounding_NoneBesideMembersThatJoinedLater(t *testing.T) {
	t.Parallel()
	// A cluster has grown to five, and all its three founders lose their disks. They must
	// not found another one while the two others run, who hold all data.
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		n1 := c.Members[0]
		founders := c.Members
		n4 := addVoter(c, "n4", founders...)
		addVoter(c, "n5", founders...)
		n1.Put("kept", "1", 0)
		c.Settle()
		for _, m := range founders {
			m.Kill()
			m.Wipe()
		}
		for _, m := range founders {
			m.Start()
		}
		for _, m := range founders {
			m.MustExitWith(cli.Failed, "--join")
		}
		n4.Kill()
		if code, text := runRecover(c, "yes\n", "--data-dir", n4.Dir()); code != cli.OK {
			c.Fatalf("recover ended with %d: %s", code, text)
		}
		n4.Start()
		n4.MustHave("kept", "1")
	})
}

func TestServe_MachinesComeBackElsewhere(t *testing.T) {
	// All servers are stopped, and start at other addresses. The list says where.
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		n1, n2, n3 := c.Members[0], c.Members[1], c.Members[2]
		n1.Put("before", "1", 0)
		for _, m := range c.Members {
			m.Kill()
			m.IP = m.IP.Next().Next().Next()
		}
		for _, m := range c.Members {
			m.Serve("--initial-cluster=" + testbed.List(c.Members...))
		}
		c.Settle()
		n1.MustHave("before", "1")
		c.Until("the members are known by their new addresses", func() bool {
			_, list := runAt(c, n1, "member", "list")
			return child.HasAll(list, n1.PeerAddr(), n2.PeerAddr(), n3.PeerAddr())
		})
	})
}

func TestServe_OlderCopyIsNoticedAndRepaired(t *testing.T) {
	t.Parallel()
	// A data directory is put back from a copy that was made before later writes.
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		n1, n2, n3 := c.Members[0], c.Members[1], c.Members[2]
		n1.Put("in the copy", "1", 0)
		n1.Stop()
		copied := copyOfDir(c, n1)
		n1.Start()
		c.Settle()
		n2.Put("later", "1", 0)
		c.Settle()
		n1.Kill()
		n1.Wipe()
		testenv.Check(c, os.Rename(copied, n1.Dir()))
		n1.Start()
		n1.MustLog("does not vote until its log is whole")
		n1.MustLog("has a whole log again")
		n2.Kill()
		c.Settle(n1, n3)
		n1.MustHave("later", "1")
	})
}

func TestServe_WipedDiskIsRefused(t *testing.T) {
	// A server that comes back under its name with an empty disk has forgotten
	// its votes: it must stop by itself, with code 1 and a sentence that says
	// what to do.
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		wiped := c.Follower()
		wiped.Kill()
		wiped.Wipe()
		wiped.Start()
		wiped.MustExitWith(cli.Failed, "veche member replace "+wiped.Name, "--join")
		if _, err := os.Stat(wiped.Dir()); !errors.Is(err, os.ErrNotExist) {
			c.Errorf("a refused start left a data directory: %v", err)
		}
	})
}
