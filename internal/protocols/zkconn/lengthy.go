package zkconn

import (
	"veche/internal/state/zkwire"
	"veche/internal/state/znode"
)

// A read that visits many nodes is answered from a clone of the tree, so that commands need not wait for it. It takes place
// when the clone is made: its watch is set then, and its reply goes before all events that are queued later.

const (
	// briefNodes and briefParts are the most nodes, and parts of a multi, of a read that is not lengthy.
	briefNodes, briefParts = 4096, 8
	// nameBytesMin is what a child adds to a reply at least.
	nameBytesMin = 5
)

// Lengthy reports whether a read may take more than about a millisecond.
func Lengthy(t *znode.Tree, q *zkwire.Request) bool {
	return len(q.Parts) > briefParts || reach(t, q) > briefNodes
}

// reach returns the most nodes that a read lists or counts.
func reach(t *znode.Tree, q *zkwire.Request) (nodes int) {
	switch q.Op {
	case zkwire.OpChildren, zkwire.OpChildren2:
		if n := t.Get(q.Path); n != nil {
			return int(n.Stat().Children)
		}
	case zkwire.OpDescendants:
		return t.Nodes()
	case zkwire.OpEphemerals:
		return t.Ephemerals()
	default:
	}
	for i := range q.Parts {
		nodes += reach(t, &q.Parts[i])
	}
	return nodes
}

// Begin begins a lengthy read while the tree cannot change, and returns the function that appends its reply from a clone of that.
//
// It sets the watch unless the reply is sure to exceed the limit of w. If that still happens, the repeated read sets the
// watch again. The client may then get an event that it does not await yet, but misses none.
func (h *Hub) Begin(clone *znode.Tree, c *Client, q zkwire.Request, w *zkwire.Writer) (finish func()) {
	if q.Watch && (w.Limit == 0 || nameBytesMin*reach(clone, &q) <= w.Limit) {
		code := readNode(clone, c, &zkwire.Request{Op: zkwire.OpExists, Path: q.Path}, new(zkwire.Writer))
		if k := watchOf(&q, code); k != 0 && !h.watch(c, k, q.Path) {
			return func() { w.Reply(q.Xid, clone.Zxid(), zkwire.SystemError) }
		}
	}
	q.Watch = false
	return func() { h.Answer(clone, c, &q, w) }
}
