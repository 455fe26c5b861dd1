package process

import (
	"io"
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// QuietPipe returns a pipe whose reads and writes bypass Go's scheduler unless they must wait. Otherwise each
// one wakes the scheduler's monitor thread, which costs an idle process more than the call does.
// To be read, the file must be non-blocking. Writes must not be concurrent.
func QuietPipe(f *os.File) io.ReadWriter {
	if info, err := f.Stat(); err != nil || info.Mode()&os.ModeNamedPipe == 0 {
		return f
	}
	return quietPipe{f}
}

// A quietPipe leaves all that is unusual to its file, which also reports the errors.
type quietPipe struct{ file *os.File }

func (q quietPipe) Read(p []byte) (n int, _ error) {
	if raw, err := q.file.SyscallConn(); err == nil && len(p) > 0 {
		_ = raw.Read(func(fd uintptr) bool {
			got, _, errno := unix.RawSyscall(unix.SYS_READ, fd, uintptr(unsafe.Pointer(&p[0])), uintptr(len(p)))
			if errno == 0 {
				n = int(got)
			}
			return errno != unix.EAGAIN
		})
	}
	if n > 0 {
		return n, nil
	}
	return q.file.Read(p)
}

// Write does not make the pipe non-blocking, since standard error may share it. Older kernels refuse RWF_NOWAIT.
func (q quietPipe) Write(p []byte) (n int, _ error) {
	if raw, err := q.file.SyscallConn(); err == nil && len(p) > 0 {
		_ = raw.Control(func(fd uintptr) {
			const noOffset = ^uintptr(0)
			v := unix.Iovec{Base: &p[0]}
			v.SetLen(len(p))
			if put, _, errno := unix.RawSyscall6(unix.SYS_PWRITEV2, fd, uintptr(unsafe.Pointer(&v)), 1, noOffset, noOffset, unix.RWF_NOWAIT); errno == 0 {
				n = int(put)
			}
		})
	}
	if n == len(p) {
		return n, nil
	}
	rest, err := q.file.Write(p[n:])
	return n + rest, err
}
