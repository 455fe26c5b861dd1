package load

import (
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// A Timer waits more exactly than Go's timers, which fire up to a millisecond late in an idle process.
type Timer struct {
	fd   int
	file *os.File
}

// NewTimer returns a timer for one goroutine, which must close it.
func NewTimer() (*Timer, error) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("timerfd_create", err)
	}
	return &Timer{fd, os.NewFile(uintptr(fd), "timer")}, nil
}

// Await waits until a moment.
func (t *Timer) Await(moment time.Time) error {
	left := time.Until(moment)
	if left <= 0 {
		return nil
	}
	if err := unix.TimerfdSettime(t.fd, 0, &unix.ItimerSpec{Value: unix.NsecToTimespec(left.Nanoseconds())}, nil); err != nil {
		return os.NewSyscallError("timerfd_settime", err)
	}
	var expiries [8]byte
	_, err := t.file.Read(expiries[:])
	return err
}

// Close releases the timer.
func (t *Timer) Close() { _ = t.file.Close() }
