package host

import (
	"fmt"
	"os"
	"testing"
	"time"

	"veche/internal/dev/testenv"
)

// Goal: a lease is measured on the clock that counts suspends, which /proc/uptime shows. test/clients also
// runs this in a time namespace in which that clock is far ahead of the others, as after a suspend.
func TestClocks_CountASuspend(t *testing.T) {
	_, before, ok := rawAndBoot()
	text, err := os.ReadFile("/proc/uptime")
	_, after, _ := rawAndBoot()
	testenv.Check(t, err)
	var seconds float64
	_, err = fmt.Sscan(string(text), &seconds)
	testenv.Check(t, err)
	// Some containers show their own, shorter uptime. No clock is ahead of the right one.
	if uptime := time.Duration(seconds * float64(time.Second)); !ok || time.Duration(after) < uptime-time.Second {
		t.Errorf("the clock showed %v and %v around an uptime of %v", time.Duration(before), time.Duration(after), uptime)
	}
}
