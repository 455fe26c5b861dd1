package znode

import (
	"encoding/binary"
	"math"

	"github.com/cespare/xxhash/v2"
)

// The tree's part of a snapshot is in the store's encoding:
//
//	zxid
//	sessions   count
//	  each: id, attachment, hash, in order of ids
//	nodes      count
//	  each: path, data, ACL, flags and TTL, czxid, mzxid, pzxid, ctime, mtime, owner, version, aversion, creates, in order of parents and names

// Encode appends the tree to dst, and passes dst to flush after each item. flush may empty it, and stops the encoding if it returns false.
func (t *Tree) Encode(dst []byte, flush func([]byte) ([]byte, bool)) []byte {
	more := true
	dst = appendNumbers(dst, t.zxid, int64(t.sessions.Len()))
	t.sessions.Scan(func(s Session) bool {
		dst, more = flush(appendTexts(appendNumbers(dst, s.ID, s.Attachment), string(s.Hash[:])))
		return more
	})
	if dst = appendNumbers(dst, int64(t.nodes.Len())); !more {
		return dst
	}
	t.nodes.Scan(func(e entry) bool {
		dst = appendNumbers(appendTexts(dst, e.path, e.data, string(e.ACL)), int64(e.flags()), e.czxid, e.mzxid, e.pzxid, e.ctime, e.mtime, e.owner,
			int64(e.version), int64(e.aversion), int64(e.creates))
		dst, more = flush(dst)
		return more
	})
	return dst
}

func appendNumbers(dst []byte, all ...int64) []byte {
	for _, v := range all {
		dst = binary.AppendUvarint(dst, uint64(v))
	}
	return dst
}

func appendTexts(dst []byte, all ...string) []byte {
	for _, s := range all {
		dst = append(binary.AppendUvarint(dst, uint64(len(s))), s...)
	}
	return dst
}

// A Source decodes a snapshot. After an error it returns only zeroes.
type Source interface {
	Number() int64
	Text() string
}

// Restore reads what Encode has written. It returns nil for a tree that no commands can have made, or whose
// sessions the store does not time.
func Restore(in Source, timed func(session int64) bool) *Tree {
	t, last := empty(), int64(math.MinInt64)
	t.zxid = in.Number()
	for n := in.Number(); n > 0; n-- {
		s, hash := Session{ID: in.Number(), Attachment: in.Number()}, in.Text()
		if copy(s.Hash[:], hash); s.ID <= last || s.ID == 0 || len(hash) != len(s.Hash) || !timed(s.ID) {
			return nil
		}
		last = s.ID
		t.putSession(s)
	}
	var parent entry
	for count, i := in.Number(), 0; int64(i) < count; i++ {
		e, ok := t.restoreNode(in)
		if i > 0 && (parent.Node == nil || parent.path != e.path[:e.cut]) {
			parent = entryAt(e.path[:e.cut], t.at(e.path[:e.cut]))
		}
		if !ok || (i == 0) != (e.path == "") || i > 0 && (parent.Node == nil || parent.owner != 0) {
			return nil
		}
		if t.put(e.path, e.Node); t.nodes.Len() != i+1 {
			return nil
		}
		if i > 0 {
			t.index(parent.path, parent.Node, -1) // no index has a node with children
			parent.children++                     // in place, since the tree has no clone yet
		}
	}
	if t.at(configPath) == nil || t.at(quotaPath) == nil {
		return nil
	}
	return t
}

func (t *Tree) restoreNode(in Source) (e entry, ok bool) {
	path, n := in.Text(), &Node{data: in.Text(), ACL: ACL(in.Text())}
	flags := in.Number()
	n.null, n.container, n.hash = flags&nullFlag != 0, flags&containerFlag != 0, xxhash.Sum64String(n.data)
	n.setTTL(flags >> ttlShift)
	for _, v := range [...]*int64{&n.czxid, &n.mzxid, &n.pzxid, &n.ctime, &n.mtime, &n.owner} {
		*v = in.Number()
	}
	ok = uint64(flags) == n.flags() && (path == "" || path != "/" && validPath(path)) && (!n.null || n.data == "") &&
		(n.ACL == "" || packACL(n.ACL.List()) == n.ACL || ACLOf(n.ACL.List()) == n.ACL)
	for _, v := range [...]*int32{&n.version, &n.aversion, &n.creates} {
		number := in.Number()
		*v = int32(number)
		ok = ok && int64(*v) == number
	}
	_, owned := t.Session(n.owner)
	fixed := path == "" || path == ownPath || path == quotaPath || path == configPath
	ok = ok && (n.TTL() == 0 || n.owner == 0 && !n.container && !fixed)
	return entryAt(path, n), ok && (n.owner == 0 || owned && !n.container) && (!fixed || n.owner == 0 && !n.container)
}
