//go:build unix

package host

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"veche/internal/consensus/progress"
	"veche/internal/dev/testenv"
	"veche/wal"
)

// townOnFiles starts a cluster with real files.
func townOnFiles(t *testing.T, members int) *town {
	v := newTown(t, members, func(c *Config) { c.SnapshotBytes = 64 << 10; c.Log.SetSegmentBytes(16 << 10) })
	for _, s := range v.seats {
		s.fs, s.dir = wal.OS(), filepath.Join(t.TempDir(), "data")
	}
	v.startAll()
	return v
}

// proposeBriefly gives a command less time than lies between two looks at the directory.
func proposeBriefly(h *Host, command string) error {
	ctx, cancel := context.WithTimeout(context.Background(), directoryEvery/2)
	defer cancel()
	_, err := h.Propose(ctx, []byte(command))
	return err
}

func removeFiles(pattern string) func(string) error {
	return func(dir string) error {
		names, err := filepath.Glob(filepath.Join(dir, pattern))
		for _, name := range names {
			err = errors.Join(err, os.Remove(name))
		}
		return err
	}
}

func mustBackUp(t *testing.T, h *Host) {
	t.Helper()
	c, err := h.Backup(timeLimit(t))
	testenv.Check(t, err)
	testenv.Check(t, c.Write(io.Discard))
}

// Goal: a member acknowledges no write once its directory is gone, makes no file there, and still serves a backup and stops.
// Method: the first write after the loss fits the segment, or needs a larger one, or there is none.
func TestDirectory_LossEndsWrites(t *testing.T) {
	replace := func(dir string) error {
		return errors.Join(os.Rename(dir, dir+".old"), os.CopyFS(dir, os.DirFS(dir+".old")))
	}
	for name, lose := range map[string]func(string) error{"deleted": os.RemoveAll, "emptied": removeFiles("*"), "replaced": replace} {
		for _, bytes := range []int{0, 1, 1<<20 + 1} {
			t.Run(fmt.Sprint(name, bytes), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s := townOnFiles(t, 1).leader(t.Context())
					testenv.Check(t, proposeBriefly(s.h, "before"))
					<-time.After(directoryEvery * 5 / 4)
					testenv.Check(t, lose(s.dir))
					before, _ := os.ReadDir(s.dir)
					if bytes > 0 {
						if err := proposeBriefly(s.h, string(make([]byte, bytes))); !errors.Is(err, context.DeadlineExceeded) {
							t.Fatalf("the first write: %v", err)
						}
					}
					for _, pause := range []time.Duration{2 * directoryEvery, scrubFirst} {
						<-time.After(pause)
						if own, err := s.h.Status().Verdict.Own, proposeBriefly(s.h, "after"); own.Cause != progress.Deleted || err != ErrDeleted {
							t.Fatalf("%+v: %v", own, err)
						}
					}
					mustBackUp(t, s.h)
					testenv.Check(t, s.h.Stop(t.Context()))
					if after, _ := os.ReadDir(s.dir); fmt.Sprint(after) != fmt.Sprint(before) {
						t.Errorf("the files were %v, and are %v", before, after)
					}
				})
			})
		}
	}
}

// Goal: a member goes on once its directory is back, or once it has written the missing files again. A restart finds all.
func TestDirectory_ComesBack(t *testing.T) {
	testenv.Long(t)
	oldest := func(dir string) error { return os.Remove(dir + "/0000000000000001.wal") }
	move := func(dir string) error {
		time.AfterFunc(5*time.Second, func() { testenv.Must(os.Rename(dir+".away", dir)) })
		return os.Rename(dir, dir+".away")
	}
	for name, lose := range map[string]func(string) error{
		"moved": move, "identity": removeFiles("identity"), "segments": removeFiles("*.wal"), "oldest": oldest, "snapshot": removeFiles("*.snap"),
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				v := townOnFiles(t, 1)
				s, large := v.leader(t.Context()), string(make([]byte, 600<<10))
				if name == "oldest" {
					v.stop(s)
					v.tweak = nil // a snapshot would free it
					v.start(s)
				}
				testenv.Check(t, errors.Join(proposeBriefly(s.h, large), proposeBriefly(s.h, large)))
				<-time.After(directoryEvery * 5 / 4)
				testenv.Check(t, lose(s.dir))
				waited := make(chan error, 1)
				s.h.Submit(t.Context(), []byte("meanwhile"), func(_ Result, err error) { waited <- err })
				<-time.After(2 * directoryEvery)
				if err := proposeBriefly(s.h, "refused"); err != ErrDeleted {
					t.Fatal(err)
				}
				<-time.After(2 * repairLooks * directoryEvery)
				testenv.Check(t, proposeBriefly(s.h, "after"))
				testenv.Check(t, <-waited)
				v.stop(s)
				v.start(s)
				if <-s.h.Replayed(); times(s.h, large) != 2 || times(s.h, "meanwhile") != 1 || times(s.h, "after") != 1 || times(s.h, "refused") != 0 {
					t.Error("the restart has found other commands")
				}
			})
		})
	}
}

// Goal: an idle leader without a directory gives way. Such members help to commit nothing, give no vote, and serve a backup
// also without a leader.
func TestDirectory_LossInACluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := townOnFiles(t, 3)
		old := v.leader(t.Context())
		<-time.After(2 * time.Second)
		testenv.Check(t, os.RemoveAll(old.dir))
		<-time.After(4 * time.Second)
		next := v.leader(t.Context())
		testenv.Check(t, proposeBriefly(next.h, "two"))
		if !old.h.Brief().Away {
			t.Errorf("the old leader has the verdict %+v", old.h.Status().Verdict)
		}
		third := v.seats[5-old.id-next.id]
		testenv.Check(t, os.RemoveAll(third.dir))
		if proposeBriefly(next.h, "one") == nil {
			t.Error("a command was committed with one directory")
		}
		<-time.After(10 * time.Second)
		mustBackUp(t, third.h)
		v.stop(next)
		v.start(next)
		<-time.After(10 * time.Second)
		if leader := next.h.Brief().Leader; leader != 0 {
			t.Errorf("%d was elected with one directory", leader)
		}
		mustBackUp(t, third.h)
	})
}
