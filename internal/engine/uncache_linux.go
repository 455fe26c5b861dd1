package engine

import (
	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sys/unix"
)

// uncache asks the kernel to drop the tables and blob files of a directory from its cache. Otherwise a
// scrub of a store that fits into memory would never read the disk.
func uncache(fs vfs.FS, dir string) {
	names, _ := fs.List(dir) // it is only advice
	for _, name := range names {
		if !hasData(name) {
			continue
		}
		if f, err := fs.Open(fs.PathJoin(dir, name)); err == nil {
			if fd := f.Fd(); fd != vfs.InvalidFd {
				_ = unix.Fadvise(int(fd), 0, 0, unix.FADV_DONTNEED)
			}
			_ = f.Close()
		}
	}
}
