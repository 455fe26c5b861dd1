package watch

import (
	"bytes"
	"cmp"
	"math/rand/v2"
)

// A rangeNode is a node of an interval tree of the ranges that are watched; nil is an empty tree.
// It is a treap: ordered by key and end, and balanced as a heap of random priorities.
type rangeNode struct {
	key, end    []byte
	watchers    watchers
	reach       []byte // the greatest end in this subtree
	priority    uint32
	left, right *rangeNode
}

// compareEnds compares the ends of ranges, of which zeroKey is the greatest.
func compareEnds(a, b []byte) int {
	switch aOpen, bOpen := bytes.Equal(a, zeroKey), bytes.Equal(b, zeroKey); {
	case aOpen == bOpen:
		return bytes.Compare(a, b)
	case aOpen:
		return 1
	}
	return -1
}

// order compares the range of a watcher with that of the node.
func (n *rangeNode) order(w *watcher) int {
	return cmp.Or(bytes.Compare(w.key, n.key), compareEnds(w.end, n.end))
}

// add adds a watcher, and returns the new root.
func (n *rangeNode) add(w *watcher) *rangeNode {
	if n == nil {
		return &rangeNode{key: w.key, end: w.end, reach: w.end, watchers: watchers{w: {}}, priority: rand.Uint32()}
	}
	switch order := n.order(w); {
	case order == 0:
		n.watchers[w] = struct{}{}
	case order < 0:
		if n.left = n.left.add(w); n.left.priority > n.priority {
			top := n.left
			n.left = top.right
			n, top.right = top, n.update()
		}
	default:
		if n.right = n.right.add(w); n.right.priority > n.priority {
			top := n.right
			n.right = top.left
			n, top.left = top, n.update()
		}
	}
	return n.update()
}

// remove removes a watcher that was added, and returns the new root.
func (n *rangeNode) remove(w *watcher) *rangeNode {
	switch order := n.order(w); {
	case order < 0:
		n.left = n.left.remove(w)
	case order > 0:
		n.right = n.right.remove(w)
	default:
		if delete(n.watchers, w); len(n.watchers) == 0 {
			return n.left.join(n.right)
		}
	}
	return n.update()
}

// join returns the tree of the ranges of two, of which those of n come first.
func (n *rangeNode) join(after *rangeNode) *rangeNode {
	switch {
	case n == nil || after == nil:
		return cmp.Or(n, after)
	case n.priority > after.priority:
		n.right = n.right.join(after)
		return n.update()
	}
	after.left = n.join(after.left)
	return after.update()
}

// update computes reach, and returns n.
func (n *rangeNode) update() *rangeNode {
	n.reach = n.end
	for _, c := range [2]*rangeNode{n.left, n.right} {
		if c != nil && compareEnds(c.reach, n.reach) > 0 {
			n.reach = c.reach
		}
	}
	return n
}

// find calls f with each watcher of a key, and returns the number of nodes that it has visited.
func (n *rangeNode) find(key []byte, f func(*watcher)) (visited int) {
	for ; n != nil && beforeEnd(key, n.reach); n = n.right {
		visited += 1 + n.left.find(key, f)
		if bytes.Compare(key, n.key) < 0 {
			break
		}
		if beforeEnd(key, n.end) {
			for w := range n.watchers {
				f(w)
			}
		}
	}
	return visited
}

// each calls f with all watchers.
func (n *rangeNode) each(f func(*watcher)) {
	for ; n != nil; n = n.right {
		n.left.each(f)
		for w := range n.watchers {
			f(w)
		}
	}
}

// beforeEnd reports whether a key is before the end of a range of several keys.
func beforeEnd(key, end []byte) bool { return bytes.Compare(key, end) < 0 || bytes.Equal(end, zeroKey) }
