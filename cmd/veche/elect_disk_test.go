package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// voterKinds start three voters.
var voterKinds = map[string]func(*testbed.Cluster){
	"listed": func(c *testbed.Cluster) {
		for _, m := range c.Members {
			m.Elect(peersFlag(c.Members...), "--listen-client="+m.ClientAddr())
		}
	},
	"joined": func(c *testbed.Cluster) {
		first := c.Members[0]
		first.Elect(peersFlag(first), "--listen-client="+first.ClientAddr())
		for _, m := range c.Others(first) {
			m.Elect("--join="+first.ClientAddr(), "--listen-peer="+m.PeerAddr(), "--listen-client="+m.ClientAddr())
			awaitReadyLine(c, m)
		}
	},
	"witness": func(c *testbed.Cluster) {
		k := c.AddKubernetes()
		for _, m := range c.Members {
			k.AddPod(m, testbed.Pod{})
		}
		for _, m := range c.Members {
			m.Elect(k.Witness())
		}
		c.Until("all vote", func() bool { return len(k.Roster().Voters) == len(c.Members) })
	},
}

// withVoters runs a test once three voters of a kind are ready.
func withVoters(t *testing.T, kind string, diskMiB int64, test func(*testbed.Cluster)) {
	t.Run(fmt.Sprint(kind, "/", diskMiB), func(t *testing.T) {
		t.Parallel()
		testbed.Options{Secret: true, Disk: diskMiB << 20}.Virtual(t, 0, func(c *testbed.Cluster) {
			addABC(c)
			voterKinds[kind](c)
			awaitReadyLine(c, c.Members...)
			c.Pass(time.Second)
			test(c)
		})
	})
}

func awaitReadyLine(c *testbed.Cluster, members ...*testbed.Member) {
	c.Helper()
	for _, m := range members {
		c.Until(m.Name+" is ready", func() bool {
			m.App().Say("ready 0")
			return m.App().MustHear("ready 0") == "ready 0"
		})
	}
}

// holdTerms makes each member in turn win a term. Its value takes as much room as 100 usual terms.
func holdTerms(c *testbed.Cluster, terms int) {
	c.Helper()
	for i := range terms {
		app := c.Members[i%len(c.Members)].App()
		token := app.Win("job", strings.Repeat("x", 30_000))
		app.Say("withdraw job")
		app.Say("done job %d", token)
		c.Pass(20 * time.Millisecond)
	}
}

func mustBeSmall(c *testbed.Cluster, when string) {
	c.Helper()
	c.Pass(5 * time.Second)
	for _, m := range c.Members {
		if used := m.DiskUsed(); used > 16<<20 {
			c.Errorf("%s takes %d KiB %s", m, used>>10, when)
		}
	}
}

// Goal: each kind of voter takes at most 16 MiB, on a small volume and on a large one.
func TestVoterDisk_IsSmall(t *testing.T) {
	for _, kind := range testenv.Rows([]string{"listed", "joined", "witness"}) {
		for _, disk := range []int64{64, 100_000} {
			withVoters(t, kind, disk, func(c *testbed.Cluster) {
				holdTerms(c, 3)
				mustBeSmall(c, "after its start")
			})
		}
	}
}

// Goal: a busy time leaves nothing behind. Method: compact the history, as the leader does an hour later.
func TestVoterDisk_ShrinksWithItsStore(t *testing.T) {
	testenv.Long(t)
	withVoters(t, "listed", 100_000, func(c *testbed.Cluster) {
		a := c.Members[0]
		for range 60 {
			a.Put("state", strings.Repeat("x", 500_000), 0)
			c.Pass(100 * time.Millisecond)
		}
		if a.DiskUsed() < 30<<20 {
			c.Fatalf("the history takes only %d bytes", a.DiskUsed())
		}
		_, err := pb.NewKVClient(a.Conn()).Compact(c.Context(), &pb.CompactionRequest{Revision: a.App().Win("job")})
		testenv.Check(c, err)
		c.Pass(30 * time.Second)
		mustBeSmall(c, "after a compaction")
	})
}

func fillDisks(members ...*testbed.Member) {
	for _, m := range members {
		m.FillDisk(0)
	}
}

// Goal: a deploy on full disks leaves each candidate able to win.
func TestVoterDisk_DeployOnFullDisks(t *testing.T) {
	for _, kind := range testenv.Rows([]string{"listed", "witness"}) {
		for _, full := range testenv.Rows([]int{2, 3, 1}) {
			withVoters(t, kind, 200, func(c *testbed.Cluster) {
				for _, m := range c.Members {
					fillDisks(c.Members[:full]...)
					c.Pass(3 * time.Second)
					m.Stop()
					m.Start()
					awaitReadyLine(c, m)
				}
				holdTerms(c, 3)
			})
		}
	}
}

// Goal: full disks outlast more terms than the reserve could hold, and crashes, although another program keeps
// taking what is freed.
func TestVoterDisk_ManyTermsOnFullDisks(t *testing.T) {
	testenv.Long(t)
	withVoters(t, "listed", 200, func(c *testbed.Cluster) {
		for i := range 60 {
			fillDisks(c.Members...)
			if holdTerms(c, 10); i%10 == 0 {
				m := c.Members[i/10%3]
				m.Kill()
				m.FillDisk(0)
				m.Start()
			}
		}
		awaitReadyLine(c, c.Members...)
		c.Members[0].MustLog("the disk is full")
	})
}

// putUntilRefused writes new keys until not even an empty one fits.
func putUntilRefused(c *testbed.Cluster, m *testbed.Member, lease int64) {
	c.Helper()
	for i, size := 0, 1<<18; size > 0; i++ {
		put := &pb.PutRequest{Key: fmt.Append(nil, "fill", i), Value: make([]byte, size-1), Lease: lease}
		if _, err := pb.NewKVClient(m.Conn()).Put(c.Context(), put); err != nil {
			size /= 8
		}
	}
}

// Goal: values cannot take the room of elections, whether they were stored before the disks were full, or after.
func TestVoterDisk_ValuesLeaveRoomForTerms(t *testing.T) {
	testenv.Long(t)
	for _, stored := range []int{0, 8} {
		withVoters(t, "listed", 1000, func(c *testbed.Cluster) {
			a := c.Members[0]
			for i := range stored {
				a.Put(fmt.Sprint("value", i), strings.Repeat("x", 1<<20), 0)
			}
			c.Pass(time.Second)
			fillDisks(c.Members...)
			c.Pass(3 * time.Second)
			putUntilRefused(c, a, 0)
			holdTerms(c, 100)
			awaitReadyLine(c, c.Members...)
		})
	}
}

// Goal: the survivor of a pair keeps its cluster, although the test of its disk finds that full.
func TestVoterDisk_SurvivorOfAPair(t *testing.T) {
	testbed.Options{Secret: true}.Virtual(t, 0, func(c *testbed.Cluster) {
		a, b := c.Add("a"), c.Add("b")
		voterKinds["witness"](c)
		a.Put("kept", "yes", 0)
		c.Pass(5 * time.Second)
		a.FillDisk(0)
		b.Kill()
		a.App().Win("job")
		a.MustHave("kept", "yes")
	})
}
