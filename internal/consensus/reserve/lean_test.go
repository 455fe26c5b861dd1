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
