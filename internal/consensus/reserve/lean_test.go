package reserve

import (
	"errors"
	"os"
	"syscall"
	"testing"

	"veche/wal"
)

// Goal: a small reserve loses little to a program that takes all free space. Method: it writes and removes a file.
func TestLean_TakesBackWhatItFrees(t *testing.T) {
	dir, free := t.TempDir(), int64(1<<30)
	f := New(dir, func() int64 { return free })
	f.Lean = true
	f.adopt()
	defer f.leave()
	f.Keep(16 * piece)
	free = 0
	write := func() error { return os.WriteFile(dir+"/old", make([]byte, 4*piece), 0o600) }
	if err := errors.Join(f.Retry(syscall.ENOSPC, 4*piece, write), f.FS(wal.OS()).Remove(dir+"/old")); err != nil {
		t.Fatal(err)
	}
	if lost := 16*piece - f.Size(); lost != piece/leanParts {
		t.Errorf("the reserve has lost %d bytes", lost)
	}
}

// onFullDisk is a file that has only the space which a reserve has released.
type onFullDisk struct {
	wal.File
	reserve *File
	held    int64 // by the reserve at first
}

func (f onFullDisk) WriteAt(p []byte, off int64) (int, error) {
	if off+int64(len(p)) > f.held-f.reserve.Size() {
		return 0, syscall.ENOSPC
	}
	return len(p), nil
}

// Goal: a snapshot leaves the log as much as it takes, within two limits. Method: it is written until that fails.
func TestLean_LargeSnapshotLeavesMore(t *testing.T) {
	for held, want := range map[int64]int64{3 << 19: 1 << 20, 6 << 20: 3 << 20, 13 << 20: 4 << 20} {
		f := New(t.TempDir(), func() int64 { return 1 << 30 })
		f.Lean = true
		f.adopt()
		t.Cleanup(f.leave)
		f.Keep(held)
		file, block := logFile{onFullDisk{reserve: f, held: held}, f, true}, make([]byte, 32<<10)
		var err error
		for off := 0; err == nil; off += len(block) {
			_, err = file.WriteAt(block, int64(off))
		}
		if left := f.Size(); left < want-piece || left > want+piece {
			t.Errorf("a snapshot has left %d of %d bytes, want about %d", left, held, want)
		}
	}
}
