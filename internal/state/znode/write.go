package znode

import (
	"strconv"
	"strings"

	"veche/internal/state/zkwire"
)

// An Outcome is what a command has done.
type Outcome struct {
	Changes []Change
	// Detached are the sessions that have ended, or that a new connection has resumed.
	Detached []int64
	Expired  []Expiry
	// Replies are the frames that answer a Write, unless nobody waits for them.
	Replies []byte
	Session Session // that was opened or resumed
	// Replaced is the size of the data and ACLs that have left the tree, which a clone may still have.
	Replaced int64
}

// A Change is what a watch can report.
type Change struct {
	Event zkwire.Event
	Path  string
	Zxid  int64
	ACL   ACL // of the node, so that no watch reports one that its client may not read
}

func (t *Tree) changed(e zkwire.Event, path string, n *Node) {
	if path == "" {
		path = "/"
	}
	t.outcome().Changes = append(t.outcome().Changes, Change{e, path, t.zxid, n.ACL})
}

func (t *Tree) outcome() *Outcome {
	if t.out == nil {
		t.out = new(Outcome)
	}
	return t.out
}

// TakeOutcome returns what has happened since the last call, or nil if nothing has. It accepts nil.
func (t *Tree) TakeOutcome() (o *Outcome) {
	if t != nil {
		o, t.out = t.out, nil
	}
	return o
}

// Write executes the requests of a Write in order, each with a zxid of its own, and answers them if that is
// wanted. It does nothing, and returns false, unless the command's connection still holds its session.
func (t *Tree) Write(c *Command, answer bool) bool {
	if !t.Holds(c.Owner) {
		return false
	}
	w := zkwire.Writer{Limit: 1} // which keeps nothing
	if answer {
		w = zkwire.Writer{Bytes: make([]byte, 0, 128)}
	}
	for i := range c.Requests {
		q := &c.Requests[i]
		if q.Op == zkwire.OpClose {
			t.EndSession(c.Session)
			w.Reply(q.Xid, t.zxid, zkwire.OK)
			break
		}
		t.execute(c, q, &w)
	}
	t.outcome().Replies = w.Bytes
	return true
}

// execute executes one request, and appends its reply.
func (t *Tree) execute(c *Command, q *zkwire.Request, w *zkwire.Writer) {
	start := len(w.Bytes)
	t.zxid++
	w.Begin(q.Xid, t.zxid, zkwire.OK)
	if q.Op == zkwire.OpMulti {
		t.multi(c, q, w)
	} else if code := t.change(c, q, w); code != zkwire.OK {
		w.Bytes = w.Bytes[:start]
		w.Begin(q.Xid, t.zxid, code)
	}
	w.End(start)
}

// multi executes all parts, or none. The header of its reply says OK in both cases.
func (t *Tree) multi(c *Command, q *zkwire.Request, w *zkwire.Writer) {
	defer w.EndParts()
	start, changes := len(w.Bytes), len(t.outcome().Changes)
	before := t
	if len(q.Parts) > 1 {
		before = t.Clone()
	}
	for i := range q.Parts {
		part := &q.Parts[i]
		if part.Op == zkwire.OpCreateContainer || part.Op == zkwire.OpCreateTTL {
			w.Part(zkwire.OpCreate2, zkwire.OK)
		} else {
			w.Part(part.Op, zkwire.OK)
		}
		code := t.change(c, part, w)
		if code == zkwire.OK {
			continue
		}
		*t, w.Bytes = *before, w.Bytes[:start]
		t.out.Changes = t.out.Changes[:changes]
		for range i {
			w.Part(zkwire.OpFailed, zkwire.OK)
		}
		w.Part(zkwire.OpFailed, code)
		for range q.Parts[i+1:] {
			w.Part(zkwire.OpFailed, zkwire.RuntimeInconsistency)
		}
		return
	}
}

// change executes a request for one node, and appends the body of its reply. After an error nothing has changed.
func (t *Tree) change(c *Command, q *zkwire.Request, w *zkwire.Writer) zkwire.Code {
	switch {
	case q.Op.Creates():
		return t.create(c, q, w)
	case q.Op == zkwire.OpDelete:
		return t.delete(c, q)
	case !validPath(q.Path):
		return zkwire.BadArguments
	}
	var acl ACL
	var code zkwire.Code
	needs := zkwire.PermWrite
	switch q.Op {
	case zkwire.OpCheck:
		needs = zkwire.PermRead
	case zkwire.OpSetACL:
		needs = zkwire.PermAdmin
		if acl, code = c.resolveACL(q.ACL); code != zkwire.OK {
			return code
		}
	default:
	}
	e, _ := t.nodes.Get(entryAt(strings.TrimSuffix(q.Path, "/"), nil))
	path, old := e.path, e.Node // the tree keeps its own string, which searches have in the processor's cache
	switch {
	case old == nil:
		return zkwire.NoNode
	case !old.ACL.Allows(c.Who, needs):
		return zkwire.NoAuth
	case q.Op == zkwire.OpSetACL && !matches(q.Number, old.aversion), q.Op != zkwire.OpSetACL && !matches(q.Number, old.version):
		return zkwire.BadVersion
	case q.Op == zkwire.OpCheck:
		return zkwire.OK
	}
	n := *old
	if q.Op == zkwire.OpSetACL {
		t.outcome().Replaced += int64(len(n.ACL))
		n.ACL, n.aversion = acl, next(n.aversion)
	} else {
		t.outcome().Replaced += int64(len(n.data))
		n.setData(q.Data)
		n.version, n.mzxid, n.mtime = next(n.version), t.zxid, c.Time
		t.changed(zkwire.DataChanged, path, &n)
	}
	t.put(path, &n)
	w.Stat(n.Stat())
	return zkwire.OK
}

