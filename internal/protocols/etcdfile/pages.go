package etcdfile

import (
	"encoding/binary"
	"hash/fnv"
	"io"
	"iter"
	"slices"
)

const (
	pageSize = 4096
	// leafSize is the size at which a leaf is full. Several pages waste less room than one.
	leafSize = 4 * pageSize
	// branchChildren is the most children of a branch: a page of keys that are Positions.
	branchChildren = 100
	// firstNode is the first page after the two meta pages and the list of free pages.
	firstNode = 3
)

var order = binary.NativeEndian

// A bucket is a name and records, which must be the same each time, in order of their keys.
type bucket struct {
	name    string
	records iter.Seq2[[]byte, []byte]
}

// An element is a record of a leaf, or a child of a branch.
type element struct {
	key, value []byte
	flags      uint32
	child      uint64
}

// A database is buckets in order of their names, and their place in a file.
type database struct {
	buckets     []bucket
	root, pages uint64
}

// newDatabase lays out buckets. It reads them once, since the first pages refer to the last.
func newDatabase(buckets []bucket) *database {
	p := pageWriter{w: io.Discard, next: firstNode}
	root := p.buckets(buckets)
	return &database{buckets, root, p.next}
}

// writeTo writes the file.
func (d *database) writeTo(w io.Writer) error {
	p := pageWriter{w: w}
	for transaction := range uint64(2) {
		meta := order.AppendUint32(order.AppendUint32(nil, magic), formatVersion)
		meta = order.AppendUint32(order.AppendUint32(meta, pageSize), 0)
		for _, n := range []uint64{d.root, 0, firstNode - 1, d.pages, transaction} { // the third is the list of free pages
			meta = order.AppendUint64(meta, n)
		}
		sum := fnv.New64a()
		sum.Write(meta)
		p.page(metaPage, 0, order.AppendUint64(meta, sum.Sum64()))
	}
	p.page(freelistPage, 0, nil)
	p.buckets(d.buckets)
	return p.err
}

// A pageWriter writes trees from their leaves up. After an error it writes nothing.
type pageWriter struct {
	w    io.Writer
	next uint64 // page
	body []byte
	err  error
}

// buckets writes all trees, and returns the root of the list of buckets.
func (p *pageWriter) buckets(buckets []bucket) uint64 {
	var list []element
	for _, b := range buckets {
		root := p.tree(b.records)
		list = append(list, element{key: []byte(b.name), value: order.AppendUint64(order.AppendUint64(nil, root), 0), flags: BucketElement})
	}
	return p.node(LeafPage, list).child
}

// tree writes records, and returns their root.
func (p *pageWriter) tree(records iter.Seq2[[]byte, []byte]) uint64 {
	var level, leaf []element
	size := NodeHeadSize
	for key, value := range records {
		more := ElementSize + len(key) + len(value)
		if size+more > leafSize && len(leaf) > 0 {
			level = append(level, p.node(LeafPage, leaf))
			leaf, size = leaf[:0], NodeHeadSize
		}
		if p.err != nil {
			return 0
		}
		leaf, size = append(leaf, element{key: key, value: value}), size+more
	}
	level = append(level, p.node(LeafPage, leaf))
	for len(level) > 1 {
		// The branches are filled evenly, since bbolt requires two children of each.
		parents := make([]element, (len(level)+branchChildren-1)/branchChildren)
		for i := range parents {
			parents[i] = p.node(BranchPage, level[i*len(level)/len(parents):(i+1)*len(level)/len(parents)])
		}
		level = parents
	}
	return level[0].child
}

// node writes a node, and returns its element in its parent.
func (p *pageWriter) node(kind uint16, elements []element) element {
	b, offset := p.body[:0], len(elements)*ElementSize
	for _, e := range elements {
		if kind == LeafPage {
			b = order.AppendUint32(order.AppendUint32(b, e.flags), uint32(offset))
			b = order.AppendUint32(order.AppendUint32(b, uint32(len(e.key))), uint32(len(e.value)))
		} else {
			b = order.AppendUint32(order.AppendUint32(b, uint32(offset)), uint32(len(e.key)))
			b = order.AppendUint64(b, e.child)
		}
		offset += len(e.key) + len(e.value) - ElementSize
	}
	for _, e := range elements {
		b = append(append(b, e.key...), e.value...)
	}
	up := element{child: p.next}
	if len(elements) > 0 {
		up.key = slices.Clone(elements[0].key)
	}
	p.body = b
	p.page(kind, len(elements), b)
	return up
}

var zeros [pageSize]byte

// page writes a head and a body, on as many pages as they need.
func (p *pageWriter) page(kind uint16, count int, body []byte) {
	pages := (NodeHeadSize + len(body) + pageSize - 1) / pageSize
	head := order.AppendUint16(order.AppendUint64(nil, p.next), kind)
	head = order.AppendUint32(order.AppendUint16(head, uint16(count)), uint32(pages-1))
	for _, part := range [][]byte{head, body, zeros[:pages*pageSize-NodeHeadSize-len(body)]} {
		if p.err == nil {
			_, p.err = p.w.Write(part)
		}
	}
	p.next += uint64(pages)
}
