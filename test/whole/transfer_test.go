package whole

import (
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/protocols/etcdapi"
	"veche/internal/service/api"
)

// Goal: if a leader steps down during a transfer, it waits to learn its successor, and leadership moves only once.
// Method: it is cut off while the transfer waits for the test of its disk.
func TestTransfer_WaitsForASuccessor(t *testing.T) {
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		c.Pass(5 * time.Second)
		old, done := c.Leader(), make(chan error, 1)
		old.HangDisk()
		var moved *api.TransferReport
		go func() {
			var err error
			moved, err = etcdapi.Transfer(c.Context(), old.ClientAddr(), &api.TransferRequest{})
			done <- err
		}()
		c.Pass(100 * time.Millisecond) // the check of the caller's rights needs a majority
		old.Cut(c.Others(old)...)
		old.MustLog("no majority answered")
		old.HealDisk()
		c.Pass(time.Second)
		next := c.Leader(c.Others(old)...).Status()
		if st := old.Status(); st.Leader.ID != 0 || len(done) > 0 {
			c.Fatalf("before the links heal, %s knows the leader %v, and has given %d answers", old, st.Leader, len(done))
		}
		c.Heal()
		testenv.Check(c, <-done)
		if term := c.Settle().Status().Term; moved.From.Name != old.Name || moved.To.ID != next.ID || term != next.Term {
			c.Errorf("it reports %+v in term %d, but %s followed %s in term %d", moved, term, next.Name, old, next.Term)
		}
	})
}
