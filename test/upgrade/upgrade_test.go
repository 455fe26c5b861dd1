//go:build upgrade

package upgrade

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"veche/cluster"
)

// Three servers roll from a release to this tree and back under writes. Each program leads the
// other and sends it a snapshot. No acknowledged write is lost, and the digests agree.
func TestRolling_ThereAndBackUnderWrites(t *testing.T) {
	fromEach(t, "a1b0932", func(t *testing.T, released string) { thereAndBack(t, released, 3) })
}

// The same holds with values on disk.
func TestRolling_ThereAndBackWithValuesOnDisk(t *testing.T) {
	fromEach(t, "a98f0ad", func(t *testing.T, released string) { thereAndBack(t, released, 4, "--values-in-memory=1") })
}

// Goal: a member that goes back hears the leader, although it closes its connections at each report on room.
// Method: it is behind the log, so that no entries reach it, and heartbeats are rarer than those reports.
func TestRolling_BackWithRareHeartbeats(t *testing.T) {
	fromEach(t, "a98f0ad", func(t *testing.T, released string) {
		s := start(t, current, "--heartbeat=400ms", "--election-timeout=1500ms-2s", "--snapshot-bytes=1MiB", "--max-log-bytes=8MiB")
		s.awaitRecorded(0, current)
		s.must(s.Stop(0))
		client, last := s.client(s.Endpoints()[1:]...), s.report(1).LastIndex
		var writer sync.WaitGroup
		defer writer.Wait()
		writing, stop := context.WithCancel(s.ctx)
		defer stop()
		writer.Go(func() {
			for k := 0; writing.Err() == nil; k++ {
				_, _ = client.Put(writing, fmt.Sprint("k", k), strings.Repeat("v", 8<<10)) // the logs are cut only if these succeed
				<-time.After(10 * time.Millisecond)
			}
		})
		s.await("the others cut their logs", func() bool { return min(s.report(1).Cut, s.report(2).Cut) > last+10 })
		s.launch(0, released)
		back := s.report(1).LastIndex
		s.await("n1 knows its leader", func() bool {
			if missed := s.report(1).LastIndex - back; missed > 3000 {
				t.Fatalf("n1 has not heard of a leader during %d writes", missed)
			}
			return s.report(0).Leader.ID != 0
		})
		s.awaitRecorded(0, released)
	})
}

// thereAndBack rolls servers with flags, under which their data must keep a format.
func thereAndBack(t *testing.T, released string, format int, flags ...string) {
	s := start(t, released, append(flags, "--snapshot-bytes", "1MiB", "--max-log-bytes", "8MiB")...)
	client := s.client(s.Endpoints()...)
	lease, err := client.Grant(s.ctx, 3600)
	s.must(err)
	acknowledged := map[string]int64{}
	var count atomic.Int64
	var writer sync.WaitGroup
	writing, stop := context.WithCancel(s.ctx)
	defer stop()
	writer.Go(func() {
		for k := 0; writing.Err() == nil; k++ {
			key := fmt.Sprint("k", k)
			if res, err := client.Put(writing, key, strings.Repeat("v", 8<<10), clientv3.WithLease(lease.ID)); err == nil {
				acknowledged[key] = res.Header.Revision
				count.Add(1)
			}
			<-time.After(time.Millisecond)
		}
	})
	writes := func() {
		goal := count.Load() + 50
		s.await("writes are acknowledged", func() bool { return count.Load() >= goal })
	}
	for _, program := range []string{current, released} {
		writes()
		s.must(s.Stop(0))
		last, installed := s.report(1).LastIndex, strings.Count(s.Log(0), "loads the snapshot")
		s.await("the others cut their logs", func() bool { return min(s.report(1).Cut, s.report(2).Cut) > last+10 })
		s.roll(program, 0)
		s.await("n1 has installed a snapshot", func() bool { return strings.Count(s.Log(0), "loads the snapshot") > installed })
		s.lead(0)
		writes()
		s.statusSays(fmt.Sprintf("data format %d:", format))
		s.Kill(1)
		s.roll(program, 1)
		writes()
		s.roll(program, 2)
	}
	writes()
	stop()
	writer.Wait()
	for i := range 3 {
		keys := s.keys(i)
		for key, revision := range acknowledged {
			if keys[key] != revision {
				t.Fatalf("n%d has %s at revision %d; it was acknowledged at %d", i+1, key, keys[key], revision)
			}
		}
		if strings.Contains(s.Log(i), "DIFFER") {
			t.Errorf("n%d has logged a difference", i+1)
		}
	}
	t.Logf("%d acknowledged writes, all on each server", len(acknowledged))
}

