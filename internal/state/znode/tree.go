package znode

import (
	"cmp"
	"encoding/binary"
	"strings"

	"github.com/cespare/xxhash/v2"

	"veche/internal/state/btree"
	"veche/internal/state/zkwire"
)

// The memory of a node besides its path, data and ACL; of its place in an index; and of a session.
const nodeSize, indexSize, sessionSize = 208, 40, 192

// A Tree holds nodes and sessions. Reads may run in parallel with each other, and with one Clone.
type Tree struct {
	nodes     btree.Set[entry]
	owned     btree.Set[ownership] // the ephemeral nodes, and under the owner 0 the containers that have become empty
	deadlines btree.Set[deadline]  // of the nodes with a TTL and without children
	sessions  btree.Set[Session]

	zxid int64 // of the latest write
	size int64
	sum  uint64

	ephemerals int
	dataSize   int64

	out *Outcome // of the command that is being applied; no part of the state
}

// A Node is the state of a path. It never changes once it is in a tree.
type Node struct {
	czxid, mzxid, pzxid, ctime, mtime int64
	owner                             int64
	version, aversion                 int32
	creates, children                 int32
	data                              string
	hash                              uint64 // of data
	ACL                               ACL
	null, container                   bool
	ttlHigh                           uint8 // a TTL has 40 bits, and so fits into what would be padding
	ttlLow                            uint32
}

// An entry is a node and its path. That of the root is empty.
type entry struct {
	path string
	cut  int // the length of the parent's path
	*Node
}

func entryAt(path string, n *Node) entry {
	return entry{path, max(strings.LastIndexByte(path, '/'), 0), n}
}

type ownership struct {
	owner int64
	path  string
}

// The nodes that every tree has, besides the root.
const (
	ownPath    = "/zookeeper"
	quotaPath  = ownPath + "/quota"
	configPath = ownPath + "/config"
)

func empty() *Tree {
	return &Tree{
		nodes: btree.New(func(a, b entry) int {
			if a.cut == b.cut { // one comparison covers the parents, and then the names
				return strings.Compare(a.path, b.path)
			}
			return strings.Compare(a.path[:a.cut], b.path[:b.cut])
		}),
		owned: btree.New(func(a, b ownership) int {
			return cmp.Or(cmp.Compare(a.owner, b.owner), strings.Compare(a.path, b.path))
		}),
		deadlines: btree.New(compareDeadlines),
		sessions:  btree.New(func(a, b Session) int { return cmp.Compare(a.ID, b.ID) }),
	}
}

// New returns a tree like that of a new ZooKeeper, whose writes have zxids above a number. Its configuration lists
// no servers, so that Curator keeps its connection string.
func New(zxid int64) *Tree {
	t, hash := empty(), xxhash.Sum64String("")
	t.zxid = zxid
	t.put("", &Node{children: 1, hash: hash})
	t.put(ownPath, &Node{children: 2, hash: hash})
	t.put(quotaPath, &Node{hash: hash})
	t.put(configPath, &Node{aversion: -1, hash: hash, ACL: packACL([]zkwire.ACL{{Perms: zkwire.PermRead, Identity: anyone}})})
	return t
}

// Clone returns a copy in constant time. That of nil is nil.
func (t *Tree) Clone() *Tree {
	if t == nil {
		return nil
	}
	c := *t
	c.nodes, c.owned, c.deadlines, c.sessions = t.nodes.Clone(), t.owned.Clone(), t.deadlines.Clone(), t.sessions.Clone()
	return &c
}

// Zxid returns the number of the latest write. Like the next methods, it accepts nil.
func (t *Tree) Zxid() int64 { return t.orEmpty().zxid }

// Size returns the approximate memory of the tree, which depends only on its state.
func (t *Tree) Size() int64 { return t.orEmpty().size }

// Nodes returns the number of nodes.
func (t *Tree) Nodes() int { return t.orEmpty().nodes.Len() }

// Sessions returns the number of sessions.
func (t *Tree) Sessions() int { return t.orEmpty().sessions.Len() }

// Ephemerals returns the number of ephemeral nodes.
func (t *Tree) Ephemerals() int { return t.orEmpty().ephemerals }

// DataSize returns the bytes in all paths and data.
func (t *Tree) DataSize() int64 { return t.orEmpty().dataSize }

// Digest returns a sum over the state.
func (t *Tree) Digest() uint64 { return hashOf(t.orEmpty().sum, uint64(t.Zxid())) }

var none = empty()

func (t *Tree) orEmpty() *Tree { return cmp.Or(t, none) }

// Get returns the node at a path, or nil.
func (t *Tree) Get(path string) *Node {
	if path == "/" {
		path = ""
	}
	return t.at(path)
}

