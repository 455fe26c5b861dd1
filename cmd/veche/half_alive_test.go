package main

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// An ailment leaves a member half alive.
type ailment struct {
	name   string
	strike func(c *testbed.Cluster, m *testbed.Member)
	told   string // matches what veche status says after the member's name
	link   bool   // it needs other members
	steady bool   // without a sound majority, leadership and clients stay where they are
	renews bool   // and leases are still renewed
}

var ailments = []ailment{
	{name: "hung disk", strike: func(_ *testbed.Cluster, m *testbed.Member) { m.HangDisk() }, told: " is stuck: .* disk", steady: true, renews: true},
	{name: "slow disk", strike: func(_ *testbed.Cluster, m *testbed.Member) { m.SlowDisk(3 * time.Second) }, told: " is stuck: .* disk", steady: true, renews: true},
	{name: "full disk", strike: func(_ *testbed.Cluster, m *testbed.Member) { m.FillDisk(0) }, told: ".* disk"},
	{name: "hung state machine", strike: func(_ *testbed.Cluster, m *testbed.Member) { m.HangMachine() }, told: " is stuck: its state machine"},
	{name: "link only inwards", strike: func(c *testbed.Cluster, m *testbed.Member) { m.CutTo(c.Others(m)...) }, told: " .* nobody ", link: true},
	{name: "link only outwards", told: " .* nobody ", link: true, strike: func(c *testbed.Cluster, m *testbed.Member) {
		for _, other := range c.Others(m) {
			other.CutTo(m)
		}
	}},
	{name: "lost large packets", strike: func(c *testbed.Cluster, m *testbed.Member) { m.LoseLarge(1400, c.Others(m)...) }, told: " is stuck: its link", link: true, steady: true},
}

// Goal: veche status tells the truth about members that are half alive. Clients go on wherever a sound majority
// exists, and nothing moves where none does. Method: each ailment strikes each set of members, under clients at all.
func TestHalfAlive_Matrix(t *testing.T) {
	t.Parallel()
	places := []struct {
		name              string
		servers, from, to int // the victims, in a list that begins with the leader
	}{{"leader", 3, 0, 1}, {"all", 3, 0, 3}, {"follower", 3, 1, 2}, {"leader and follower", 3, 0, 2}, {"both followers", 3, 1, 3}, {"lone", 1, 0, 1}, {"two of five", 5, 0, 2},
		{"far leader", 3, 0, 1}, {"far follower", 3, 1, 2}}
	for _, a := range testenv.Rows(ailments) {
		for _, p := range testenv.Rows(places) {
			if a.link && p.servers == 1 {
				continue
			}
			t.Run(a.name+"/"+p.name, func(t *testing.T) {
				testbed.Options{ZooKeeper: true}.Virtual(t, p.servers, func(c *testbed.Cluster) {
					if strings.HasPrefix(p.name, "far") {
						for _, m := range c.Members {
							m.Delay(30*time.Millisecond, c.Others(m)...)
						}
						c.Pass(5 * time.Second)
					}
					leader := c.Leader()
					a.try(c, append([]*testbed.Member{leader}, c.Others(leader)...)[p.from:p.to])
				})
			})
		}
	}
}

func (a ailment) try(c *testbed.Cluster, victims []*testbed.Member) {
	var tenants []*tenant
	for k := range c.Members {
		tenants = append(tenants, newTenant(c, k))
	}
	c.Pass(tenantTTL/2 + rand.N(tenantTTL/3)) // at any time between two renewals
	mustRunAt(c, victims[0], "status")
	term, began, sound := victims[0].Status().Term, time.Now(), 2*len(victims) < len(c.Members)
	for _, m := range victims {
		a.strike(c, m)
	}
	c.Pass(5 * time.Second)
	if a.mustBeTold(c, victims, sound); time.Since(began) > 10*time.Second {
		c.Errorf("veche status has ended %v after the fault", time.Since(began))
	}
	c.Pass(tenantTTL)
	revision := int64(0)
	for _, x := range tenants {
		revision = max(revision, x.watched.Load())
	}
	c.Pass(2 * time.Second)
	a.mustBeTold(c, victims, sound)
	steady := !sound && a.steady || len(victims) == len(c.Members) && a.name == "hung state machine"
	splits := repeatedSplits(c, uint64(term))
	for k, x := range tenants {
		allowed := a.allowedGap(x, victims) + time.Duration(splits)*splitCost
		if gap := x.longestGap(); sound && (gap > allowed || x.watched.Load() <= revision) {
			c.Errorf("%s could not write for %v, and has watched up to revision %d, want more than %d", x, gap, x.watched.Load(), revision)
		} else if sound {
			c.Logf("%s could not write for %v", x, gap)
		}
		now := c.Members[k].Status().Term
		if steady && (x.moved.Load() || now != term) || sound && int(now-term) > max(3, splits+2) {
			c.Errorf("the term has risen from %d to %d; %s was sent away: %v", term, now, x, x.moved.Load())
		}
	}
	c.Heal()
	for _, m := range victims {
		m.HealDisk()
		m.HealMachine()
	}
	c.Until("veche status exits with 0", func() bool { code, _ := runAt(c, victims[0], "status"); return code == 0 })
	c.Pass(tenantTTL / 2)
	for _, x := range tenants {
		if lost := x.lost.Load(); lost != nil && (sound || a.renews) {
			c.Errorf("%s has lost %s", x, *lost)
		}
	}
}