// A new command is refused until all members can read it. Its first use raises the format of
// directories, backups, and what is restored or recovered from them.
func TestNewCommand_WaitsForAllAndClosesTheWayBack(t *testing.T) { fromEach(t, "a1b0932", waitsForAll) }

func waitsForAll(t *testing.T, released string) {
	s := start(t, released)
	s.roll(next, 0)
	s.roll(current, 1)
	for leader := range 3 {
		s.lead(leader)
		err := s.put(0, "new/early")
		if err == nil || !strings.Contains(err.Error(), fmt.Sprintf("n2 (level %d)", nextLevel-1)) || !strings.Contains(err.Error(), fmt.Sprintf("n3 (level %d)", levelOf(released))) {
			t.Fatalf("while n%d leads: %v", leader+1, err)
		}
	}
	s.roll(next, 1, 2)
	s.statusSays("data format 3:")
	s.must(s.put(0, "new/key"))
	for i := range 3 {
		if keys := s.keys(i); len(keys) != 1 || keys["new/key"] == 0 {
			t.Fatalf("n%d has %v", i+1, keys)
		}
	}
	s.statusSays(fmt.Sprintf("below feature level %d is no longer possible", nextLevel))
	backup := filepath.Join(t.TempDir(), "backup")
	s.says("all keys", next, "backup", backup, "--endpoints", s.Nodes[0].Client)
	s.must(s.StopAll())
	date := time.Now().UnixMicro()
	s.says("cluster of one", next, "recover", "--yes", "--bump-revision=7000000000", "--data-dir", s.Nodes[1].Dir)
	s.must(os.RemoveAll(s.Nodes[2].Dir))
	s.says("cluster of one", next, "restore", backup, "--bump-revision=7000000000", "--name", "n3", "--data-dir", s.Nodes[2].Dir, "--cluster-token", cluster.Token)
	for _, old := range []string{released, current} {
		s.says("made by a newer program", old, "backup", "--check", backup)
		for i := range 3 {
			s.launch(i, old)
			if message := s.stops(i, "start it with a newer program"); levelOf(old) > 3 && strings.Contains(message, "damaged") {
				t.Error(message)
			}
		}
	}
	for _, i := range []int{1, 2} {
		s.roll(next, i)
		if s.has(i, "new/key"); s.report(i).Floor != nextLevel {
			t.Errorf("n%d has the floor %d", i+1, s.report(i).Floor)
		}
		s.must(s.put(i, "new/later"))
		if revision := s.keys(i)["new/later"]; revision < date || revision > time.Now().UnixMicro() {
			t.Errorf("n%d continues at revision %d, and the date was %d", i+1, revision, date)
		}
		s.must(s.Stop(i))
	}
}

// A member that was down at the first use and returns with an old program stores nothing new.
// It catches up when it is upgraded again.
func TestNewCommand_MemberWentBackMeanwhile(t *testing.T) { fromEach(t, "a1b0932", wentBackMeanwhile) }

func wentBackMeanwhile(t *testing.T, released string) {
	s := start(t, next)
	s.lead(0)
	s.must(s.Stop(2))
	before := s.report(0).LastIndex
	s.must(s.put(1, "new/key"))
	before = max(before, s.report(0).LastIndex-2) // the leader may have written the quota before the floor and the key
	s.launch(2, released)
	s.must(s.put(1, "new/other"))
	if levelOf(released) > 3 {
		s.stops(2, "newer release")
	} else { // release a1b0932 knows no floor, and falls behind
		s.await("status names n3", func() bool {
			return strings.Contains(s.run(current, "status", "--endpoints", s.Nodes[0].Client), "upgrade n3: ")
		})
		s.must(s.put(1, "new/last"))
		if last := s.report(2).LastIndex; last == 0 || last > before {
			t.Errorf("the log of n3 ends at %d, and the floor is after %d", last, before)
		}
	}
	s.launch(2, current)
	s.stops(2, "newer release")
	s.roll(next, 2)
	s.has(2, "new/other")
}

// A command that evades the levels stops an old majority at every start. It is not skipped,
// and the member that has applied it is not outvoted.
func TestUnknownCommand_StopsTheOldMembers(t *testing.T) {
	s := start(t, current)
	s.roll(next, 0)
	s.lead(0)
	s.must(s.put(0, "careless/key"))
	s.stops(1, "newer release")
	s.stops(2, "newer release")
	for range 4 {
		s.launch(1, current)
		s.stops(1, "newer release")
	}
	s.roll(next, 1, 2)
	for i := range 3 {
		s.has(i, "careless/key")
	}
}
