package store

import (
	"bytes"
	"encoding/binary"
)

// Reading the key of a record misses the processor's cache twice. So a leaf knows a prefix that all
// its keys have, and each record has the next four bytes of its key: a search reads only the keys
// that these do not tell apart.

// headOf returns the four bytes of a key that follow the prefix of a leaf, padded with zeros.
func (n *node) headOf(key []byte) uint32 {
	var head [4]byte
	copy(head[:], key[len(n.prefix):])
	return binary.BigEndian.Uint32(head[:])
}

// abbreviate computes the prefix and the heads of a leaf, which must not be empty.
func (n *node) abbreviate() {
	first, last := n.records[0].kv.Key, n.records[len(n.records)-1].kv.Key
	common := 0
	for common < len(first) && common < len(last) && first[common] == last[common] {
		common++
	}
	n.prefix = first[:common]
	for i := range n.records {
		n.records[i].head = n.headOf(n.records[i].kv.Key)
	}
}

// abbreviateAt computes the head of a new record.
func (n *node) abbreviateAt(i int) {
	if r := &n.records[i]; bytes.HasPrefix(r.kv.Key, n.prefix) {
		r.head = n.headOf(r.kv.Key)
	} else {
		n.abbreviate()
	}
}

// position returns the number of the records of a leaf that are before p, and whether the next
// one is at p.
func (n *node) position(p *place) (i int, found bool) {
	switch order := bytes.Compare(p.key[:min(len(p.key), len(n.prefix))], n.prefix); {
	case order < 0:
		return 0, false
	case order > 0:
		return len(n.records), false
	}
	low, high, head := 0, len(n.records), n.headOf(p.key)
	for low < high {
		i := int(uint(low+high) / 2)
		r := &n.records[i]
		before := r.head < head
		if r.head == head {
			order := bytes.Compare(r.kv.Key, p.key)
			if order == 0 && r.until == p.until {
				return i, true
			}
			before = order < 0 || order == 0 && r.until < p.until
		}
		if before {
			low = i + 1
		} else {
			high = i
		}
	}
	return low, false
}

// childFor returns the index of the child to which p belongs.
func (n *node) childFor(p *place) int {
	low, high := 1, len(n.children)
	for low < high {
		if i := int(uint(low+high) / 2); n.children[i].from.before(p.key, p.until) {
			high = i
		} else {
			low = i + 1
		}
	}
	return low - 1
}

// between returns the indexes first <= i < end of the records, or of the children that may
// have records, from one place up to a later one; nil is no limit.
func (n *node) between(from, to *place) (first, end int) {
	switch {
	case from == nil:
	case n.children == nil:
		first, _ = n.position(from)
	default:
		first = n.childFor(from)
	}
	switch end = n.len(); {
	case to == nil:
	case n.children == nil:
		end, _ = n.position(to)
	case first+1 == end || n.children[first+1].from.before(to.key, to.until): // as for a single key
		end = first + 1
	default:
		end = n.childFor(to) + 1
	}
	return first, end
}

// limitsOf returns the limits that matter in child i of those that between has returned.
func limitsOf(i, first, end int, from, to *place) (_, _ *place) {
	if i > first {
		from = nil
	}
	if i < end-1 {
		to = nil
	}
	return from, to
}
