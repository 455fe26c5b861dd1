package host

import (
	"fmt"
	"io"
	"path"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"veche/internal/dev/testenv"
	"veche/raft"
	"veche/wal"
)

// Goal: members repair all their files by themselves, amid writes, and once a full disk has room. Method: the
// same damage on every member, so that none can help another after the restart.
func TestScrubber_RepairsEveryFile(t *testing.T) {
	for _, tc := range []struct {
		name             string
		members, writers int
		full             bool
		memory           int // of the applied log
	}{
		{"idle", 1, 0, false, 0}, {"busy", 3, 4, false, 0}, {"full", 1, 0, true, 0},
		{"idle with one entry", 1, 0, false, 1}, {"busy with one entry", 3, 4, false, 1},
		{"full with one entry", 1, 0, true, 1},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				v := newTown(t, tc.members, func(c *Config) {
					c.Raft.LeaseReads, c.SnapshotBytes, c.LogMemoryBytes = true, 1<<10, tc.memory
				})
				v.startAll()
				began := time.Now()
				write := func(prefix int) {
					for k := range 50 {
						if _, err := v.seats[0].h.Propose(t.Context(), fmt.Append(nil, prefix, k)); err != nil {
							t.Error(err)
						}
					}
				}
				write(0)
				<-time.After(time.Second)
				for _, s := range v.seats {
					if fs := rotAll(t, s); tc.full {
						fs.SetSpace(fs.Used() + 1<<16)
						time.AfterFunc(scrubFirst, func() { fs.SetSpace(1 << 30) })
					}
				}
				var writers sync.WaitGroup
				for k := range tc.writers {
					writers.Go(func() { <-time.After(scrubFirst - time.Since(began)); write(k + 1) })
				}
				writers.Wait()
				scrubs := time.Duration(2)
				if tc.memory != 0 && !tc.full {
					scrubs = 1 // the first waits for its snapshot
				}
				<-time.After(scrubs*scrubFirst + 10*time.Second - time.Since(began))
				for _, s := range v.seats {
					v.stop(s)
				}
				v.tweak = func(c *Config) {
					if bound := c.Log.Restored(1).Promise; bound == raft.DefaultTimeoutLimit {
						t.Error("the bound on promises is lost")
					}
				}
				v.startAll()
				write(-1)
				for k := range (tc.writers + 1) * 50 {
					if n := times(v.seats[0].h, fmt.Sprint(k/50, k%50)); n != 1 {
						t.Fatalf("command %d is there %d times", k, n)
					}
				}
			})
		})
	}
}

// slowTally takes a second to save a snapshot.
type slowTally struct{ tally }

func (s *slowTally) Snapshot() func(io.Writer) error {
	write := s.tally.Snapshot()
	return func(w io.Writer) error { time.Sleep(time.Second); return write(w) }
}

// Goal: one scrub repairs a log whose commands are only in the damaged file, and loses none. Method: a member keeps
// one entry in memory. Its snapshot is slow, so the renewal has to wait for it.
func TestScrubber_RepairsAnUnloadedLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newTown(t, 1, func(c *Config) { c.StateMachine, c.LogMemoryBytes = &slowTally{}, 1 })
		v.startAll()
		s := v.seats[0]
		for k := range 50 {
			_, err := s.h.Propose(t.Context(), fmt.Append(nil, k))
			testenv.Check(t, err)
		}
		synctest.Sleep(time.Second)
		names, err := s.fs.List(s.dir)
		if !slices.ContainsFunc(names, func(name string) bool {
			return path.Ext(name) == ".wal" && s.fs.(*wal.MemFS).Rot(s.dir+"/"+name, 4097, 1)
		}) {
			t.Fatalf("the files are %v: %v", names, err)
		}
		synctest.Sleep(scrubFirst + 10*time.Second)
		v.stop(s)
		v.tweak = nil
		v.startAll()
		_, err = s.h.Propose(t.Context(), []byte("last"))
		testenv.Check(t, err)
		for k := range 50 {
			if n := times(s.h, fmt.Sprint(k)); n != 1 {
				t.Fatalf("command %d is there %d times", k, n)
			}
		}
	})
}

// Goal: members that have lost their promises wait for as long as those were, although their timeout is short now.
func TestHost_KeepsALostPromise(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const long = 3 * raft.DefaultTimeoutLimit
		v := newTown(t, 3, func(c *Config) { c.Raft.LeaseReads, c.Raft.ElectionMin, c.Raft.ElectionMax = true, long, 2*long })
		v.startAll()
		v.leader(t.Context())
		<-time.After(time.Second)
		for _, s := range v.seats {
			v.stop(s)
			testenv.Check(t, s.fs.Remove(s.dir+"/0000000000000001.promise"))
		}
		began := time.Now()
		v.tweak = nil
		v.startAll()
		if v.leader(t.Context()); time.Since(began) < time.Duration(long) {
			t.Errorf("there is a leader after %v", time.Since(began))
		}
	})
}

// rotAll damages the first two blocks of each file of a member, which must have a snapshot.
func rotAll(t *testing.T, s *seat) *wal.MemFS {
	fs, kinds := s.fs.(*wal.MemFS), map[string]bool{}
	names, err := fs.List(s.dir)
	for _, name := range names {
		kinds[path.Ext(name)] = fs.Rot(s.dir+"/"+name, 1, 1)
		fs.Rot(s.dir+"/"+name, 4097, 1)
	}
	if !kinds[".snap"] || !kinds[".wal"] || !kinds[".promise"] {
		t.Fatalf("the files are %v: %v", names, err)
	}
	return fs
}
