package reserve

import (
	"errors"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"

	"veche/wal"
)

// Name is that of the file in the data directory. A program that does not know the file takes it for
// unfinished work, and removes it when it opens the log.
const Name = "reserve.tmp"

const (
	// piece is the step in which the file grows and shrinks. It covers the metadata of any call.
	piece = 256 << 10
	// leftFree is what growth leaves to syncs, and to small files that cannot draw on the reserve.
	leftFree = 2 * piece
	// lastBytes are not for snapshots.
	lastBytes = 4 << 20
	// These three are divided by leanParts for a lean reserve below leanMax, which would not last long otherwise.
	leanParts, leanMax = 4, 16 << 20
	// writtenMax limits the file where space can only be taken by writing.
	writtenMax = 16 << 20
)

// A File is the reserve of a data directory. It does nothing unless the directory is locked through FS.
// Any goroutine may call its methods.
type File struct {
	// Lean is capacity.Volume.Lean. It must be set before the first call.
	Lean bool

	path string
	free func() int64
	size atomic.Int64 // changes under mu
	used atomic.Pointer[func()]

	mu     sync.Mutex // held during a retry; guards: locked, file, goal
	locked bool
	file   *os.File // nil until it exists
	goal   int64
}

// New returns the reserve of a directory. free returns the free space of its volume.
func New(dir string, free func() int64) *File {
	return &File{path: filepath.Join(dir, Name), free: free}
}

// SizeIn returns the bytes that the reserve of a directory holds, whichever process has it.
func SizeIn(dir string) int64 { return sizeOf(filepath.Join(dir, Name)) }

func sizeOf(path string) int64 {
	info, err := os.Lstat(path)
	if err != nil {
		return 0
	}
	return Allocated(info)
}

// Replace gives a directory a reserve of that size again, as far as the free space allows. The caller holds the directory's lock.
func Replace(dir string, bytes int64, free func() int64) {
	f := New(dir, free)
	f.adopt()
	defer f.leave()
	f.Keep(bytes)
}

// Size returns the bytes that the reserve holds.
func (f *File) Size() int64 { return f.size.Load() }

// scaled returns piece, leftFree or lastBytes for this reserve.
func (f *File) scaled(bytes int64) int64 {
	if f.Lean && f.Size() < leanMax {
		return bytes / leanParts
	}
	return bytes
}

// last returns what a snapshot of some size must leave. Even a lean member has large entries if its store is large.
func (f *File) last(snapshot int64) int64 { return max(f.scaled(lastBytes), min(snapshot, lastBytes)) }

// Keep grows or shrinks the reserve towards a size, as far as the free space allows. It makes no system call
// if the reserve has that size.
func (f *File) Keep(bytes int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.goal = (max(bytes, 0) + piece - 1) / piece * piece
	if f.Size() > f.goal {
		f.shrink(f.goal)
	}
	f.grow(0)
}

// Refill takes space that the caller has just freed, before another program does.
func (f *File) Refill() { f.refill(0) }

// refill takes some freed bytes even if they do not show as free, as those that ext4 keeps for root.
func (f *File) refill(freed int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.grow(freed)
}

// WhenUsed sets a function that is called after each Retry that has found the disk full.
func (f *File) WhenUsed(call func()) { f.used.Store(&call) }

// Retry returns err, unless that means a full disk. Then it releases room for some bytes and calls again,
// until the result is another or the reserve is used up. again must not sync, nor use the File.
func (f *File) Retry(err error, bytes int, again func() error) error {
	if !isFull(err) {
		return err
	}
	if used := f.used.Load(); used != nil {
		defer (*used)()
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	// The call is repeated even if nothing is released, since another one may have released enough.
	for step, released := int64(bytes)+f.scaled(piece), true; released && isFull(err); step *= 2 {
		released = f.shrink(max(f.Size()-step, 0))
		err = again()
	}
	return err
}

func isFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) || errors.Is(err, wal.ErrNoSpace)
}

// shrink cuts the file to a size, and reports whether that has released space.
func (f *File) shrink(size int64) bool {
	if f.file == nil || size >= f.Size() || f.file.Truncate(size) != nil {
		return false
	}
	f.size.Store(size)
	return true
}

// grow extends the file towards the goal. After an error the reserve stays smaller, which Size shows.
func (f *File) grow(freed int64) {
	size := f.Size()
	if !f.locked || size >= f.goal {
		return
	}
	step := f.scaled(piece)
	more := min(f.goal-size, max((f.free()-f.scaled(leftFree))/step*step, freed))
	if more <= 0 {
		return
	}
	if f.file == nil {
		file, err := os.OpenFile(f.path, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
		if err != nil {
			return
		}
		f.file = file
	}
	for ; more > 0; more = more / 2 / piece * piece { // a user's quota may allow less than is free
		added, err := allocate(f.file, size, more)
		if err == nil {
			f.size.Store(size + added)
			return
		}
		if f.file.Truncate(size) != nil || !isFull(err) {
			return
		}
	}
}

// writeZeros is allocate for a system that cannot allocate space without writing it.
func writeZeros(file *os.File, from, bytes int64) (added int64, err error) {
	bytes = min(bytes, writtenMax-from)
	if bytes <= 0 {
		return 0, nil
	}
	for zeros := make([]byte, piece); added < bytes && err == nil; added += piece {
		_, err = file.WriteAt(zeros, from+added)
	}
	return added, err
}

// adopt begins the use of the reserve, with the file of an earlier process if there is one.
func (f *File) adopt() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.locked = true
	info, err := os.Lstat(f.path)
	if err != nil {
		return
	}
	// A copy of the directory may have made the file sparse, or a link in its place.
	if info.Mode().IsRegular() && Allocated(info) == info.Size() {
		f.file, _ = os.OpenFile(f.path, os.O_RDWR, 0)
	}
	if f.file == nil {
		_ = os.Remove(f.path) // if it stays, the reserve stays empty
		return
	}
	f.size.Store(info.Size())
}

// leave ends the use of the reserve. The file stays for the next start.
func (f *File) leave() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.file != nil {
		_ = f.file.Close() // it has no data
	}
	f.locked, f.file = false, nil
	f.size.Store(0)
}
