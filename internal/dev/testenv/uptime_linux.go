package testenv

import (
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// IsUptime fails unless a clock is CLOCK_BOOTTIME. Only a suspend or a time namespace tells that from the monotonic one.
func IsUptime(t testing.TB, clock func() time.Duration) {
	t.Helper()
	var uptime unix.Timespec
	before := clock()
	Check(t, unix.ClockGettime(unix.CLOCK_BOOTTIME, &uptime))
	if want, after := time.Duration(uptime.Nano()), clock(); want < before || after < want {
		t.Errorf("the clock reads %v and %v, and the uptime in between is %v", before, after, want)
	}
}
