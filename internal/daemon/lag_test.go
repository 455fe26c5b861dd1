package daemon_test

import (
	"fmt"
	"strings"
	"testing"

	"veche/internal/dev/testbed"
)

// Goal: a leader catches a member up from a log that it reads back from its disk in several pieces, without a
// snapshot. Method: the member misses 40 MB, and that leader is replaced, so that no connection has them queued.
func TestLag_IsCaughtUpInPieces(t *testing.T) {
	testbed.Options{Disk: 4 << 30, Memory: 4 << 30}.Virtual(t, 3, func(c *testbed.Cluster) {
		value := func(k int) string { return strings.Repeat(string(rune('0'+k)), 1_000_000) }
		leader := c.Leader()
		laggard := c.Others(leader)[0]
		laggard.Kill()
		for k := range 40 {
			leader.Put(fmt.Sprint(k), value(k), 0)
		}
		leader.Kill()
		laggard.Start()
		for k := range 40 {
			laggard.MustHave(fmt.Sprint(k), value(k))
		}
		if strings.Contains(laggard.Log(), "loads the snapshot") {
			c.Error("a snapshot has caught the member up")
		}
	})
}
