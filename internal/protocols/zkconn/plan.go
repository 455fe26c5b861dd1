package zkconn

import (
	"strings"

	"veche/internal/state/zkwire"
	"veche/internal/state/znode"
)

const (
	// batchNodes limits the nodes that the reads of a batch list or count, so that it keeps its clone only briefly.
	batchNodes = 2 << 20
	// replyBytes is the size of a reply with a Stat, and pathBytes a guess at the path of an ephemeral node.
	replyBytes, pathBytes = 96, 64
)

// Asks reports whether a request needs the leader.
func Asks(q *zkwire.Request) bool { return q.Op.Writes() || q.Op == zkwire.OpSync }

// Together returns how many of the first requests may form a Batch, and whether there are reads among them.
//
// A batch begins with a write or a sync, since other requests need not wait. Its command serves as each of its syncs:
// that is submitted after they have arrived, and so follows all that was committed by then.
// A batch ends before a login, which changes the identities, and before the watches of an earlier connection. A close is alone.
func Together(requests []zkwire.Request) (n int, mixed bool) {
	if requests[0].Op == zkwire.OpClose {
		return 1, false
	}
	for i := 0; i < len(requests) && Asks(&requests[0]); i++ {
		switch q := &requests[i]; {
		case q.Op == zkwire.OpAuth, q.Op == zkwire.OpSASL, q.Op == zkwire.OpClose, q.Known != nil:
			return n, mixed
		case q.Op.Writes():
			n, mixed = i+1, mixed || n < i
		}
	}
	return n, mixed
}

// Fit shortens a batch until the replies to its reads are likely to fit into some room, and returns their likely size.
// That is a guess, since the tree changes until the command is applied.
//
// A client may send reads between its writes without waiting. The replies to those reads stay in memory until the
// batch is answered. For example, with set, get, set, get, set on a node of 1 MB and room for 1.5 MB, the second get
// does not fit, so the batch ends after the second set. A batch always ends with a write.
func Fit(t *znode.Tree, requests []zkwire.Request, room int) (n, bytes int) {
	g := guess{tree: t, data: map[string]int{}, names: map[string]int{}}
	for i := range requests {
		q := &requests[i]
		if g.steps += 1 + len(q.Parts); g.steps <= briefNodes { // the tree is locked
			g.add(q)
		}
		if q.Op.Writes() {
			n, bytes = i+1, g.bytes
		} else if g.bytes > room || g.nodes > batchNodes || g.steps > briefNodes {
			break
		}
	}
	return n, bytes
}

// A guess sums up the cost of reads.
type guess struct {
	tree                *znode.Tree
	data, names         map[string]int // by path, the bytes of data and of children's names that earlier writes bring
	bytes, nodes, steps int
}

func (g *guess) add(q *zkwire.Request) {
	switch {
	case len(q.Parts) > 0:
		for i := range q.Parts {
			g.add(&q.Parts[i])
		}
	case q.Op.Creates():
		cut := strings.LastIndexByte(q.Path, '/')
		g.names[q.Path[:min(max(cut, 1), len(q.Path))]] += len(q.Path) - cut + nameBytesMin + len("0000000000")
		fallthrough
	case q.Op.Writes():
		g.data[q.Path] = max(g.data[q.Path], len(q.Data))
	default:
		g.bytes, g.nodes = g.bytes+replyBytes+g.body(q), g.nodes+reach(g.tree, q)
	}
}

// body returns the likely size of a reply beyond replyBytes.
//
// To sum up all names of a node's children would take too long, so each counts as the first one and a margin.
// For example, 1,000 children like "lock-0000000007" count 1,000 times its 15 bytes and 2*nameBytesMin. The names
// that earlier creates of the batch bring are added to that.
func (g *guess) body(q *zkwire.Request) int {
	n := g.tree.Get(q.Path)
	if n == nil {
		n = new(znode.Node)
	}
	switch q.Op {
	case zkwire.OpGet:
		return max(int(n.Stat().Length), g.data[q.Path])
	case zkwire.OpGetACL:
		return len(n.ACL)
	case zkwire.OpEphemerals:
		return pathBytes * min(g.tree.Ephemerals(), briefNodes) // most are of other sessions
	case zkwire.OpChildren, zkwire.OpChildren2:
		first := 0
		g.tree.Children(q.Path)(func(name string) bool { first = len(name); return false })
		perChild := 2*nameBytesMin + first
		return g.names[q.Path] + int(n.Stat().Children)*perChild
	default:
		return len(q.Path)
	}
}
