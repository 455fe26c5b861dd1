package znode

import "strings"

// Data returns the node's data, which are empty if they are null.
func (n *Node) Data() string { return n.data }

// IsContainer reports whether the node goes after its last child.
func (n *Node) IsContainer() bool { return n.container }

// ChildrenFrom yields a node's children in order, from a name on.
func (t *Tree) ChildrenFrom(path, from string) func(yield func(string, *Node) bool) {
	path = strings.TrimSuffix(path, "/")
	return func(yield func(string, *Node) bool) {
		t.nodes.Ascend(entry{path: path + "/" + from, cut: len(path)}, func(e entry) bool {
			return e.path[:e.cut] == path && yield(e.path[e.cut+1:], e.Node)
		})
	}
}

// SessionsFrom yields the ids of the sessions in order, from one on. It accepts nil.
func (t *Tree) SessionsFrom(from int64) func(yield func(int64) bool) {
	return func(yield func(int64) bool) {
		t.orEmpty().sessions.Ascend(Session{ID: from}, func(s Session) bool { return yield(s.ID) })
	}
}

// EphemeralsFrom yields the owners and paths of the ephemeral nodes in order, from one on. It accepts nil.
func (t *Tree) EphemeralsFrom(session int64, path string) func(yield func(int64, string) bool) {
	return func(yield func(int64, string) bool) {
		t.orEmpty().owned.Ascend(ownership{session, path}, func(o ownership) bool {
			if o.owner == 0 { // the emptied containers
				t.EphemeralsFrom(1, "")(yield)
				return false
			}
			return yield(o.owner, o.path)
		})
	}
}
