package main

import (
	"os"
	"strings"
	"testing"
	"time"

	"veche/internal/daemon/cli"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// Goal: commands pass over a stuck member, and name the cause if there is no leader.
func TestStuckMember_CommandsMoveOn(t *testing.T) {
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		leader, stuck := c.Leader(), c.Follower()
		stuck.HangMachine()
		defer stuck.HealMachine()
		leader.Put("k", "first", 0)
		c.Pass(5 * time.Second)
		both, began := "--endpoints="+testbed.Endpoints(stuck, leader), time.Now()
		says(c, cli.OK, "first", "get", "k", both)
		says(c, cli.OK, "", "del", "k", both)
		says(c, cli.OK, "from "+leader.Name, "backup", c.TempDir()+"/backup", both)
		says(c, cli.OK, "", "transfer", "--to", c.Others(leader, stuck)[0].Name, both)
		if took := time.Since(began); took > 5*time.Second {
			c.Errorf("the commands took %v", took)
		}
		stuck.HealMachine()
		stuck.Cut(c.Others(stuck)...)
		c.Pass(5 * time.Second)
		says(c, cli.Failed, "no leader", "get", "k", "--timeout=2s", "--endpoints="+stuck.ClientAddr())
	})
}

// keepsTerm plays an application for some time, and reports whether it has always had a promise and was not stopped.
func keepsTerm(c *testbed.Cluster, app *testbed.Application, d time.Duration) bool {
	for end := time.Now().Add(d); time.Now().Before(end); c.Pass(time.Second / 4) {
		app.Say("ask 1")
		for line := ""; !strings.HasPrefix(line, "valid 1 "); {
			if line = app.MustHear(); line == "valid 1 0" || strings.HasPrefix(line, "stop ") {
				return false
			}
		}
	}
	return true
}

// Goal: a steward keeps its term when its server is stuck. Method: each server in turn, so also the leader.
func TestStuckMember_StewardMovesOn(t *testing.T) {
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		servers, master := c.Others(), c.Add("a")
		app := master.Elect("--endpoints="+testbed.Endpoints(servers...), "--ttl=10s")
		app.Win("job")
		for i, stuck := range servers {
			stuck.HangMachine()
			servers[(i+1)%3].Put("k", "v", 0)
			kept := keepsTerm(c, app, 12*time.Second)
			if stuck.HealMachine(); !kept || !keepsTerm(c, app, 3*time.Second) {
				c.Fatalf("the term has ended with %s", stuck)
			}
		}
		master.MustLog("moved to another endpoint")
	})
}

// Goal: a steward that votes has no other server. It outlasts a follower's hung disk, and ends its term if its voter applies nothing.
func TestStuckMember_VotingSteward(t *testing.T) {
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		all := []*testbed.Member{c.Add("a"), c.Add("b"), c.Add("c")}
		for _, m := range all {
			m.Elect("--peers="+testbed.List(all...), "--ttl=10s")
		}
		all[0].App().Win("first")
		if strings.Contains(all[0].Log(), "LEADS") { // see TestPausedDisks_VotingStewardThatLeads
			all[0], all[1] = all[1], all[0]
		}
		master, app := all[0], all[0].App()
		app.Win("job")
		master.HangDisk()
		all[1].App().Win("another")
		kept := keepsTerm(c, app, 15*time.Second)
		if master.HealDisk(); !kept {
			c.Fatal("a hung disk has ended the term")
		}
		master.MustLog("for its disk")
		master.HangMachine()
		defer master.HealMachine()
		all[2].App().Win("other")
		if keepsTerm(c, app, 10*time.Second) {
			c.Fatal("the term has outlasted its renewals")
		}
		app.AwaitUnready("its state machine")
		all[2].App().Win("job")
		master.MustLog("its own voter is stuck")
	})
}

// Goal: a steward whose directory is deleted says so, and the election goes on without it.
func TestStuckMember_StewardWithoutDirectory(t *testing.T) {
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		all := []*testbed.Member{c.Add("a"), c.Add("b"), c.Add("c")}
		for _, m := range all {
			m.Elect("--peers=" + testbed.List(all...))
		}
		all[0].App().Win("job")
		c.Pass(time.Second / 2)
		testenv.Check(c, os.RemoveAll(all[0].Dir()))
		if keepsTerm(c, all[0].App(), 10*time.Second) {
			c.Fatal("the voter still serves its steward")
		}
		all[0].App().AwaitUnready("deleted")
		all[1].App().Win("job")
	})
}

// Goal: an ephemeral candidate whose voter is stuck keeps its term, is not ready, and passes its vote on.
func TestStuckMember_EphemeralSteward(t *testing.T) {
	testenv.Long(t)
	for cause, fault := range map[string][2]func(*testbed.Member){
		"its state machine": {(*testbed.Member).HangMachine, (*testbed.Member).HealMachine},
		"for its disk":      {(*testbed.Member).HangDisk, (*testbed.Member).HealDisk},
	} {
		testbed.Options{Secret: true}.Virtual(t, 0, func(c *testbed.Cluster) {
			all := []*testbed.Member{c.Add("a"), c.Add("b"), c.Add("c"), c.Add("d")}
			k := c.AddKubernetes()
			start := func(m *testbed.Member) {
				k.AddPod(m, testbed.Pod{})
				m.Elect(k.Witness(), "--ttl=10s")
			}
			for _, m := range all[:3] {
				start(m)
			}
			c.AwaitReady(all[:3]...)
			master, app := all[0], all[0].App()
			master.AwaitVoters(all[:3]...)
			app.Win("job")
			fault[0](master)
			defer fault[1](master)
			all[1].App().Win("other")
			kept := keepsTerm(c, app, 12*time.Second)
			all[1].MustLog("a is stuck", cause)
			app.AwaitUnready("voter of this candidate is stuck")
			start(all[3])
			if !kept || !keepsTerm(c, app, 25*time.Second) {
				c.Fatal("the term has ended")
			}
			all[1].AwaitVoters(all[1:]...)
			app.AwaitUnready("stuck")
			fault[1](master)
			c.AwaitReady(master)
		})
	}
}
