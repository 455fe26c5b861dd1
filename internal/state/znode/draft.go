package znode

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"strconv"

	"github.com/cespare/xxhash/v2"

	"veche/internal/state/zkwire"
)

// A Record is a node as ZooKeeper's files have it, without the number of its children.
type Record struct {
	Path, Data string // the path of the root is empty
	Null       bool   // the data are null
	ACL        ACL

	Czxid, Mzxid, Pzxid, Ctime, Mtime int64
	Version, Aversion, Creates        int32

	// At most one of these is set.
	Owner, TTL int64
	Container  bool
}

// ACLOf returns the ACL with some entries, whatever their schemes.
func ACLOf(list []zkwire.ACL) ACL {
	if slices.ContainsFunc(list, isIPv6) {
		return packACL(list) + ipv6Mark
	}
	return packACL(list)
}

// Serves reports whether a client could put an entry into an ACL. Any other grants nothing.
func Serves(e zkwire.ACL) bool {
	_, code := new(Command).resolveACL([]zkwire.ACL{e})
	return code == zkwire.OK
}

// ValidPath reports whether a client could name a path.
func ValidPath(path string) bool { return validPath(path) }

func (e entry) record() Record {
	return Record{
		Path: e.path, Data: e.data, Null: e.null, ACL: e.ACL, Czxid: e.czxid, Mzxid: e.mzxid, Pzxid: e.pzxid, Ctime: e.ctime, Mtime: e.mtime,
		Version: e.version, Aversion: e.aversion, Creates: e.creates, Owner: e.owner, TTL: e.TTL(), Container: e.container,
	}
}

// Records yields all nodes, each after its parent.
func (t *Tree) Records(yield func(Record) bool) {
	t.nodes.Scan(func(e entry) bool { return yield(e.record()) })
}

// A Draft becomes a tree. Until then it may have any nodes, also some without a parent.
type Draft struct{ tree *Tree }

// NewDraft returns a draft without nodes.
func NewDraft() Draft { return Draft{empty()} }

// Get returns the node at a path, and whether there is one.
func (d Draft) Get(path string) (Record, bool) {
	n := d.tree.at(path)
	if n == nil {
		return Record{}, false
	}
	return entryAt(path, n).record(), true
}

// Put adds or replaces a node.
func (d Draft) Put(r *Record) {
	n := &Node{
		data: r.Data, null: r.Null, hash: xxhash.Sum64String(r.Data), ACL: r.ACL, czxid: r.Czxid, mzxid: r.Mzxid, pzxid: r.Pzxid, ctime: r.Ctime, mtime: r.Mtime,
		version: r.Version, aversion: r.Aversion, creates: r.Creates, owner: r.Owner, container: r.Container,
	}
	n.setTTL(r.TTL)
	d.tree.put(r.Path, n)
}

// Remove removes a node if it exists, and leaves its children.
func (d Draft) Remove(path string) {
	if n := d.tree.at(path); n != nil {
		d.tree.nodes.Delete(entryAt(path, n))
		d.tree.account(path, n, -1)
	}
}

// Records yields all nodes. The caller must not change the draft meanwhile.
func (d Draft) Records(yield func(Record) bool) { d.tree.Records(yield) }

// Children returns the names of a node's children.
func (d Draft) Children(path string) []string { return slices.Collect(d.tree.Children(path)) }

// Owned returns the paths of a session's ephemeral nodes.
func (d Draft) Owned(session int64) []string {
	if session == 0 {
		return nil
	}
	return slices.Collect(d.tree.Owned(session, ""))
}

// Finish returns the tree with some sessions, whose writes have zxids above a number. It returns an error for
// nodes that no commands can have made. The draft must not be used afterwards.
func (d Draft) Finish(zxid int64, sessions []Session) (t *Tree, err error) {
	t = d.tree
	t.zxid = zxid
	for _, s := range sessions {
		if s.ID == 0 || s.ID == math.MinInt64 {
			return nil, errors.New("a session has the id that stands for a persistent node or a container")
		}
		t.putSession(s)
	}
	for _, path := range []string{"", ownPath, quotaPath, configPath} {
		if n := t.at(path); n == nil || n.owner != 0 || n.container || n.TTL() != 0 {
			return nil, nodeError(path, "is missing, or not persistent")
		}
	}
	var parent entry
	t.nodes.Scan(func(e entry) bool {
		if e.path == "" {
			return true
		}
		if parent.Node == nil || parent.path != e.path[:e.cut] {
			parent = entryAt(e.path[:e.cut], t.at(e.path[:e.cut]))
		}
		switch _, owned := t.Session(e.owner); {
		case e.path == "/" || !validPath(e.path):
			err = nodeError(e.path, "has an invalid path")
		case parent.Node == nil:
			err = nodeError(e.path, "has no parent")
		case parent.owner != 0:
			err = nodeError(e.path, "has an ephemeral parent")
		case e.owner != 0 && !owned:
			err = nodeError(e.path, "has no session")
		default:
			t.index(parent.path, parent.Node, -1) // no index has a node with children
			parent.children++                     // in place, since the tree has no clone yet
		}
		return err == nil
	})
	if err != nil {
		return nil, err
	}
	return t, nil
}

func nodeError(path, fault string) error {
	const shownMax = 200
	return errors.New("the node " + strconv.Quote(cmp.Or(path[:min(len(path), shownMax)], "/")) + " " + fault)
}