// allowedGap returns for how long a tenant may be unable to write. A victim holds a write that it has taken for
// longer than a tenant waits. So a tenant that tries two victims after its own member loses one more timeout.
func (a ailment) allowedGap(x *tenant, victims []*testbed.Member) time.Duration {
	all := x.c.Members
	meets := func(step int) bool { return slices.Contains(victims, all[(x.home+step)%len(all)]) }
	if a.link && a.steady && meets(1) && meets(2) {
		return 5*time.Second + tenantPutTimeout
	}
	return 5 * time.Second
}

// splitCost is the most that a split vote costs: an election timeout, and a far round of pre-votes.
const splitCost = 700 * time.Millisecond

// repeatedSplits returns the longest run of terms after one in which several members have stood and none has won.
// It is 0 for a single such term, which the manual does not except.
func repeatedSplits(c *testbed.Cluster, after uint64) (longest int) {
	members := func(format string, term uint64) (n int) {
		event := regexp.MustCompile(fmt.Sprintf(format+`\b`, term))
		for _, m := range c.Members {
			if event.MatchString(m.Log()) {
				n++
			}
		}
		return n
	}
	const stands, leads = "stands for election in term %d", "LEADS term %d"
	for term, run := after+1, 0; members(stands, term) > 0; term++ {
		if run++; members(stands, term) < 2 || members(leads, term) > 0 {
			run = 0
		} else if run > 1 {
			longest = max(longest, run)
		}
	}
	return longest
}

// mustBeTold checks that veche status names the victims, and calls no other member stuck.
func (a ailment) mustBeTold(c *testbed.Cluster, victims []*testbed.Member, sound bool) {
	c.Helper()
	code, text := runAt(c, victims[0], "status")
	right := code == 1 && (sound || !a.steady && !a.link) || code == 2 && !sound
	if a.name == "hung state machine" { // the log still works, so one sound member can serve
		right = code == 1+len(victims)/len(c.Members)
	}
	for _, m := range c.Members {
		if slices.Contains(victims, m) {
			right = right && regexp.MustCompile(m.Name+a.told).MatchString(text)
		} else if sound || !a.link { // otherwise all its links are bad too
			right = right && !strings.Contains(text, m.Name+" is stuck") && !strings.Contains(text, m.Name+" is behind")
		}
	}
	if !right {
		c.Errorf("with %s at %v, veche status exits with %d:\n%s", a.name, victims, code, text)
	}
}

// Goal: a change of the members does not rely on a hung disk, although an idle cluster has not noticed it.
func TestHalfAlive_ChangeTestsTheDisks(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		leader := c.Leader()
		hung, other := c.Others(leader)[0], c.Others(leader)[1]
		c.Pass(5 * time.Second)
		hung.HangDisk()
		if c.Pass(10 * time.Second); strings.Contains(leader.Log(), "stuck") {
			c.Fatal("the idle cluster has written")
		}
		if code, text := runAt(c, leader, "member", "remove", other.Name); code == 0 || !strings.Contains(text, hung.Name+" is stuck") {
			c.Fatalf("the removal ends with %d: %s", code, text)
		}
		leader.MustLog("level=WARN", hung.Name+" is stuck", "disk")
		mustRunAt(c, leader, "member", "remove", hung.Name)
		other.Put("k", "v", 0)
		hung.HealDisk()
	})
}

