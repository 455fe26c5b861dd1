package process

import (
	"os"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Guarded reports whether the kernel enforces deadlines and descendants are known.
const Guarded = true

// self is this program, even if its file has been replaced.
func self() (string, error) { return "/proc/self/exe", nil }

// openSelf returns a file through which this program can be run, even if it may not be read.
func openSelf() (*os.File, error) { return os.OpenFile("/proc/self/exe", unix.O_PATH, 0) }

// Now returns the time on the clock of a Deadline, which runs while the machine is suspended.
func Now() time.Duration {
	var t unix.Timespec
	// unix.ClockGettime would wake the monitor thread of Go's scheduler, although the call cannot block.
	_, _, _ = unix.RawSyscall(unix.SYS_CLOCK_GETTIME, unix.CLOCK_BOOTTIME, uintptr(unsafe.Pointer(&t)), 0) // NewDeadline fails without this clock
	return time.Duration(t.Nano())
}

// Deadline is a timer of the kernel that kills this process, even while it is stopped.
type Deadline struct{ timer int32 }

// NewDeadline returns a deadline that is not set.
func NewDeadline() (*Deadline, error) {
	if os.Getpid() == 1 {
		return nil, errFirstProcess
	}
	const sigevSignal = 0
	event := struct { // struct sigevent, which has 64 bytes
		value          uintptr
		signal, notify int32
		_              [64]byte
	}{signal: int32(unix.SIGKILL), notify: sigevSignal}
	d := new(Deadline)
	_, _, errno := unix.RawSyscall(unix.SYS_TIMER_CREATE, unix.CLOCK_BOOTTIME, uintptr(unsafe.Pointer(&event)), uintptr(unsafe.Pointer(&d.timer)))
	if errno != 0 {
		return nil, os.NewSyscallError("timer_create", errno)
	}
	return d, nil
}

// Set sets the deadline to a reading of Now; 0 clears it.
func (d *Deadline) Set(at time.Duration) error {
	spec := unix.ItimerSpec{Value: unix.NsecToTimespec(int64(at))}
	_, _, errno := unix.RawSyscall6(unix.SYS_TIMER_SETTIME, uintptr(d.timer), unix.TIMER_ABSTIME, uintptr(unsafe.Pointer(&spec)), 0, 0, 0)
	if errno != 0 {
		return os.NewSyscallError("timer_settime", errno)
	}
	return nil
}

// memoryFile returns a file that needs no writable disk, or nil if the kernel refuses one.
func memoryFile(name string) *os.File {
	fd, err := unix.MemfdCreate(name, unix.MFD_CLOEXEC)
	if err != nil {
		return nil
	}
	return os.NewFile(uintptr(fd), name)
}
