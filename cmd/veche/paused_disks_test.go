package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// Goal: disks that pause end no lease and no session, also if one pauses first. If that is the leader's, it has given
// way by then, and cannot store its successor's term. Method: clients at all members, and writes beyond a probe's size.
func TestPausedDisks_OneAfterTheOther(t *testing.T) {
	t.Parallel()
	for _, leads := range []bool{true, false} {
		for _, lead := range testenv.Rows([]time.Duration{1800 * time.Millisecond, 500 * time.Millisecond, 4 * time.Second}) {
			t.Run(fmt.Sprint("leader=", leads, ",", lead), func(t *testing.T) {
				testbed.Options{ZooKeeper: true}.Virtual(t, 3, func(c *testbed.Cluster) {
					leader, first := c.Leader(), c.Follower()
					if leads {
						first = leader
					}
					tenants := []*tenant{newTenant(c, 0), newTenant(c, 1), newTenant(c, 2)}
					c.Pass(time.Second + rand.N(tenantTTL/3))
					first.HangDisk()
					for range lead / (100 * time.Millisecond) {
						c.Others(first)[0].Put("load", strings.Repeat("v", 10_000), 0)
						c.Pass(100 * time.Millisecond)
					}
					if gaveWay := c.Leader() != leader; gaveWay != (leads && lead > time.Second) {
						c.Errorf("the leader has given way: %v", gaveWay)
					}
					for _, m := range c.Others(first) {
						m.HangDisk()
					}
					c.Pass(3 * tenantTTL / 2)
					for _, m := range c.Members {
						m.HealDisk()
						c.Pass(time.Second)
					}
					for _, x := range tenants {
						if lost := x.lost.Load(); lost != nil {
							c.Errorf("%s has lost %s", x, *lost)
						} else if x.moved.Load() {
							c.Errorf("%s was sent away", x)
						}
					}
				})
			})
		}
	}
}

// Goal: a steward that votes keeps a term of the default TTL if its voter leads with a hung disk, and if the other
// disks then pause too.
func TestPausedDisks_VotingStewardThatLeads(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		all := []*testbed.Member{c.Add("a"), c.Add("b"), c.Add("c")}
		for _, m := range all {
			m.Elect("--peers="+testbed.List(all...), "--log-level=debug")
		}
		all[0].App().Win("first")
		all[0].App().Say("withdraw first") // or its voter might transfer leadership
		c.Pass(3 * time.Second)
		leads := func(m *testbed.Member) bool { return strings.Contains(m.Log(), "LEADS") }
		master := all[slices.IndexFunc(all, leads)]
		app, others := master.App(), c.Others(master)
		app.Win("job")
		master.HangDisk()
		defer master.HealDisk()
		others[0].App().Win("another")
		if !keepsTerm(c, app, 5*time.Second) || !slices.ContainsFunc(others, leads) || strings.Contains(master.Log(), movedAside) {
			c.Fatal("the term has ended, or the voter has not given way for its disk")
		}
		for _, m := range others {
			m.HangDisk()
			defer m.HealDisk()
		}
		if !keepsTerm(c, app, 10*time.Second) {
			c.Fatal("the pause of all disks has ended the term")
		}
	})
}

// Goal: a leader does not give way to disks that have paused since their latest test. Method: a single write waits at
// the leader, so only tests use the other disks. Those pause between two tests, or after they have resumed briefly.
func TestPausedDisks_LeaderTrustsNoOldTest(t *testing.T) {
	t.Parallel()
	for name, pausedBefore := range map[string]bool{"between two tests": false, "again": true} {
		t.Run(name, func(t *testing.T) {
			testbed.Virtual(t, 3, func(c *testbed.Cluster) {
				leader := c.Leader()
				others := func(do func(*testbed.Member), then time.Duration) {
					for _, m := range c.Others(leader) {
						do(m)
					}
					c.Pass(then)
				}
				c.Pass(5 * time.Second)
				term := leader.Status().Term
				leader.HangDisk()
				defer leader.HealDisk()
				if leader.Put("k", "v", 0); pausedBefore {
					others((*testbed.Member).HangDisk, 4*time.Second)
					others((*testbed.Member).HealDisk, 0)
				}
				c.Pass(850 * time.Millisecond)
				if others((*testbed.Member).HangDisk, 6*time.Second); leader.Status().Term != term {
					c.Error("the leader has given way")
				}
				others((*testbed.Member).HealDisk, 0)
				c.Until("it gives way to disks that work", func() bool { return leader.Status().Term > term })
			})
		})
	}
}
