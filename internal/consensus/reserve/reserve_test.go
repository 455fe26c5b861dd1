package reserve

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"veche/wal"
)

// locked returns the reserve of a directory on an imagined volume with some space, and its lock.
func locked(t *testing.T, dir string, space *int64) (*File, io.Closer) {
	t.Helper()
	var f *File
	f = New(dir, func() int64 { return *space - f.Size() })
	lock, err := f.FS(wal.OS()).Lock(filepath.Join(dir, "LOCK"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = lock.Close() })
	return f, lock
}

func mustHold(t *testing.T, f *File, pieces int64) {
	t.Helper()
	if onDisk := SizeIn(filepath.Dir(f.path)); f.Size() != pieces*piece || onDisk != f.Size() {
		t.Fatalf("the reserve has %d bytes and its file %d, want %d", f.Size(), onDisk, pieces*piece)
	}
}

func TestKeep_FollowsTheGoalAndTheFreeSpace(t *testing.T) {
	space := int64(6*piece + leftFree)
	f, _ := locked(t, t.TempDir(), &space)
	f.Keep(3*piece + 1)
	mustHold(t, f, 4)
	f.Keep(9 * piece)
	mustHold(t, f, 6)
	space += piece
	f.Refill()
	mustHold(t, f, 7)
	f.Keep(piece)
	mustHold(t, f, 1)
}

func TestRetry_ReleasesNoMoreThanItNeeds(t *testing.T) {
	for _, c := range []struct {
		name           string
		cause          error
		failures, left int64
		fails          bool
	}{
		{"once", syscall.ENOSPC, 0, 15, false},
		{"quota", syscall.EDQUOT, 0, 15, false},
		{"another program is faster", wal.ErrNoSpace, 2, 9, false},
		{"used up", syscall.ENOSPC, 100, 0, true},
		{"another error", syscall.EIO, 0, 16, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			space := int64(1 << 30)
			f, _ := locked(t, t.TempDir(), &space)
			f.Keep(16 * piece)
			told := false
			f.WhenUsed(func() { told = true })
			err := f.Retry(c.cause, 0, func() error {
				if f.mu.TryLock() {
					t.Fatal("Keep could take the space back")
				}
				if c.failures--; c.failures >= 0 {
					return c.cause
				}
				return nil
			})
			if errors.Is(err, c.cause) != c.fails {
				t.Errorf("the result is %v", err)
			}
			if mustHold(t, f, c.left); told != (c.left < 16) {
				t.Errorf("the use of the reserve is reported: %v", told)
			}
		})
	}
}

// Goal: the space stays taken from one process to the next, and only the owner of the directory changes the file.
func TestFS_KeepsTheReserveOverARestart(t *testing.T) {
	dir, space := t.TempDir(), int64(1<<30)
	first, lock := locked(t, dir, &space)
	first.Keep(4 * piece)
	if err := lock.Close(); err != nil {
		t.Fatal(err)
	}
	first.Keep(0)
	next, _ := locked(t, dir, &space)
	mustHold(t, next, 4)
	if names, err := next.FS(wal.OS()).List(dir); err != nil || slices.Contains(names, Name) {
		t.Errorf("the log sees %q, %v", names, err)
	}
}

func TestWriteZeros_IsLimited(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), Name))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	added, err := writeZeros(file, writtenMax-piece, 1<<30)
	if size, _ := file.Seek(0, io.SeekEnd); added != piece || size != writtenMax || err != nil {
		t.Errorf("%d bytes were added up to %d, %v", added, size, err)
	}
}