func (t *Tree) at(path string) *Node {
	e, _ := t.nodes.Get(entryAt(path, nil))
	return e.Node
}

// Children yields the names of a node's children, in order.
func (t *Tree) Children(path string) func(yield func(string) bool) {
	path = strings.TrimSuffix(path, "/")
	return func(yield func(string) bool) {
		t.nodes.Ascend(entryAt(path+"/", nil), func(e entry) bool { return e.path[:e.cut] == path && yield(e.path[e.cut+1:]) })
	}
}

// Descendants returns the number of nodes below an existing one.
func (t *Tree) Descendants(path string) int32 {
	if path == "" || path == "/" {
		return int32(t.nodes.Len() - 1)
	}
	n, below := t.at(path).children, path+"/"
	t.nodes.Ascend(entryAt(below+"/", nil), func(e entry) bool {
		if !strings.HasPrefix(e.path[:e.cut], below) {
			return false
		}
		n++
		return true
	})
	return n
}

// Owned yields the paths of a session's ephemeral nodes that begin with a prefix, in order.
func (t *Tree) Owned(session int64, prefix string) func(yield func(string) bool) {
	return func(yield func(string) bool) {
		t.orEmpty().owned.Ascend(ownership{session, prefix}, func(o ownership) bool {
			return o.owner == session && strings.HasPrefix(o.path, prefix) && yield(o.path)
		})
	}
}

// put adds or replaces a node.
func (t *Tree) put(path string, n *Node) {
	old, found := t.nodes.Set(entryAt(path, n))
	if found {
		t.account(path, old.Node, -1)
	}
	t.account(path, n, 1)
}

// account adds a node to the sums and the indexes, or with the sign -1 takes it out.
func (t *Tree) account(path string, n *Node, sign int64) {
	size := int64(nodeSize + len(path) + len(n.data) + len(n.ACL))
	if n.owner != 0 || n.container || n.TTL() != 0 {
		size += indexSize
	}
	if n.owner != 0 {
		t.ephemerals += int(sign)
	}
	t.size, t.dataSize = t.size+sign*size, t.dataSize+sign*int64(len(path)+len(n.data))
	t.sum += uint64(sign) * hashOf(xxhash.Sum64String(path), n.hash, xxhash.Sum64String(string(n.ACL)), n.flags(),
		uint64(n.czxid), uint64(n.mzxid), uint64(n.pzxid), uint64(n.ctime), uint64(n.mtime), uint64(n.owner),
		uint64(n.version), uint64(n.aversion), uint64(n.creates))
	t.index(path, n, sign)
}

func (t *Tree) index(path string, n *Node, sign int64) {
	switch {
	case n.mayExpire() && sign > 0:
		t.deadlines.Set(deadline{n.mtime + n.TTL(), path})
	case n.mayExpire():
		t.deadlines.Delete(deadline{n.mtime + n.TTL(), path})
	case n.owner == 0 && !n.emptied():
	case sign > 0:
		t.owned.Set(ownership{n.owner, path})
	default:
		t.owned.Delete(ownership{n.owner, path})
	}
}

func hashOf(words ...uint64) uint64 {
	b := make([]byte, 0, 128)
	for _, w := range words {
		b = binary.LittleEndian.AppendUint64(b, w)
	}
	return xxhash.Sum64(b)
}

// emptied reports whether a node is a container whose children have all gone.
func (n *Node) emptied() bool { return n.container && n.children == 0 && n.creates != 0 }

// The flags of a node in snapshots and digests. Its TTL is in the bits above them.
const nullFlag, containerFlag, ttlShift = 1, 2, 8

func (n *Node) flags() (flags uint64) {
	if n.null {
		flags |= nullFlag
	}
	if n.container {
		flags |= containerFlag
	}
	return flags | uint64(n.TTL())<<ttlShift
}

func (n *Node) setData(data []byte) {
	n.data, n.null, n.hash = string(data), data == nil, xxhash.Sum64(data)
}

// Stat returns the node's Stat. Its Cversion counts creates and deletes of children.
func (n *Node) Stat() zkwire.Stat {
	return zkwire.Stat{
		Czxid: n.czxid, Mzxid: n.mzxid, Ctime: n.ctime, Mtime: n.mtime, Version: n.version, Cversion: 2*n.creates - n.children, Aversion: n.aversion,
		Owner: n.owner, Length: int32(len(n.data)), Children: n.children, Pzxid: n.pzxid,
	}
}

// WriteData appends the node's data.
func (n *Node) WriteData(w *zkwire.Writer) {
	if n.null {
		w.Buffer(nil)
	} else {
		w.Text(n.data)
	}
}
