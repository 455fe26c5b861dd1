package daemon_test

import (
	"testing"

	"veche/internal/dev/testbed"
)

// Goal: a flag that was left on splits no restored cluster. Method: the server that has it starts after the others serve, and twice.
func TestForce_IsIgnoredAfterARestoreWithMembers(t *testing.T) {
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		late, others := c.Members[0], c.Members[1:]
		backup := late.Backup()
		for _, m := range c.Members {
			m.Kill()
			m.Wipe()
			m.Restore(backup, c.Members...)
		}
		for _, m := range others {
			m.Start()
		}
		c.Settle(others...)
		for _, why := range []string{"was restored", "the last start had it"} {
			others[0].Put("k", why, 0)
			late.Serve("--force-new-cluster")
			late.MustHave("k", why)
			late.MustLog("--force-new-cluster is ignored", why)
			late.Stop()
		}
	})
}
