package testbed

import (
	"sync/atomic"

	"veche/internal/dev/memnet"
)

// Work counts what the members have done together.
type Work struct {
	Messages      int64 // writes to their connections with each other
	Writes, Syncs int64 // of their logs
}

// CountWork returns a function that tells the work of the present members since its previous call.
// It counts messages until Heal is called.
func (c *Cluster) CountWork() (since func() Work) {
	c.Helper()
	c.virtualFault("count the work of the members")
	var messages atomic.Int64
	count := func([]byte) bool { messages.Add(1); return false }
	for _, from := range c.Members {
		for _, to := range c.Others(from) {
			c.net.Change(from.IP, to.IP, func(l *memnet.Link) { l.Resets = count })
		}
	}
	return func() Work {
		w := Work{Messages: messages.Swap(0)}
		for _, m := range c.Members {
			w.Writes, w.Syncs = w.Writes+m.disk.writes.Swap(0), w.Syncs+m.disk.syncs.Swap(0)
		}
		return w
	}
}
