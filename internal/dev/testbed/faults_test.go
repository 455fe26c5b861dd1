package testbed

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/dev/testenv"
)

// tryPut writes a key once, and waits up to a second.
func tryPut(m *Member, key, value string) (took time.Duration, err error) {
	ctx, cancel := context.WithTimeout(m.c.Context(), time.Second)
	defer cancel()
	began := time.Now()
	_, err = pb.NewKVClient(m.Conn()).Put(ctx, &pb.PutRequest{Key: []byte(key), Value: []byte(value)})
	return time.Since(began), err
}

// Goal: a leader that is cut off commits nothing and is replaced, and catches up when its links heal.
func TestCut_DeposesALeader(t *testing.T) {
	Virtual(t, 3, func(c *Cluster) {
		old := c.Leader()
		old.Cut(c.Others(old)...)
		if _, err := tryPut(old, "lost", ""); err == nil {
			c.Error("it has committed alone")
		}
		c.Leader(c.Others(old)...).Put("k", "v", 0)
		c.Pass(20 * time.Second)
		c.Heal()
		old.MustHave("k", "v")
		old.MustLack("lost")
	})
}

// Goal: over a link that works one way, a follower gets an entry, but its leader never learns that.
func TestCutTo_LosesOnlyTheAnswers(t *testing.T) {
	Virtual(t, 2, func(c *Cluster) {
		c.Pass(time.Second)
		leader, mute := c.Leader(), c.Follower()
		before := mute.Status().LastIndex
		mute.CutTo(leader)
		if _, err := tryPut(leader, "k", ""); err == nil || mute.Status().LastIndex == before {
			c.Errorf("the put has returned %v, and the log has gone from %d to %d", err, before, mute.Status().LastIndex)
		}
	})
}

// Goal: a put takes one round trip on a slow link, or one sync on a slow disk.
func TestDelayAndSlowDisk_SlowAPut(t *testing.T) {
	Virtual(t, 2, func(c *Cluster) {
		leader, other := c.Leader(), c.Follower()
		takes := func(want time.Duration) {
			c.Pass(time.Second)
			if took, err := tryPut(leader, "k", ""); err != nil || took < want || took > want+5*time.Millisecond {
				c.Errorf("a put has taken %v, want %v: %v", took, want, err)
			}
		}
		takes(0)
		leader.Delay(20*time.Millisecond, other)
		takes(40 * time.Millisecond)
		c.Heal()
		other.SlowDisk(30 * time.Millisecond)
		takes(30 * time.Millisecond)
	})
}

// Goal: a link that loses large messages carries a small put, and a large one only once it has healed.
func TestLoseLarge_StallsOnlyLargePuts(t *testing.T) {
	Virtual(t, 2, func(c *Cluster) {
		leader, other, large := c.Leader(), c.Follower(), strings.Repeat("v", 2000)
		leader.LoseLarge(1400, other)
		_, err := tryPut(leader, "small", "v")
		testenv.Check(c, err)
		if _, err := tryPut(leader, "large", large); err == nil {
			c.Error("the large put has succeeded")
		}
		c.Heal()
		other.MustHave("large", large)
	})
}

// Goal: a server whose disk hangs confirms no write until it heals, and can be killed and started meanwhile.
func TestHangDisk_StopsWrites(t *testing.T) {
	Virtual(t, 1, func(c *Cluster) {
		m := c.Leader()
		m.Put("k", "v", 0)
		m.HangDisk()
		if _, err := tryPut(m, "hung", ""); err == nil {
			c.Error("the put has succeeded")
		}
		m.Kill()
		m.Start()
		if c.Pass(10 * time.Second); strings.Contains(m.Log(), "msg=serving") {
			c.Error("it has started without a sync")
		}
		m.HealDisk()
		m.MustHave("k", "v")
	})
}

// Goal: no mutex stops virtual time while syncs wait. Method: on slow disks, the members roll their logs, save
// snapshots and scrub, and one fetches a snapshot.
func TestSlowDisk_LetsTimePass(t *testing.T) {
	Options{Flags: []string{"--values-in-memory=1", "--snapshot-bytes=1MiB", "--scrub-every=1s"}}.Virtual(t, 2, func(c *Cluster) {
		first, late, value := c.Members[0], c.Add("late"), strings.Repeat("v", 400_000)
		for _, m := range c.Members {
			m.SlowDisk(40 * time.Millisecond)
		}
		for k := range 30 {
			first.Put(fmt.Sprint(k%3), value, 0)
		}
		late.Serve("--join=" + first.ClientAddr())
		late.MustLog("loads the snapshot")
		late.MustHave("0", value)
		first.Stop()
	})
}

// Goal: on a full disk, files cannot grow, and a server refuses puts until there is room again.
func TestFillDisk_RefusesPuts(t *testing.T) {
	Virtual(t, 1, func(c *Cluster) {
		m := c.Leader()
		m.Put("k", "v", 0)
		segment, logErr := m.process.(*guest).platform.Log.Create(filepath.Join(m.root, "segment"))
		table, valuesErr := m.process.(*guest).platform.Values.Create(filepath.Join(m.root, "table"), vfs.WriteCategoryUnspecified)
		testenv.Check(c, errors.Join(logErr, valuesErr))
		defer segment.Close()
		defer table.Close()
		m.FillDisk(0)
		_, logErr = segment.WriteAt([]byte{1}, 0)
		if _, valuesErr = table.Write([]byte{1}); !errors.Is(logErr, syscall.ENOSPC) || !errors.Is(valuesErr, syscall.ENOSPC) {
			c.Errorf("the writes have returned %v and %v", logErr, valuesErr)
		}
		c.Pass(2 * time.Second)
		if _, err := tryPut(m, "more", "v"); !strings.Contains(fmt.Sprint(err), "space exceeded") {
			c.Errorf("the put has returned %v", err)
		}
		m.MustHave("k", "v")
		m.HealDisk()
		m.Put("more", "v", 0)
	})
}
