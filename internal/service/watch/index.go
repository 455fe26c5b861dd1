package watch

import (
	"bytes"
	"maps"
	"slices"
)

// A index finds the watchers of a key: those of single keys by hashing, and those of
// ranges in an interval tree.
type index struct {
	keys   map[string]watchers
	ranges *rangeNode
}

type watchers map[*watcher]struct{}

func newIndex() index { return index{keys: map[string]watchers{}} }

func (x *index) add(w *watcher) {
	switch all := x.keys[string(w.key)]; {
	case len(w.end) > 0:
		x.ranges = x.ranges.add(w)
	case all == nil:
		x.keys[string(w.key)] = watchers{w: {}}
	default:
		all[w] = struct{}{}
	}
}

func (x *index) remove(w *watcher) {
	if len(w.end) > 0 {
		x.ranges = x.ranges.remove(w)
		return
	}
	all := x.keys[string(w.key)]
	if delete(all, w); len(all) == 0 {
		delete(x.keys, string(w.key))
	}
}

// find calls f with each watcher of a key.
func (x *index) find(key []byte, f func(*watcher)) {
	for w := range x.keys[string(key)] {
		f(w)
	}
	x.ranges.find(key, f)
}

// all returns all watchers.
func (x *index) all() (list []*watcher) {
	for _, ws := range x.keys {
		list = slices.AppendSeq(list, maps.Keys(ws))
	}
	x.ranges.each(func(w *watcher) { list = append(list, w) })
	return list
}

// zeroKey is the smallest key. As the end of a range it means that there is no end.
var zeroKey = []byte{0}

// InRange reports whether a key is in a range, as etcd defines key and end.
func InRange(key, from, end []byte) bool {
	switch {
	case len(end) == 0:
		return bytes.Equal(key, from)
	case bytes.Equal(end, zeroKey):
		return bytes.Compare(key, from) >= 0
	}
	return bytes.Compare(key, from) >= 0 && bytes.Compare(key, end) < 0
}

// EmptyRange reports whether no key can be in a range.
func EmptyRange(from, end []byte) bool {
	return len(end) > 0 && !bytes.Equal(end, zeroKey) && bytes.Compare(from, end) >= 0
}
