//go:build faults && linux

package volumes

import (
	"context"
	"fmt"
	"testing"

	"veche/internal/dev/testbed"
	"veche/internal/local/zktest"
	"veche/internal/state/zkwire"
)

// Goal: on a full disk ZooKeeper's clients get -1, and still get sessions, deletes and closes. A store that only they use has its
// room again after deletes, although nothing compacts it. Method: the tree fills the volume, and later another file does.
func TestFull_TreeGetsItsRoomBack(t *testing.T) {
	w := newWorld(t, testbed.Options{ZooKeeper: true}, disk{"tmpfs", 160})
	w.Found(w.n1)

	var c *zktest.Client
	connect := func(hello zkwire.Hello) {
		w.must("connect", func(context.Context) (err error) { c, err = zktest.Connect(w.n1.ZooKeeperAddr(), hello); return err })
		conn := c.Conn
		t.Cleanup(func() { _ = conn.Close() })
	}
	do := func(op zkwire.Op, n int) zkwire.Code {
		t.Helper()
		q := zkwire.Request{Op: op, Path: fmt.Sprint("/", n), Number: zkwire.AnyVersion}
		if op == zkwire.OpCreate {
			q.Data, q.ACL, q.Number = valueOf(n, 100_000), zktest.Open, 0
		}
		r, err := c.Do(q)
		if err != nil || r.Code != zkwire.OK && (r.Code != zkwire.SystemError || op != zkwire.OpCreate) {
			t.Fatalf("operation %d on %s gets the code %d: %v", op, q.Path, r.Code, err)
		}
		return r.Code
	}
	fill := func(from int) (end int) {
		for end = from; do(zkwire.OpCreate, end) == zkwire.OK; {
			end++
		}
		return end
	}
	empty := func(nodes int) {
		connect(c.Hello)
		do(zkwire.OpPing, 0)
		do(zkwire.OpClose, 0)
		connect(zkwire.Hello{Timeout: 40_000})
		for n := range nodes {
			do(zkwire.OpDelete, n)
		}
	}
	refill := func(nodes int) (end int) {
		w.must("fill again", func(context.Context) error {
			if end = fill(end); end < nodes*9/10 {
				return fmt.Errorf("only %d of %d nodes fit", end, nodes)
			}
			return nil
		})
		return end
	}
	connect(zkwire.Hello{Timeout: 40_000})
	most := fill(0)
	if t.Logf("%d nodes fit", most); most < 100 {
		t.Fatal("that is too few")
	}
	empty(most)
	nodes := refill(most)

	w.check(w.fillVolume(w.n1))
	w.n1.Kill()
	w.comesBack()
	connect(c.Hello)
	empty(fill(nodes))
	refill(most / 8) // in the space of the old snapshot
}
