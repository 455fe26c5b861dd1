package uncached

import (
	"bytes"
	"errors"
	"io"
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	// windowBytes is the size of one read of the disk. It is short enough not to hold up a sync of the log.
	windowBytes = 256 << 10
	// alignBytes is the largest block of a device, to which O_DIRECT needs memory and offsets aligned.
	alignBytes = 64 << 10
)

// A File is open for reading, by one goroutine. Its ReadAt may miss what was written after Open.
type File struct {
	*os.File
	window   []byte // nil if the file system has no O_DIRECT
	windowAt int64
}

// Open opens a file with O_DIRECT, which also passes pages that are mapped, and leaves the cache as it is.
// If the file system refuses that, Open drops the file from the cache instead.
func Open(name string) (*File, error) {
	f, err := open(name)
	if err != nil {
		return nil, err
	}
	if addFlag(f.Fd(), unix.O_DIRECT) != nil || ignoresDirect(f) {
		drop(f)
		return &File{File: f}, nil
	}
	b := make([]byte, windowBytes+alignBytes)
	skip := -uintptr(unsafe.Pointer(&b[0])) % alignBytes
	return &File{File: f, window: b[skip:skip]}, nil
}

// ReadAt implements io.ReaderAt.
func (f *File) ReadAt(p []byte, off int64) (n int, err error) {
	if f.window == nil {
		return f.File.ReadAt(p, off)
	}
	for n < len(p) {
		at := off + int64(n)
		if at < f.windowAt || at >= f.windowAt+int64(len(f.window)) {
			if err := f.load(at); err != nil {
				return n, err
			}
		}
		n += copy(p[n:], f.window[at-f.windowAt:])
	}
	return n, nil
}

// load moves the window over an offset. os.File.ReadAt would continue a short read where it is not aligned.
func (f *File) load(at int64) error {
	for f.window, f.windowAt = f.window[:0], at-at%alignBytes; ; {
		switch n, err := unix.Pread(int(f.Fd()), f.window[:windowBytes], f.windowAt); {
		case errors.Is(err, unix.EINTR):
		case err != nil:
			return &os.PathError{Op: "read", Path: f.Name(), Err: err}
		case f.windowAt+int64(n) <= at:
			return io.EOF
		default:
			f.window = f.window[:n]
			return nil
		}
	}
}

// Drop drops a file from the cache, unless it differs on the disk: then the cache may have the last intact copy.
// It returns how many bytes it has compared. The file may grow meanwhile, but must not change otherwise.
func Drop(name string) (read int64, differs bool) {
	disk, err := Open(name)
	if err != nil {
		return 0, false // whoever needs the file finds that too
	}
	defer disk.Close()
	cache, err := open(name)
	if err != nil {
		return 0, false
	}
	defer cache.Close()
	info, err := disk.Stat()
	if err != nil || disk.window == nil {
		return 0, false
	}
	a, b := make([]byte, windowBytes), make([]byte, windowBytes)
	for off := int64(0); off < info.Size(); off += windowBytes {
		n, err := cache.ReadAt(a[:min(windowBytes, info.Size()-off)], off)
		if err != nil {
			continue // the cache has no copy of this part
		}
		if _, err = disk.ReadAt(b[:n], off); errors.Is(err, unix.EIO) || err == nil && !bytes.Equal(a[:n], b[:n]) {
			return off, true
		}
	}
	drop(cache)
	return info.Size(), false
}

// KeepAccessTime keeps reads of an open file from changing its access time, if this user owns it.
func KeepAccessTime(fd uintptr) { _ = addFlag(fd, unix.O_NOATIME) }

func open(name string) (*os.File, error) {
	f, err := os.Open(name)
	if err == nil {
		KeepAccessTime(f.Fd())
	}
	return f, err
}

func addFlag(fd uintptr, flag int) error {
	flags, err := unix.FcntlInt(fd, unix.F_GETFL, 0)
	if err == nil {
		_, err = unix.FcntlInt(fd, unix.F_SETFL, flags|flag)
	}
	return err
}

// ignoresDirect reports whether the file system says that it reads the cache despite O_DIRECT, as ext4 does with data=journal.
func ignoresDirect(f *os.File) bool {
	var s unix.Statx_t
	return unix.Statx(int(f.Fd()), "", unix.AT_EMPTY_PATH, unix.STATX_DIOALIGN, &s) == nil && s.Mask&unix.STATX_DIOALIGN != 0 && s.Dio_offset_align == 0
}

// drop names the whole file, since the kernel keeps the pages that a range covers only in part.
func drop(f *os.File) { _ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED) }
