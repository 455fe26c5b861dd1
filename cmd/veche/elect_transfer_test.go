package main

import (
	"fmt"
	"testing"
	"time"

	"veche/internal/daemon/cli"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

const movedAside = "moved Raft's leadership"

// votingStewards starts three stewards that vote, and returns Raft's leader.
func votingStewards(c *testbed.Cluster, flags ...string) *testbed.Member {
	peers := "--peers=" + testbed.List(c.Add("a"), c.Add("b"), c.Add("c"))
	for _, m := range c.Members {
		m.Elect(append([]string{peers, "--listen-client=" + m.ClientAddr()}, flags...)...)
	}
	c.AwaitReady(c.Members...)
	c.Members[0].AwaitVoters(c.Members...)
	return c.Settle()
}

// votingPods is votingStewards with a witness.
func votingPods(c *testbed.Cluster, flags ...string) *testbed.Member {
	k := c.AddKubernetes()
	for _, m := range []*testbed.Member{c.Add("a"), c.Add("b"), c.Add("c")} {
		k.AddPod(m, testbed.Pod{})
		m.Elect(append(flags, k.Witness(), "--insecure-i-understand")...)
	}
	c.AwaitReady(c.Members...)
	c.Members[0].AwaitVoters(c.Members...)
	return c.Settle()
}

// winAndHold makes a member the master of an election for the rest of the test. It returns a function that fails if
// the term has ended, or if a promise was too short for a package to go on.
func winAndHold(c *testbed.Cluster, m *testbed.Member, name string, ttl time.Duration) (check func()) {
	app, lost := m.App(), make(chan string, 1)
	app.Win(name)
	go func() {
		for tick := time.Tick(ttl / 20); ; {
			select {
			case <-tick:
				app.Say("ask 1")
			case line := <-app.Lines:
				var ask, ms int64
				if _, err := fmt.Sscanf(line, "valid %d %d", &ask, &ms); err != nil || ms < ttl.Milliseconds()/5 {
					lost <- line
					return
				}
			}
		}
	}()
	return func() {
		c.Helper()
		if len(lost) > 0 {
			c.Fatalf("the term of %s has ended with %q", m, <-lost)
		}
	}
}

// mustRest fails if the log grows within some seconds, as it does with each new leader.
func mustRest(c *testbed.Cluster) {
	c.Helper()
	c.Pass(4 * time.Second)
	before := c.Leader().Status().Commit
	if c.Pass(5 * time.Second); c.Leader().Status().Commit != before {
		c.Fatal("the cluster has not come to rest")
	}
}

// Goal: leadership leaves a master, but not if an operator has given it. Once the giver has restarted, as in a deploy, it
// leaves again. A lost machine then costs no more than the TTL.
func TestTransfer_LeadershipLeavesTheMaster(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for _, start := range []func(*testbed.Cluster, ...string) *testbed.Member{votingStewards, votingPods} {
		testbed.Virtual(t, 0, func(c *testbed.Cluster) {
			master := start(c)
			check := winAndHold(c, master, "job", 2*time.Second)
			master.MustLog(movedAside)
			giver := c.Settle()
			says(c, cli.OK, "", "transfer", "--to", master.Name, "--endpoints", giver.ClientAddr())
			if mustRest(c); giver == master || c.Leader() != master {
				c.Fatalf("%s leads after %s", c.Leader(), giver)
			}
			giver.Stop()
			giver.Start()
			master.MustLog(movedAside)
			mustRest(c)
			check()
			term, lost := giver.Status().Term, time.Now()
			master.Cut(c.Others(master)...)
			if giver.App().Win("job"); time.Since(lost) > 2050*time.Millisecond || giver.Status().Term != term {
				c.Errorf("the next master has begun after %v, in Raft's term %d after %d", time.Since(lost), giver.Status().Term, term)
			}
		})
	}
}

// Goal: masters that know nothing of each other do not pass leadership round.
func TestTransfer_MastersOnAllMachines(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		term := votingStewards(c).Status().Term
		for _, m := range c.Members {
			defer winAndHold(c, m, m.Name, 2*time.Second)()
		}
		if mustRest(c); c.Leader().Status().Term != term+1 {
			c.Errorf("Raft's term has gone from %d to %d", term, c.Leader().Status().Term)
		}
	})
}

// Goal: a transfer costs no term. Method: disks and links on both sides of the limit.
func TestTransfer_CostsNoTerm(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	for _, x := range testenv.Rows([]struct {
		name                    string
		ttl, other, sync, delay time.Duration // other is the TTL of a further client
		moves                   bool
	}{
		{name: "short TTL", ttl: 500 * ms, sync: 20 * ms, moves: true},
		{name: "short TTL and links", ttl: 500 * ms, delay: 11 * ms, moves: true},
		{name: "short TTL and slow disks", ttl: 500 * ms, sync: 60 * ms},
		{name: "slow disks", ttl: 2000 * ms, sync: 60 * ms, moves: true},
		{name: "another's short TTL", ttl: 2000 * ms, other: 500 * ms, sync: 60 * ms},
		{name: "paused disks", ttl: 2000 * ms, sync: 3000 * ms},
		{name: "far voters", ttl: 2000 * ms, delay: 100 * ms},
	}) {
		t.Run(x.name, func(t *testing.T) {
			testbed.Virtual(t, 0, func(c *testbed.Cluster) {
				master, voters := votingStewards(c, fmt.Sprint("--ttl=", x.ttl)), c.Others()
				if x.other != 0 {
					client := c.Add("client")
					client.Elect("--endpoints="+master.ClientAddr(), fmt.Sprint("--ttl=", x.other))
					defer winAndHold(c, client, "other", x.other)()
				}
				defer winAndHold(c, master, "job", x.ttl)()
				for step := range time.Duration(10) { // a sudden delay could depose the leader
					c.Pass(80 * ms)
					for k, m := range voters {
						m.Delay(x.delay*(step+1)/10, voters[(k+1)%3])
					}
				}
				for _, m := range voters {
					m.SlowDisk(x.sync)
					defer m.HealDisk()
				}
				if c.Pass(6 * time.Second); (c.Leader(voters...) != master) != x.moves {
					c.Errorf("%s leads, and the master is %s", c.Leader(voters...), master)
				}
			})
		})
	}
}
