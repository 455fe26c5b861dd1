package btree

import "slices"

// The items of a node have a capacity that follows their number, in steps of nodeStep. So a node that
// is half full takes half the memory. The functions here may change the slices that they are given.

// Fitted returns a copy of items with room for n.
func Fitted[T any](items []T, n int) []T {
	return append(make([]T, 0, n|(nodeStep-1)), items...) // the allocator's header takes the last place of a step
}

// Inserted is slices.Insert.
func Inserted[T any](items []T, i int, item T) []T {
	if len(items) == cap(items) {
		items = Fitted(items, len(items)+1)
	}
	return slices.Insert(items, i, item)
}

// Removed is slices.Delete.
func Removed[T any](items []T, first, end int) []T {
	if items = slices.Delete(items, first, end); len(items) > 0 && cap(items)-len(items) >= nodeStep*3/2 {
		return Fitted(items, len(items))
	}
	return items
}

// Joined is append.
func Joined[T any](items, more []T) []T {
	if n := len(items) + len(more); n > cap(items) {
		items = Fitted(items, n)
	}
	return append(items, more...)
}

// Halves splits the items of a full node. If that has grown at its end, it will probably continue to. Then the
// left part keeps more, and the right part keeps the room.
func Halves[T any](items []T, last bool) (left, right []T) {
	if last {
		left = Fitted(items[:NodeMerged], NodeMerged)
		return left, slices.Delete(items, 0, NodeMerged)
	}
	const at = NodeMax - NodeMax/2
	return Fitted(items[:at], at), Fitted(items[at:], len(items)-at)
}
