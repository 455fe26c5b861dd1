package elect

import (
	"syscall"
	"unsafe"

	"veche/internal/rules/election"
)

// clock is CLOCK_BOOTTIME, which unlike Go's clock runs while the machine is suspended.
type clock struct{}

// now returns election.Never if the clock cannot be read, so that no term is valid.
func (*clock) now() election.Time {
	const boottime = 7
	var t syscall.Timespec
	if _, _, errno := syscall.RawSyscall(syscall.SYS_CLOCK_GETTIME, boottime, uintptr(unsafe.Pointer(&t)), 0); errno != 0 {
		return election.Never
	}
	return election.Time(t.Nano())
}
