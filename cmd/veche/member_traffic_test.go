package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/daemon"
	"veche/internal/daemon/cli"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/raft"
)

// healthyAfter is when the leader of a new cluster has seen its voters for long enough to remove one.
const healthyAfter = 5 * time.Second

// replaceByNewcomer runs veche member replace, and starts the new server once it is added.
// It returns that server and what the command has said.
func replaceByNewcomer(c *testbed.Cluster, old *testbed.Member) (*testbed.Member, string) {
	c.Helper()
	stay, fresh := c.Others(old), c.Add("fresh")
	said := awaitingNewcomer(c.Context(), c, stay[0], "member", "replace", old.Name, fresh.PeerAddr())
	fresh.Serve("--join", testbed.Endpoints(stay...))
	text := <-said
	if !strings.HasPrefix(text, "0 ") {
		c.Fatalf("it has ended with %s", text)
	}
	mustBeRemoved(old)
	fresh.AwaitVoters(c.Others(old)...)
	return fresh, text
}

func mustBeRemoved(m *testbed.Member) {
	m.MustExitWith(daemon.ExitRemoved, m.Name+" was removed from the cluster")
}

// mustStillLead fails the test unless a member has led without a break since a term began.
func mustStillLead(c *testbed.Cluster, leader *testbed.Member, term uint64) {
	c.Helper()
	r := leader.Status()
	if r.Role != "leader" {
		c.Errorf("%s has become a %s", leader, r.Role)
	}
	if r.Term != term {
		c.Errorf("%s has led in term %d, and is now in term %d", leader, term, r.Term)
	}
}

// mustTakeNoWrite fails the test if a member acknowledges a put.
func mustTakeNoWrite(c *testbed.Cluster, m *testbed.Member) {
	c.Helper()
	ctx, cancel := context.WithTimeout(c.Context(), time.Second)
	defer cancel()
	if _, err := kvOf(m).Put(ctx, &pb.PutRequest{Key: []byte("never")}); err == nil {
		c.Errorf("%s has acknowledged a write", m)
	}
}

// Goal: a follower is replaced by a server that needs a snapshot, without an election or a final error for clients.
func TestTraffic_FollowerIsReplaced(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	withShortLogs.Virtual(t, 3, func(c *testbed.Cluster) {
		c.Pass(healthyAfter)
		leader, old := c.Leader(), c.Follower()
		term, x := leader.Status().Term, startTraffic(c, c.Others(old)...)
		cutLog(c, leader)
		fresh, _ := replaceByNewcomer(c, old)
		fresh.MustLog("loads the snapshot of")
		c.Pass(time.Second)
		mustStillLead(c, leader, term)
		x.mustAllBeRepeatable()
		x.finish(c.Others(old)...)
	})
}

// Goal: the leader is removed without a final error for the clients of the others, and stays out at its next start.
func TestTraffic_LeaderIsRemoved(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	testbed.Virtual(t, 4, func(c *testbed.Cluster) {
		c.Pass(healthyAfter)
		leader := c.Leader()
		stay := c.Others(leader)
		x := startTraffic(c, stay...)
		mustRunAt(c, stay[0], "member", "remove", leader.Name)
		mustBeRemoved(leader)
		x.awaitWrites()
		x.mustAllBeRepeatable()
		leader.Start()
		mustBeRemoved(leader)
		x.finish(stay...)
	})
}

// Goal: a server that needs a snapshot joins with one command and causes no election. That command starts it again.
func TestTraffic_ServerJoins(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	withShortLogs.Virtual(t, 3, func(c *testbed.Cluster) {
		leader := c.Leader()
		term, x := leader.Status().Term, startTraffic(c, c.Members...)
		cutLog(c, leader)
		fresh := addVoter(c, "fresh", c.Members...)
		fresh.MustLog("loads the snapshot of")
		mustStillLead(c, leader, term)
		fresh.Kill()
		fresh.Start()
		x.finish(c.Members...)
	})
}

// Goal: a leader that is told to stop hands over and ends without an error, five times in a row.
func TestTraffic_StoppedLeaderHandsOver(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		x := startTraffic(c, c.Members...)
		for range 5 {
			leader := c.Leader()
			leader.Stop()
			leader.MustLog("begins to hand over")
			x.awaitWrites()
			c.StartAll()
			leader.Put("back", "", 0)
		}
		x.finish(c.Members...)
	})
}

// Goal: at feature level 1 a replacement takes two steps, and the level rises only with the last member's.
func TestTraffic_TwoFeatureLevels(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	testbed.Options{Flags: []string{"--level=1"}}.Virtual(t, 3, func(c *testbed.Cluster) {
		c.Pass(healthyAfter)
		old := c.Follower()
		x := startTraffic(c, c.Others(old)...)
		if _, said := replaceByNewcomer(c, old); !strings.Contains(said, "so this takes two steps") {
			c.Errorf("it has not taken two steps: %s", said)
		}
		members := c.Others(old)
		for _, m := range members {
			if level := c.Settle(members...).Status().Level; level != 1 {
				c.Errorf("before %s is upgraded, the level is %d", m, level)
			}
			m.Stop()
			m.Flags = append(m.Flags, fmt.Sprint("--level=", raft.LevelNow))
			m.Start()
			m.Put("upgraded", m.Name, 0)
		}
		c.Until("the level rises", func() bool { return c.Leader(members...).Status().Level == int(raft.LevelNow) })
		x.finish(members...)
	})
}

// Goal: a member with an empty disk reports the cause and accepts no write. The others keep serving, and the
// member rejoins if its old disk is put back.
func TestTraffic_FollowerIsWiped(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		wiped, x := c.Follower(), startTraffic(c, c.Members...)
		wiped.Kill()
		kept := copyOfDir(c, wiped)
		wiped.Wipe()
		wiped.Start()
		mustTakeNoWrite(c, wiped)
		wiped.MustExitWith(cli.Failed, "data directory")
		x.awaitWrites()
		testenv.Check(c, errors.Join(os.RemoveAll(wiped.Dir()), os.Rename(kept, wiped.Dir())))
		wiped.Start()
		x.finish(c.Members...)
	})
}

// Goal: if the leader alone survives, its recovery loses no acknowledged write. A lost member that returns
// takes none, and follows no leader, while two new servers join.
func TestTraffic_MajorityIsLostForGood(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	withShortLogs.Virtual(t, 3, func(c *testbed.Cluster) {
		survivor, x := c.Leader(), startTraffic(c, c.Members...)
		cutLog(c, survivor)
		x.awaitWrites()
		lost := c.Others(survivor)
		lost[0].Kill()
		lost[1].Kill()
		survivor.Stop()
		says(c, cli.OK, "committed for certain", "recover", "--yes", "--data-dir", survivor.Dir())
		survivor.Start()
		survivor.Put("alone", "", 0)
		lost[1].Start()
		survivor.MustLog("another cluster")
		voters := []*testbed.Member{survivor}
		for _, name := range []string{"n4", "n5"} {
			m := c.Add(name)
			m.Serve("--join", survivor.ClientAddr())
			voters = append(voters, m)
			m.AwaitVoters(voters...)
		}
		mustTakeNoWrite(c, lost[1])
		if leader := lost[1].Status().Leader; leader.ID != 0 {
			c.Errorf("the lost member follows %s", leader.Name)
		}
		lost[1].Kill()
		x.finish(voters...)
	})
}
