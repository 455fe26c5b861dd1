package zkfile

import (
	"slices"
	"strings"

	"veche/internal/state/zkwire"
	"veche/internal/state/znode"
)

// The kinds of transactions that are no operations of clients, or that Veche does not serve.
const (
	opCreateSession   zkwire.Op = -10
	opReconfig        zkwire.Op = 16
	opDeleteContainer zkwire.Op = 20
)

// A txn is a transaction: what a request has done, once the leader has checked it.
type txn struct {
	kind                zkwire.Op
	session, zxid, time int64
	timeout             int32    // of a new session
	changes             []change // none if it has failed
	digest              digest
}

// A change is what a transaction does to one node. Its kind is OpCreate, OpDelete, OpSet or OpSetACL.
type change struct {
	kind    zkwire.Op
	node    znode.Record // the path, and the fields that the kind sets
	creates int32        // of the parent, after a create
}

// txnDigestBytes is the size of the version and the sum that end a transaction since ZooKeeper 3.6.
const txnDigestBytes = 4 + 8

// parseTxn decodes a transaction, and reports whether it is well formed.
func parseTxn(b []byte) (t txn, ok bool) {
	r := &zkwire.Reader{Rest: b}
	t.session = r.Long()
	r.Int() // the client's xid
	t.zxid, t.time, t.kind = r.Long(), r.Long(), zkwire.Op(r.Int())
	switch t.kind {
	case opCreateSession:
		t.timeout = r.Int()
	case zkwire.OpClose:
		t.parseClose(r)
	case zkwire.OpMulti:
		t.parseMulti(r)
	default:
		t.parseChange(t.kind, r)
	}
	if len(r.Rest) >= txnDigestBytes && r.Int() == digestVersion {
		t.digest = digest{t.zxid, r.Long()}
	}
	return t, !r.Bad
}

// parseClose decodes the session's ephemeral nodes. That list and the digest are both optional.
func (t *txn) parseClose(r *zkwire.Reader) {
	list := *r
	paths := list.Texts()
	if list.Bad || slices.ContainsFunc(paths, func(path string) bool { return !strings.HasPrefix(path, "/") }) {
		r.Bad = r.Bad || len(r.Rest) != 0 && len(r.Rest) != txnDigestBytes
		return
	}
	*r = list
	for _, path := range paths {
		t.changes = append(t.changes, change{kind: zkwire.OpDelete, node: znode.Record{Path: path}})
	}
}

func (t *txn) parseMulti(r *zkwire.Reader) {
	failed := false
	for n := r.Int(); n > 0 && !r.Bad; n-- {
		kind, part := zkwire.Op(r.Int()), zkwire.Reader{Rest: r.Buffer()}
		t.parseChange(kind, &part)
		failed, r.Bad = failed || kind == zkwire.OpFailed, r.Bad || part.Bad
	}
	if failed { // the parts before the culprit are in the log as if they had succeeded
		t.changes = nil
	}
}

func (t *txn) parseChange(kind zkwire.Op, r *zkwire.Reader) {
	if kind == zkwire.OpFailed {
		r.Int() // the error
		return
	}
	c := change{node: znode.Record{Path: r.Text()}}
	n := &c.node
	if r.Bad = r.Bad || !strings.HasPrefix(n.Path, "/"); n.Path == "/" {
		n.Path = ""
	}
	data := func() {
		b := r.Buffer()
		n.Data, n.Null, n.Mzxid, n.Mtime = string(b), b == nil, t.zxid, t.time
	}
	switch kind {
	case zkwire.OpCreate, zkwire.OpCreate2, zkwire.OpCreateContainer, zkwire.OpCreateTTL:
		data()
		c.kind, n.ACL, n.Czxid, n.Pzxid, n.Ctime = zkwire.OpCreate, storedACL(r.ACLs()), t.zxid, t.zxid, t.time
		if (kind == zkwire.OpCreate || kind == zkwire.OpCreate2) && r.Bool() {
			setOwner(n, t.session) // as in a snapshot, where a few ids mean a container or a TTL
		}
		if kind == zkwire.OpCreate && len(r.Rest) == 0 { // ZooKeeper 3.3 has logged it, before an upgrade
			c.creates = -1
			break
		}
		if c.creates, n.Container = r.Int(), kind == zkwire.OpCreateContainer; kind == zkwire.OpCreateTTL {
			n.TTL = r.Long()
			r.Bad = r.Bad || n.TTL <= 0 || n.TTL > ttlMask
		}
	case zkwire.OpDelete, opDeleteContainer:
		c.kind = zkwire.OpDelete
	case zkwire.OpSet, opReconfig:
		data()
		c.kind, n.Version = zkwire.OpSet, r.Int()
	case zkwire.OpSetACL:
		c.kind, n.ACL, n.Aversion = kind, storedACL(r.ACLs()), r.Int()
	case zkwire.OpCheck:
		r.Int() // the version
		return
	default:
		r.Bad = true
	}
	t.changes = append(t.changes, c)
}
