package etcdimport

import (
	"context"
	"encoding/binary"
	"io"
	"slices"

	bolt "go.etcd.io/bbolt"

	"veche/internal/protocols/etcdfile"
)

// A pageWalk visits each node of a database once. bbolt trusts its file: it follows a cycle of
// pages until memory runs out, and its own check does so in a goroutine that cannot be guarded.
type pageWalk struct {
	file     io.ReaderAt
	pageSize uint64
	seen     []bool   // by page
	todo     []uint64 // nodes
	visited  int64    // pages
}

var order = binary.NativeEndian

// checkPages returns an error unless the pages form trees whose elements lie within their nodes.
func (f *File) checkPages(ctx context.Context, raw io.ReaderAt, tx *bolt.Tx) error {
	pageSize := int64(f.db.Info().PageSize)
	if pageSize < sector || pageSize%sector != 0 || tx.Size() < 0 {
		return damaged("its pages have %d bytes", pageSize)
	}
	w := pageWalk{file: raw, pageSize: uint64(pageSize), seen: make([]bool, tx.Size()/pageSize)}
	w.todo = append(w.todo, uint64(tx.Cursor().Bucket().Root()))
	for len(w.todo) > 0 && ctx.Err() == nil {
		f.progress("checking the structure", w.visited, int64(len(w.seen)))
		id := w.todo[len(w.todo)-1]
		w.todo = w.todo[:len(w.todo)-1]
		node, err := w.read(id)
		if err != nil {
			return err
		}
		before := len(w.todo)
		if !w.visit(node, false) {
			return damaged("page %d is malformed", id)
		}
		slices.Reverse(w.todo[before:]) // the first child is next, since the kernel reads only ahead
	}
	return ctx.Err()
}

// read returns the node that begins at a page.
func (w *pageWalk) read(id uint64) ([]byte, error) {
	if id >= uint64(len(w.seen)) {
		return nil, damaged("it refers to page %d of %d", id, len(w.seen))
	}
	node := make([]byte, w.pageSize)
	if _, err := w.file.ReadAt(node, int64(id*w.pageSize)); err != nil {
		return nil, err
	}
	end := id + 1 + uint64(order.Uint32(node[12:]))
	if order.Uint64(node) != id || end > uint64(len(w.seen)) {
		return nil, damaged("page %d is malformed", id)
	}
	for page := id; page < end; page++ {
		if w.seen[page] {
			return nil, damaged("page %d is used twice", page)
		}
		w.seen[page] = true
		w.visited++
	}
	node = append(node, make([]byte, (end-id-1)*w.pageSize)...)
	_, err := w.file.ReadAt(node[w.pageSize:], int64((id+1)*w.pageSize))
	return node, err
}

// visit reports whether a node is well formed, and notes the nodes that it refers to. An inline
// node is the only leaf of a small bucket, stored as its value.
func (w *pageWalk) visit(node []byte, inline bool) bool {
	if len(node) < etcdfile.NodeHeadSize {
		return false
	}
	kind, count := order.Uint16(node[8:]), int(order.Uint16(node[10:]))
	branch := kind == etcdfile.BranchPage && count > 0 && !inline
	next := uint64(etcdfile.NodeHeadSize + count*etcdfile.ElementSize) // keys and values follow without gaps
	if !branch && kind != etcdfile.LeafPage || next > uint64(len(node)) {
		return false
	}
	for i := range count {
		at := etcdfile.NodeHeadSize + i*etcdfile.ElementSize
		field := func(k int) uint64 { return uint64(order.Uint32(node[at+4*k:])) }
		flags, offset, key, value := field(0), field(1), field(2), field(3)
		if branch {
			flags, offset, key, value = 0, field(0), field(1), 0
			w.todo = append(w.todo, order.Uint64(node[at+8:]))
		}
		if uint64(at)+offset != next || next+key+value > uint64(len(node)) {
			return false
		}
		next += key + value
		if flags&etcdfile.BucketElement != 0 && (inline || !w.visitBucket(node[next-value:next])) {
			return false
		}
	}
	return true
}

func (w *pageWalk) visitBucket(value []byte) bool {
	if len(value) < etcdfile.BucketHeadSize {
		return false
	}
	if root := order.Uint64(value); root != 0 {
		w.todo = append(w.todo, root)
		return true
	}
	return w.visit(value[etcdfile.BucketHeadSize:], true)
}
