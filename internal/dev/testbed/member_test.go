package testbed

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testenv"
	"veche/internal/local/zktest"
	"veche/internal/state/zkwire"
)

func TestMain(m *testing.M) {
	testenv.Isolate()
	m.Run()
}

// Goal: a whole server works on the bed, also with TLS. Method: one joins and gets a value into Pebble, and a
// lease and a session end on time.
func TestVirtual_RunsWholeServers(t *testing.T) {
	for _, tls := range []bool{false, true} {
		Options{TLS: tls, ZooKeeper: true, Flags: []string{"--values-in-memory=1"}}.Virtual(t, 2, func(c *Cluster) {
			old, joiner, large := c.Follower(), c.Add("j"), strings.Repeat("v", 100_000)
			old.Put("large", large, 0)
			joiner.Serve("--join=" + old.ClientAddr())
			joiner.AwaitVoters(c.Members...)
			joiner.MustHave("large", large)
			if files, _ := filepath.Glob(filepath.Join(joiner.Dir(), "values", "MANIFEST*")); len(files) == 0 {
				c.Error("Pebble has no files")
			}
			ask := func(q zkwire.Request, want zkwire.Code) {
				if r, err := joiner.ZooKeeper(6 * time.Second).Do(q); err != nil || r.Code != want {
					c.Fatalf("got %v and %v, want %v", r.Code, err, want)
				}
			}
			ask(zkwire.Request{Op: zkwire.OpCreate, Path: "/e", ACL: zktest.Open, Number: zkwire.Ephemeral}, zkwire.OK)
			old.Put("leased", "v", old.Grant(6*time.Second))
			c.Pass(5900 * time.Millisecond)
			joiner.MustHave("leased", "v")
			ask(zkwire.Request{Op: zkwire.OpExists, Path: "/e"}, zkwire.OK)
			c.Pass(2 * time.Second)
			joiner.MustLack("leased")
			ask(zkwire.Request{Op: zkwire.OpExists, Path: "/e"}, zkwire.NoNode)
		})
	}
}

// Goal: a killed server does nothing more, its connections close at once, and it starts again with its data.
func TestKill_LeavesOnlyTheFiles(t *testing.T) {
	Virtual(t, 3, func(c *Cluster) {
		old := c.Leader()
		old.Put("k", "v", 0)
		c.Pass(time.Second)
		log, size, began := old.Log(), sizeOf(old.Dir()), time.Now()
		old.Kill()
		if c.Leader(); time.Since(began) > 100*time.Millisecond {
			c.Errorf("the others have needed %v, as if no connection had closed", time.Since(began))
		}
		if c.Pass(10 * time.Second); old.Log() != log || sizeOf(old.Dir()) != size {
			c.Errorf("its log has grown, or its %d bytes have become %d", size, sizeOf(old.Dir()))
		}
		for _, m := range c.Others(old) {
			m.Kill()
			m.Start()
		}
		old.Start()
		old.MustHave("k", "v")
		old.Stop()
		old.MustLog("msg=left")
	})
}

// Goal: a paused leader is replaced without noticing it, and serves no stale read on its lease afterwards.
func TestPause_LeavesAStaleLeader(t *testing.T) {
	Options{Flags: []string{"--lease-reads"}}.Virtual(t, 3, func(c *Cluster) {
		old := c.Leader()
		old.Put("k", "old", 0)
		c.Pass(time.Second)
		old.Pause()
		log := old.Log()
		c.Leader().Put("k", "new", 0)
		if c.Pass(2 * time.Second); old.Log() != log {
			c.Errorf("it has logged %s", old.Log()[len(log):])
		}
		old.Resume()
		old.MustHave("k", "new")
	})
}

// Goal: the cluster recognizes a member that has lost its disk.
func TestWipe_MakesAStranger(t *testing.T) {
	Virtual(t, 3, func(c *Cluster) {
		m := c.Follower()
		m.Kill()
		m.Wipe()
		m.Start()
		m.MustExit("another data directory")
	})
}

// Goal: restored members meet, and have what the backup has.
func TestRestore_GoesBackToTheBackup(t *testing.T) {
	Virtual(t, 3, func(c *Cluster) {
		first := c.Members[0]
		first.Put("k", "saved", 0)
		backup := first.Backup()
		first.Put("k", "later", 0)
		for _, m := range c.Members {
			m.Kill()
			m.Wipe()
			m.Restore(backup, c.Members...)
		}
		c.Found(c.Members...)
		first.MustHave("k", "saved")
		first.Put("k", "again", 0)
	})
}

// Goal: a server divides the memory and the disk that it is given.
func TestOptions_LimitAServer(t *testing.T) {
	Options{Memory: 100 << 20, Disk: 200 << 20}.Virtual(t, 1, func(c *Cluster) {
		c.Members[0].MustLog("memory budget", fmt.Sprint("bytes=", 100<<20))
		c.Members[0].MustLog("disk budget", fmt.Sprint("bytes=", 200<<20))
	})
	Options{Disk: 100 << 20}.Virtual(t, 0, func(c *Cluster) {
		m := c.Add("small")
		m.Serve("--initial-cluster=" + List(m, c.Add("other")))
		m.MustExit("a file system of 100 MiB")
	})
}

// Goal: the time line has the lines of all members and the faults, in their order and with their times.
func TestTimeline_HasAllInOrder(t *testing.T) {
	Virtual(t, 2, func(c *Cluster) {
		c.Pass(time.Until(c.history.Began.Add(5 * time.Second)))
		c.Members[0].Kill()
		c.Members[1].Stop()
		if !regexp.MustCompile(`(?s) n1 +level=INFO msg=serving.* 5\.0000 TEST +kill n1\n.* n2 +level=INFO msg=left`).MatchString(c.history.String()) {
			c.Error("the time line lacks something")
		}
	})
}
