package zookeeper

import (
	"slices"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/state/zkwire"
)

// readEvents reads a number of events after a pause, and takes twice its session's timeout for that. The session must outlast it.
func (c client) readEvents(bed *testbed.Cluster, n int, timeout time.Duration) {
	bed.Helper()
	bed.Pass(timeout * 6 / 10)
	for i := range n {
		if c.event(); i%(n/20) == 0 {
			bed.Pass(timeout / 10)
		}
	}
}

// Goal: a client that pauses, and then reads slowly, gets all events of one command, and keeps its connection.
// Method: a session ends with its nodes. Their paths are long, so that few of them fill the memory.
func TestBurst_ReachesASlowReader(t *testing.T) {
	const nodes, timeout = 500, 4 * time.Second
	long := "/" + strings.Repeat("x", 16_000)
	t.Parallel()
	for _, kind := range []string{"one-time", "recursive"} {
		t.Run(kind, func(t *testing.T) {
			virtual(t, 1, testbed.Options{Memory: smallContainer}, func(bed *testbed.Cluster) {
				n1 := bed.Members[0]
				owner, c := livelyAt(bed, n1), open(bed, n1, timeout)
				c.KeepAlive(timeout / 3)
				owner.expectAll(numbered(nodes, func(name string) zkwire.Request { return create(long+name, "", zkwire.Ephemeral) })...)
				if kind == "recursive" {
					c.expect(zkwire.OK, zkwire.Request{Op: zkwire.OpAddWatch, Path: "/", Number: 1})
				} else if codes := must(c.codesOf(numbered(6*nodes, func(name string) zkwire.Request { return watch(long + name) })...)); slices.Index(codes, zkwire.SystemError) < nodes {
					bed.Fatal("the watches do not fill the memory, or do so too soon")
				}
				owner.expect(zkwire.OK, zkwire.Request{Op: zkwire.OpClose})
				c.readEvents(bed, nodes, timeout)
				c.expect(zkwire.OK, get("/"))
				if kind == "recursive" {
					bed.Until("only the watch has memory", func() bool { return metricAt(bed, n1, `veche_limit_used{limit="watchers"}`) < 1000 })
				}
				testenv.Check(bed, c.Close())
				awaitNoCharges(bed, n1)
			})
		})
	}
}

// Goal: the same holds for 60,000 watches that fire when they are set again. Method: the pauses, within the request and
// before its events, are longer than a request of etcd's clients may stall.
func TestBurst_AfterAReconnect(t *testing.T) {
	const watches, timeout = 60_000, 20 * time.Second
	virtual(t, 1, testbed.Options{}, func(bed *testbed.Cluster) {
		c, known := open(bed, bed.Members[0], timeout), new(zkwire.KnownWatches)
		for _, q := range numbered(watches, get) {
			known.Data = append(known.Data, "/gone"+q.Path)
		}
		var w zkwire.Writer
		w.Request(&zkwire.Request{Xid: -8, Op: zkwire.OpSetWatches, Known: known})
		must(c.Write(w.Bytes[:watches]))
		bed.Pass(timeout * 6 / 10)
		_, err := c.Write(w.Bytes[watches:])
		testenv.Check(bed, err)
		c.KeepAlive(timeout / 3)
		c.readEvents(bed, watches, timeout)
		must(c.Await(-8))
		c.expect(zkwire.OK, get("/"))
	})
}
