package main

import (
	"testing"

	"veche/internal/dev/testbed"
)

func TestServe_DamagedLogIsMadeWholeByTheOthers(t *testing.T) {
	t.Parallel()
	// A byte in the middle of a stopped server's log is changed. It starts all the
	// same, says so, and gets back what it lost; then it counts again: with
	// another server gone, writes go on.
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		n2, n3 := c.Members[1], c.Members[2]
		for _, key := range []string{"a", "b", "c", "d", "e", "f"} {
			n2.Put(key, "1", 0)
			// One by one: a server that lags writes all at once, and the change would hit the last write, which may be torn.
			c.Settle()
			c.Until("n3 has synced it", func() bool { r := n3.Status(); return r.Persisted >= r.Applied })
		}
		n3.Kill()
		_, _, writes := firstSegment(c, n3.Dir())
		rotWrite(c, n3.Dir(), len(writes)*2/3) // a byte at a fixed share of the file may be padding
		n2.Put("meanwhile", "1", 0)
		n3.Start()
		leader := c.Settle()
		n3.MustLog("the disk has lost confirmed entries")
		gone := c.Others(leader)[0]
		gone.Kill()
		c.Others(gone)[0].Put("with two of three", "1", 0)
		n3.MustHave("with two of three", "1")
		n3.MustHave("a", "1")
	})
}
