//go:build upgrade

package upgrade

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"veche/internal/dev/testbed"
)

// Three servers roll from a release to this tree and back under writes. Each program leads the
// other and sends it a snapshot. No acknowledged write is lost, and the digests agree.
func TestRolling_ThereAndBackUnderWrites(t *testing.T) {
	thereAndBack(t, 3)
}

// The same holds with values on disk.
func TestRolling_ThereAndBackWithValuesOnDisk(t *testing.T) {
	thereAndBack(t, 4, "--values-in-memory=1")
}

// thereAndBack rolls servers with flags, under which their data must keep a format.
func thereAndBack(t *testing.T, format int, flags ...string) {
	s := start(t, released, append(flags, "--snapshot-bytes", "1MiB", "--max-log-bytes", "8MiB")...)
	client := s.client(s.Members...)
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
		s.Until("writes are acknowledged", func() bool { return count.Load() >= goal })
	}
	for _, program := range []string{current, released} {
		writes()
		s.n1.Stop()
		last := s.n2.Status().LastIndex
		s.Until("the others cut their logs", func() bool { return min(s.n2.Status().Cut, s.n3.Status().Cut) > last+10 })
		s.roll(program, s.n1)
		s.n1.MustLog("loads the snapshot")
		s.lead(s.n1)
		writes()
		s.statusSays(fmt.Sprintf("data format %d:", format))
		s.n2.Kill()
		s.roll(program, s.n2)
		writes()
		s.roll(program, s.n3)
	}
	writes()
	stop()
	writer.Wait()
	for _, m := range s.Members {
		keys := s.keys(m)
		for key, revision := range acknowledged {
			if keys[key] != revision {
				t.Fatalf("%s has %s at revision %d; it was acknowledged at %d", m, key, keys[key], revision)
			}
		}
		if strings.Contains(m.Logs(), "DIFFER") {
			t.Errorf("%s has logged a difference", m)
		}
	}
	t.Logf("%d acknowledged writes, all on each server", len(acknowledged))
}

// A new command is refused until all members can read it. Its first use raises the format of
// directories, backups, and what is restored or recovered from them.
func TestNewCommand_WaitsForAllAndClosesTheWayBack(t *testing.T) {
	s := start(t, released)
	s.roll(next, s.n1)
	s.roll(current, s.n2)
	for _, leader := range s.Members {
		s.lead(leader)
		err := s.put(s.n1, "new/early")
		if err == nil || !strings.Contains(err.Error(), fmt.Sprintf("n2 (level %d)", nextLevel-1)) || !strings.Contains(err.Error(), fmt.Sprintf("n3 (level %d)", levelOf(released))) {
			t.Fatalf("while %s leads: %v", leader, err)
		}
	}
	s.roll(next, s.n2, s.n3)
	s.statusSays("data format 3:")
	s.must(s.put(s.n1, "new/key"))
	for _, m := range s.Members {
		if keys := s.keys(m); len(keys) != 1 || keys["new/key"] == 0 {
			t.Fatalf("%s has %v", m, keys)
		}
	}
	s.statusSays(fmt.Sprintf("features of level %d are in use", nextLevel))
	backup := filepath.Join(t.TempDir(), "backup")
	s.says("all keys", next, "backup", backup, "--endpoints", s.n1.ClientAddr())
	s.StopAll()
	date := time.Now().UnixMicro()
	s.says("cluster of one", next, "recover", "--yes", "--bump-revision=7000000000", "--data-dir", s.n2.Dir())
	s.n3.Wipe()
	s.says("cluster of one", next, "restore", backup, "--bump-revision=7000000000", "--name", "n3", "--data-dir", s.n3.Dir(), "--cluster-token", token)
	for _, old := range []string{released, current} {
		s.says("made by a newer program", old, "backup", "--check", backup)
		for _, m := range s.Members {
			install(m, old)
			m.MustExit("start it with a newer program")
			if message := m.Exit().Error(); strings.Contains(message, "damaged") {
				t.Error(message)
			}
		}
	}
	for _, m := range []*testbed.Member{s.n2, s.n3} {
		s.roll(next, m)
		if s.has(m, "new/key"); m.Status().Floor != nextLevel {
			t.Errorf("%s has the floor %d", m, m.Status().Floor)
		}
		s.must(s.put(m, "new/later"))
		if revision := s.keys(m)["new/later"]; revision < date || revision > time.Now().UnixMicro() {
			t.Errorf("%s continues at revision %d, and the date was %d", m, revision, date)
		}
		m.Stop()
	}
}

// A member that was down at the first use and returns with an old program stores nothing new.
// It catches up when it is upgraded again.
func TestNewCommand_MemberWentBackMeanwhile(t *testing.T) {
	s := start(t, next)
	s.lead(s.n1)
	s.n3.Stop()
	s.must(s.put(s.n2, "new/key"))
	install(s.n3, released)
	s.must(s.put(s.n2, "new/other"))
	s.n3.MustExit("newer release")
	install(s.n3, current)
	s.n3.MustExit("newer release")
	s.roll(next, s.n3)
	s.has(s.n3, "new/other")
}

// A command that evades the levels stops an old majority at every start. It is not skipped,
// and the member that has applied it is not outvoted.
func TestUnknownCommand_StopsTheOldMembers(t *testing.T) {
	s := start(t, current)
	s.roll(next, s.n1)
	s.lead(s.n1)
	s.must(s.put(s.n1, "careless/key"))
	s.n2.MustExit("newer release")
	s.n3.MustExit("newer release")
	for range 4 {
		install(s.n2, current)
		s.n2.MustExit("newer release")
	}
	s.roll(next, s.n2, s.n3)
	for _, m := range s.Members {
		s.has(m, "careless/key")
	}
}