func matches(wanted, version int32) bool { return wanted == zkwire.AnyVersion || wanted == version }

// next returns the version after another. One that has wrapped around skips the number that matches all.
func next(version int32) int32 {
	if version+1 == zkwire.AnyVersion {
		return 0
	}
	return version + 1
}

func (t *Tree) create(c *Command, q *zkwire.Request, w *zkwire.Writer) zkwire.Code {
	path, cut := q.Path, strings.LastIndexByte(q.Path, '/')
	if !validMode(q) || cut < 0 || strings.Contains(path, "\x00") {
		return zkwire.BadArguments
	}
	acl, code := c.resolveACL(q.ACL)
	parent := t.Get(path[:cut])
	switch {
	case code != zkwire.OK:
		return code
	case parent == nil:
		return zkwire.NoNode
	case !parent.ACL.Allows(c.Who, zkwire.PermCreate):
		return zkwire.NoAuth
	case q.Number&zkwire.Sequential != 0:
		path += sequence(parent.creates)
	}
	switch {
	case !validPath(path):
		return zkwire.BadArguments
	case t.Get(path) != nil:
		return zkwire.NodeExists
	case parent.owner != 0:
		return zkwire.NoChildrenForEphemerals
	case path[:cut] == quotaPath:
		return zkwire.Unimplemented // nothing would enforce it
	}
	n := &Node{czxid: t.zxid, mzxid: t.zxid, pzxid: t.zxid, ctime: c.Time, mtime: c.Time, ACL: acl}
	if q.Op == zkwire.OpCreateTTL {
		n.setTTL(q.TTL)
	} else if n.container = q.Op == zkwire.OpCreateContainer || q.Number == zkwire.Container; !n.container && q.Number&zkwire.Ephemeral != 0 {
		n.owner = c.Session
	}
	n.setData(q.Data)
	t.put(path, n)
	t.changed(zkwire.Created, path, n)
	t.countChild(path[:cut], *parent, 1)
	if w.Text(path); q.Op != zkwire.OpCreate {
		w.Stat(n.Stat())
	}
	return zkwire.OK
}

// validMode reports whether the flags and the TTL of a create suit its operation.
func validMode(q *zkwire.Request) bool {
	if q.Op == zkwire.OpCreateTTL {
		return (q.Number == zkwire.WithTTL || q.Number == zkwire.SequentialWithTTL) && 0 < q.TTL && q.TTL <= TTLMax
	}
	return 0 <= q.Number && q.Number <= zkwire.Container
}

// sequence returns a number as Java's %010d does.
func sequence(n int32) string {
	digits, negative := strings.CutPrefix(strconv.Itoa(int(n)), "-")
	if negative {
		return "-" + strings.Repeat("0", max(9-len(digits), 0)) + digits
	}
	return strings.Repeat("0", 10-len(digits)) + digits
}

func (t *Tree) delete(c *Command, q *zkwire.Request) zkwire.Code {
	path, cut := q.Path, strings.LastIndexByte(q.Path, '/')
	if cut < 0 || strings.Contains(path, "\x00") || path == "/" || path == ownPath || path == quotaPath || path == configPath {
		return zkwire.BadArguments
	}
	switch parent, n := t.Get(path[:cut]), t.at(path); {
	case parent == nil:
		return zkwire.NoNode
	case !parent.ACL.Allows(c.Who, zkwire.PermDelete):
		return zkwire.NoAuth
	case n == nil:
		return zkwire.NoNode
	case !matches(q.Number, n.version):
		return zkwire.BadVersion
	case n.children > 0:
		return zkwire.NotEmpty
	}
	t.remove(path)
	return zkwire.OK
}

// remove removes a node without children.
func (t *Tree) remove(path string) {
	e := entryAt(path, t.at(path))
	t.nodes.Delete(e)
	t.account(path, e.Node, -1)
	t.outcome().Replaced += int64(len(e.data) + len(e.ACL))
	t.changed(zkwire.Deleted, path, e.Node)
	t.countChild(path[:e.cut], *t.at(path[:e.cut]), -1)
}

// countChild records that a node has got or lost a child.
func (t *Tree) countChild(path string, n Node, children int32) {
	n.children, n.creates, n.pzxid = n.children+children, n.creates+max(children, 0), t.zxid
	t.put(path, &n)
	t.changed(zkwire.ChildrenChanged, path, &n)
}

// reapMax limits the nodes that one command removes.
const reapMax = 10_000

// Emptied returns some containers that have had children, and none since a zxid.
func (t *Tree) Emptied(since int64) (paths []string) {
	for path := range t.Owned(0, "") {
		if t.at(path).pzxid <= since {
			if paths = append(paths, path); len(paths) == reapMax {
				break
			}
		}
	}
	return paths
}

// Reap removes the containers of Emptied. It accepts nil.
func (t *Tree) Reap(since int64) {
	for _, path := range t.Emptied(since) {
		t.zxid++
		t.remove(path)
	}
}

// validPath reports whether ZooKeeper accepts a path.
func validPath(path string) bool {
	if path == "/" {
		return true
	}
	names, absolute := strings.CutPrefix(path, "/")
	for name := range strings.SplitSeq(names, "/") {
		if name == "" || name == "." || name == ".." {
			return false
		}
	}
	return absolute && !strings.ContainsFunc(path, func(r rune) bool {
		return r < ' ' || 0x7f <= r && r <= 0x9f || 0xd800 <= r && r <= 0xf8ff || r >= 0xfff0
	})
}
