package elect

import (
	"testing"
	"time"

	"veche/internal/dev/testenv"
)

// Goal: the clock counts a suspend. Method: test/clients also runs this test in a time namespace.
func TestClock_IsTheUptime(t *testing.T) {
	testenv.IsUptime(t, func() time.Duration { return time.Duration(new(clock).now()) })
}
