package server_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/local/zktest"
	"veche/internal/state/zkwire"
)

var valuesOnDisk = testbed.Options{ZooKeeper: true, Flags: []string{"--values-in-memory=1", "--snapshot-bytes=256KiB"}}

func largeValue(k int) string { return strings.Repeat(fmt.Sprint(k%10), 50_000) }

func putLarge(m *testbed.Member, count int) {
	for k := range count {
		m.Put(fmt.Sprint(k), largeValue(k), 0)
	}
}

// Goal: servers that have all lost their directories refuse writes, and serve reads and a whole backup. Method: most
// values are in files that were never read, and the first scrub comes before the backup.
func TestDeleted_ServersStillServeABackup(t *testing.T) {
	testenv.Long(t)
	for _, tc := range []struct {
		servers int
		folder  string
	}{{1, ""}, {1, "values"}, {3, ""}} {
		valuesOnDisk.Virtual(t, tc.servers, func(c *testbed.Cluster) {
			const count = 7 // a server with a limit of 1,024 open files keeps only five files of values open
			m := c.Members[0]
			session := m.ZooKeeper(40 * time.Second)
			putLarge(m, count)
			c.Pass(2 * time.Second)
			if blobs, _ := filepath.Glob(m.Dir() + "/values/*.blob"); len(blobs) == 0 {
				c.Fatal("no value is in a file")
			}
			for _, m := range c.Members {
				testenv.Check(c, os.RemoveAll(filepath.Join(m.Dir(), tc.folder)))
			}
			c.Pass(2 * time.Second)
			if r, err := session.Do(zkwire.Request{Op: zkwire.OpCreate, Path: "/a", ACL: zktest.Open}); err != nil || r.Code != zkwire.SystemError {
				c.Errorf("a create: %v, %v", r.Code, err)
			}
			c.Pass(70 * time.Second)
			if _, err := pb.NewKVClient(m.Conn()).Put(soon(c), &pb.PutRequest{Key: []byte("k")}); !strings.Contains(fmt.Sprint(err), "takes no writes") {
				c.Errorf("a put: %v", err)
			}
			m.MustHave("0", largeValue(0))
			backup := m.Backup()
			c.StopAll()
			if _, err := os.Stat(filepath.Join(m.Dir(), tc.folder)); err == nil {
				c.Error("the directory was made again")
			}
			heir := c.Add("heir")
			heir.Restore(backup, heir)
			heir.Serve()
			for k := range count {
				heir.MustHave(fmt.Sprint(k), largeValue(k))
			}
		})
	}
}

// Goal: a follower without a directory keeps running while the others write, goes on when that is back, and can be stopped.
// Method: it gets its first large values meanwhile, or further ones.
func TestDeleted_FollowerWaitsForItsDirectory(t *testing.T) {
	testenv.Long(t)
	for _, returns := range []bool{true, false} {
		valuesOnDisk.Virtual(t, 3, func(c *testbed.Cluster) {
			leader, m := c.Leader(), c.Follower()
			for range 2 {
				c.Pass(2 * time.Second)
				testenv.Check(c, os.Rename(m.Dir(), m.Dir()+".away"))
				putLarge(leader, 14)
				c.Pass(5 * time.Second)
				if _, err := os.Stat(m.Dir()); err == nil || !m.Runs() {
					c.Fatalf("%s has made a directory, or has ended", m)
				}
				if !returns {
					m.Stop()
					return
				}
				testenv.Check(c, os.Rename(m.Dir()+".away", m.Dir()))
				m.Put("back", "v", 0)
			}
			m.Kill()
			m.Start()
			m.MustHave("13", largeValue(13))
		})
	}
}

// Goal: when the directories of a majority are back, each log reports that writes go on, and blames no disk.
func TestDeleted_ReturnIsNoFaultOfTheDisk(t *testing.T) {
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		c.Pass(2 * time.Second)
		leader := c.Leader()
		for _, m := range []*testbed.Member{leader, c.Follower()} {
			testenv.Check(c, os.Rename(m.Dir(), m.Dir()+".away"))
			m.SlowDisk(200 * time.Millisecond) // so that the members look before the writes that have waited are stored
			time.AfterFunc(10*time.Second, func() { testenv.Must(os.Rename(m.Dir()+".away", m.Dir())) })
		}
		for _, key := range []string{"a", "b", "c"} {
			go func() { _, _ = pb.NewKVClient(leader.Conn()).Put(c.Context(), &pb.PutRequest{Key: []byte(key)}) }()
			c.Pass(80 * time.Millisecond)
		}
		c.Pass(25 * time.Second)
		for _, m := range c.Members {
			if log := m.Log(); strings.Contains(log, "cause=disk") {
				c.Errorf("%s has blamed a disk", m)
			}
			m.MustLog("writes no longer wait")
		}
	})
}