// Goal: a leader resigns although its link loses only the writes that a follower forwards.
func TestHalfAlive_ForwardedWriteMovesTheLeader(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		leader, other := c.Leader(), c.Follower()
		c.Pass(5 * time.Second)
		leader.LoseLarge(1400, c.Others(leader)...)
		mustRunAt(c, other, "put", "k", strings.Repeat("v", 3000))
		leader.MustLog("its entries reach no majority")
	})
}

// Goal: leadership does not circle among disks that are all slow, although the leader's is the slowest.
func TestHalfAlive_SlowDisksKeepTheLeader(t *testing.T) {
	t.Parallel()
	testbed.Options{ZooKeeper: true}.Virtual(t, 3, func(c *testbed.Cluster) {
		leader := c.Leader()
		term := leader.Status().Term
		newTenant(c, 0)
		c.Pass(time.Second)
		for k, m := range append(c.Others(leader), leader) {
			m.SlowDisk(time.Duration(900+200*k) * time.Millisecond)
		}
		c.Pass(20 * time.Second)
		if leader.MustLog("waits for its disk"); leader.Status().Term != term {
			c.Error("the leader has given way")
		}
	})
}

// Goal: a transfer that cannot succeed is refused, and costs no election. Method: the disks hang while nothing is written.
func TestHalfAlive_TransferTestsTheDisks(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		leader := c.Leader()
		term, others := leader.Status().Term, c.Others(leader)
		for k, args := range [][]string{{"transfer", "--to", others[0].Name}, {"transfer"}} {
			c.Pass(5 * time.Second)
			for _, m := range others[:k+1] {
				m.HangDisk()
			}
			if code, text := runAt(c, leader, args...); code == 0 || !strings.Contains(text, others[0].Name+" is stuck") || leader.Status().Term != term {
				c.Fatalf("%q ends with %d: %s", args, code, text)
			}
			move := &pb.MoveLeaderRequest{TargetID: uint64(leader.AwaitVoters(c.Members...)[others[0].Name])}
			if _, err := pb.NewMaintenanceClient(leader.Conn()).MoveLeader(c.Context(), move); err == nil || !strings.Contains(err.Error(), " is stuck") {
				c.Fatal("etcd's client gets", err)
			}
			others[0].HealDisk()
		}
	})
}

// Goal: the last copy can be saved, although the first login at a member usually needs a write.
func TestHalfAlive_UserSavesTheLastCopy(t *testing.T) {
	t.Parallel()
	testbed.Options{Flags: []string{"--bcrypt-cost=4"}}.Virtual(t, 3, func(c *testbed.Cluster) {
		last, file := c.Follower(), filepath.Join(c.TempDir(), "rescue")
		enableUsers(c, last)
		c.Pass(2 * time.Second)
		testenv.Check(c, os.RemoveAll(last.Dir()))
		for _, m := range c.Others(last) {
			m.Kill()
		}
		c.Pass(5 * time.Second)
		if code, text := runAt(c, last, "backup", file, "--user=root:wrong"); code == 0 {
			c.Fatal(text)
		}
		if text := mustRunAt(c, last, "backup", file, "--user=root:secret"); !strings.Contains(text, "may lack the latest writes") {
			c.Error(text)
		}
	})
}

// Goal: a transfer succeeds if the leader steps down while the disks are tested.
func TestHalfAlive_TransferMeetsALeaderThatGivesWay(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		leader, other := c.Leader(), c.Follower()
		c.Pass(5 * time.Second)
		leader.HangDisk()
		defer leader.HealDisk()
		other.Put("k", "v", 0)
		if code, text := runAt(c, other, "transfer"); code != 0 || !strings.Contains(text, leader.Name+" handed over to ") {
			c.Errorf("it ends with %d: %s", code, text)
		}
		leader.MustLog("the leader's disk confirms nothing")
	})
}

// Goal: a transfer says that leadership has stayed only if it was refused.
func TestHalfAlive_TransferWithoutAnAnswerIsUncertain(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		at, other := "--endpoints="+c.Leader().ClientAddr(), c.Follower()
		c.Pass(5 * time.Second)
		other.HangDisk()
		defer other.HealDisk()
		says(c, 1, "may or may not have moved", "transfer", at, "--to", other.Name, "--timeout=1s")
		says(c, 1, "did not move", "transfer", at, "--to", other.Name)
	})
}
