package reserve

import (
	"errors"
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"

	"veche/wal"
)

// allocate extends a file by at most some bytes of real space. After an error its size is unknown.
func allocate(file *os.File, from, bytes int64) (added int64, err error) {
	if err = fallocate(file, 0, from, bytes); errors.Is(err, errors.ErrUnsupported) {
		return writeZeros(file, from, bytes)
	}
	return bytes, err
}

// punch frees a part of a file if the file system can. The part reads as zeros then.
func punch(file wal.File, from, to int64) {
	if conn, ok := file.(syscall.Conn); ok {
		_ = fallocate(conn, unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, from, to-from)
	}
}

func fallocate(file syscall.Conn, mode uint32, from, bytes int64) error {
	conn, err := file.SyscallConn()
	if err != nil {
		return err
	}
	var failure error = unix.EINTR
	err = conn.Control(func(fd uintptr) {
		for errors.Is(failure, unix.EINTR) {
			failure = unix.Fallocate(int(fd), mode, from, bytes)
		}
	})
	return errors.Join(err, failure)
}

// Allocated returns the size of a file without its holes.
func Allocated(info fs.FileInfo) int64 {
	if stat, ok := info.Sys().(*syscall.Stat_t); ok {
		return min(info.Size(), stat.Blocks*512)
	}
	return info.Size()
}

// HasOverhead reports whether the file system of a directory may report less than the size of its volume.
func HasOverhead(dir string) bool {
	var stat unix.Statfs_t
	return unix.Statfs(dir, &stat) != nil || stat.Type != unix.TMPFS_MAGIC
}
