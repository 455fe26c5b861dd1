package btree

import "slices"

// A Set is a B+ tree of items. It is no library's tree, since those leave most
// of a node empty when items arrive in order, or keep removed items alive.
//
// Clones share their nodes; a set copies each one before its first change.
type Set[T any] struct {
	compare func(a, b T) int
	root    *setNode[T]
	owner   *byte // marks the nodes that no clone has
	count   int
}

// A setNode is a leaf with items, or has children and the first item of each. Only the root may be empty.
type setNode[T any] struct {
	items    []T
	children []*setNode[T]
	owner    *byte
}

// New returns an empty set, whose items are in the order of compare.
func New[T any](compare func(a, b T) int) Set[T] {
	return Set[T]{compare: compare, root: &setNode[T]{}, owner: new(byte)}
}

// Len returns the number of items.
func (s *Set[T]) Len() int { return s.count }

// Clone returns a copy in constant time. It writes nothing that reads look at.
func (s *Set[T]) Clone() Set[T] {
	s.owner = new(byte)
	c := *s
	c.owner = new(byte)
	return c
}

// Get returns the item that equals like.
func (s *Set[T]) Get(like T) (item T, found bool) {
	for n := s.root; ; {
		i, found := s.find(n, like)
		switch {
		case found:
			return n.items[i], true
		case n.children == nil:
			return item, false
		}
		n = n.children[i]
	}
}

// Min returns the first item.
func (s *Set[T]) Min() (item T, found bool) {
	if s.count == 0 {
		return item, false
	}
	return s.root.items[0], true
}

// Scan yields all items in order.
func (s *Set[T]) Scan(yield func(T) bool) {
	if first, found := s.Min(); found {
		s.Ascend(first, yield)
	}
}

// Ascend yields the items that are not before from, in order.
func (s *Set[T]) Ascend(from T, yield func(T) bool) { s.ascend(s.root, from, yield) }

// Set adds an item, or replaces an equal one and returns that.
func (s *Set[T]) Set(item T) (old T, found bool) {
	s.root = s.own(s.root)
	old, found, last := s.insert(s.root, item)
	if len(s.root.items) == NodeMax {
		s.root = &setNode[T]{items: []T{s.root.items[0]}, children: []*setNode[T]{s.root}, owner: s.owner}
		s.root.split(0, last)
	}
	return old, found
}

// Delete removes the item that equals like, if there is one.
func (s *Set[T]) Delete(like T) {
	s.root = s.own(s.root)
	s.remove(s.root, like)
	for len(s.root.children) == 1 {
		s.root = s.root.children[0]
	}
}

// find returns the index of an item in a leaf, or else that of the child to which it belongs.
func (s *Set[T]) find(n *setNode[T], like T) (i int, found bool) {
	if i, found = slices.BinarySearchFunc(n.items, like, s.compare); !found && n.children != nil {
		i = max(i-1, 0)
	}
	return i, found
}

func (s *Set[T]) ascend(n *setNode[T], from T, yield func(T) bool) bool {
	for i, _ := s.find(n, from); i < len(n.items); i++ {
		if n.children == nil && !yield(n.items[i]) || n.children != nil && !s.ascend(n.children[i], from, yield) {
			return false
		}
	}
	return true
}

// insert is Set below a node, which may be full afterwards. last is set if the item is at the end of the node.
func (s *Set[T]) insert(n *setNode[T], item T) (old T, found, last bool) {
	i, found := s.find(n, item)
	switch {
	case n.children != nil:
		c := s.own(n.children[i])
		old, found, last = s.insert(c, item)
		n.children[i], n.items[i] = c, c.items[0]
		isLast := i == len(n.items)-1
		if len(c.items) == NodeMax {
			n.split(i, last)
		}
		return old, found, last && isLast
	case found:
		old, n.items[i] = n.items[i], item
	default:
		n.items = Inserted(n.items, i, item)
		s.count++
	}
	return old, found, i == len(n.items)-1
}

// remove is Delete below a node, which may be empty afterwards.
func (s *Set[T]) remove(n *setNode[T], like T) {
	i, found := s.find(n, like)
	if n.children == nil {
		if found {
			n.items = Removed(n.items, i, i+1)
			s.count--
		}
		return
	}
	c := s.own(n.children[i])
	if s.remove(c, like); len(c.items) == 0 {
		n.drop(i)
		return
	}
	n.children[i], n.items[i] = c, c.items[0]
	s.mergeIfSmall(n, i+1)
	s.mergeIfSmall(n, i)
}

// mergeIfSmall merges a child into the one before it, if both exist and that leaves room.
func (s *Set[T]) mergeIfSmall(n *setNode[T], i int) {
	if i == 0 || i == len(n.children) || len(n.children[i-1].items)+len(n.children[i].items) > NodeMerged {
		return
	}
	left, right := s.own(n.children[i-1]), n.children[i]
	left.items, left.children = Joined(left.items, right.items), append(left.children, right.children...)
	n.children[i-1] = left
	n.drop(i)
}

// own returns a node that s may change: n, or a copy.
func (s *Set[T]) own(n *setNode[T]) *setNode[T] {
	if n.owner == s.owner {
		return n
	}
	return &setNode[T]{items: Fitted(n.items, len(n.items)), children: slices.Clone(n.children), owner: s.owner}
}

func (n *setNode[T]) drop(i int) {
	n.items, n.children = Removed(n.items, i, i+1), slices.Delete(n.children, i, i+1)
}

// split splits a child that n owns; see Halves.
func (n *setNode[T]) split(i int, last bool) {
	left, right := n.children[i], &setNode[T]{owner: n.owner}
	if left.items, right.items = Halves(left.items, last); left.children != nil {
		left.children, right.children = Halves(left.children, last)
	}
	n.items, n.children = Inserted(n.items, i+1, right.items[0]), slices.Insert(n.children, i+1, right)
}
