package repair

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"veche/internal/daemon/datadir"
	"veche/internal/dev/testenv"
	"veche/internal/rules/founding/restored"
	"veche/raft"
	"veche/wal"
)

// dying is a file system whose process ends at some change of a directory.
type dying struct {
	wal.FS
	left int
}

var errDied = errors.New("the process has ended")

func (d *dying) do(change func() error) error {
	if d.left--; d.left < 0 {
		return errDied
	}
	return change()
}

func (d *dying) Rename(from, to string) error {
	return d.do(func() error { return d.FS.Rename(from, to) })
}
func (d *dying) Remove(name string) error { return d.do(func() error { return d.FS.Remove(name) }) }
func (d *dying) SyncDir(dir string) error { return d.do(func() error { return d.FS.SyncDir(dir) }) }

// waiting restores a member, and returns its directory and record.
func waiting(t *testing.T, name string, data puts) (string, *Restored) {
	t.Helper()
	r := restorationOf(t, name)
	st, _ := data.Load(t.Context(), nil)
	from := &source{base: ImportBase, term: 2, file: restored.File{Origin: 7, Revision: st.Revision()}, write: st.WriteSnapshot}
	p, _ := r.plan(nil)
	if err := r.make(p, from, restoreDisk{free: 1 << 20}); err != nil { // small files are quick to make
		t.Fatal(err)
	}
	record, err := ReadRestored(r.Dir)
	if err != nil {
		t.Fatal(err)
	}
	return r.Dir, record
}

func logIn(t *testing.T, dir string) (raft.Restored, raft.Incarnation) {
	t.Helper()
	l, err := wal.Read(wal.OS(), dir)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return l.Restored(datadir.Group), l.Incarnation()
}

// Goal: a start that is cut off while it writes the log of a plan finishes that the next time, and keeps
// a newer file. Method: for the same, an older and a newer file, end at each change of a directory in
// turn. Then settle twice, as after a crash just before the record is saved.
func TestSettle_InterruptedAnywhere(t *testing.T) {
	testenv.Long(t)
	_, source := waiting(t, "n1", 2)
	for data := puts(1); data <= 3; data++ {
		stop := 0
		for done := false; !done; stop++ {
			dir, r := waiting(t, "n2", data)
			r.Begun, r.Plan = true, &restored.Plan{Cluster: raft.ClusterID{9}, Source: source.Offer, Holders: []restored.Seat{source.Offer.Seat}, Term: 5, Raise: 10}
			fs := &dying{wal.OS(), stop}
			_ = r.Settle(fs, dir)
			done = fs.left >= 0
			if err := errors.Join(r.Settle(wal.OS(), dir), r.Settle(wal.OS(), dir)); err != nil {
				t.Fatalf("%d puts, stopped at %d: %v", data, stop, err)
			}
			log, disk := logIn(t, dir)
			if log.Hard.Cluster != r.Plan.Cluster || disk != r.Offer.Disk || (log.Snapshot.Index != 0) != (data == 2) || (len(log.Entries) == 2) != (data == 2) {
				t.Fatalf("%d puts, stopped at %d: the log is %+v", data, stop, log)
			}
			if kept := datadir.Exists(r.Unadopted(dir)); kept != (data == 3) {
				t.Fatalf("%d puts, stopped at %d: the file is kept: %v", data, stop, kept)
			} else if kept {
				if log, _ := logIn(t, r.Unadopted(dir)); log.Cut.Index == 0 || log.Hard.Cluster == r.Plan.Cluster {
					t.Fatalf("stopped at %d: what was kept is not the restored log", stop)
				}
			}
		}
		if stop < 3 {
			t.Errorf("%d puts: only %d steps were cut off", data, stop)
		}
	}
}

// Goal: without its record, a restored log neither votes nor founds a cluster, and a damaged record is not used.
func TestRestored_IsInertWithoutItsRecord(t *testing.T) {
	dir, _ := waiting(t, "n1", 1)
	if log, _ := logIn(t, dir); log.Hard.Standing != raft.Fresh || log.Hard.Cluster == (raft.ClusterID{}) {
		t.Errorf("the log begins with %+v", log.Hard)
	}
	name := filepath.Join(dir, datadir.RestoredName)
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	for at := 0; at < len(b); at += 7 {
		b[at] ^= 1
		if err := os.WriteFile(name, b, 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := ReadRestored(dir); err == nil {
			t.Fatalf("a flipped bit in byte %d goes unnoticed", at)
		}
		b[at] ^= 1
	}
}
