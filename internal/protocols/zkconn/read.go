package zkconn

import (
	"cmp"
	"slices"
	"strings"

	"veche/internal/state/zkwire"
	"veche/internal/state/znode"
)

// AnswerMax limits the reply to a read. A multi of reads could otherwise ask for thousands of times the size of the tree.
const AnswerMax = 256 << 20

// Answer appends the reply to a request that is no write, and sets its watches. The tree must not change until
// the reply is queued. If that exceeds the limit of w, nothing has happened, and it can be repeated with more room.
// It returns false if the connection must be closed, since there is no memory for the watches that it has had.
func (h *Hub) Answer(t *znode.Tree, c *Client, q *zkwire.Request, w *zkwire.Writer) bool {
	if q.Known != nil {
		return h.resume(t, c, q, w)
	}
	at := w.Begin(q.Xid, t.Zxid(), zkwire.OK)
	code := h.read(t, c, q, w)
	if k := watchOf(q, code); k != 0 && w.Excess == 0 && !h.watch(c, k, q.Path) {
		code = zkwire.SystemError
	}
	if code != zkwire.OK {
		w.Bytes, w.Excess = w.Bytes[:at], 0
		w.Begin(q.Xid, t.Zxid(), code)
	}
	w.End(at)
	return true
}

// watchOf returns the watch that a request sets, given its result.
func watchOf(q *zkwire.Request, code zkwire.Code) kinds {
	switch {
	case code != zkwire.OK && (code != zkwire.NoNode || q.Op != zkwire.OpExists):
		return 0
	case q.Op == zkwire.OpAddWatch:
		return persistent << q.Number
	case !q.Watch:
		return 0
	case q.Op == zkwire.OpExists || q.Op == zkwire.OpGet:
		return onData
	}
	return onChildren
}

func (h *Hub) watch(c *Client, k kinds, paths ...string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, path := range paths {
		if !h.set(c, path, c.watches[path]|k) {
			return false
		}
	}
	return true
}

// read appends the body of a reply.
func (h *Hub) read(t *znode.Tree, c *Client, q *zkwire.Request, w *zkwire.Writer) zkwire.Code {
	switch q.Op {
	case zkwire.OpExists, zkwire.OpGet, zkwire.OpChildren, zkwire.OpChildren2, zkwire.OpGetACL, zkwire.OpDescendants:
		return readNode(t, c, q, w)
	case zkwire.OpMultiRead:
		return readParts(t, c, q, w)
	case zkwire.OpPing:
	case zkwire.OpSync:
		w.Text(q.Path)
	case zkwire.OpEphemerals:
		w.Texts(t.Owned(c.Session, strings.TrimSpace(q.Path)))
	case zkwire.OpWhoAmI:
		w.Identities(names(c.Who))
	case zkwire.OpAddWatch:
		if q.Number != 0 && q.Number != 1 {
			return zkwire.MarshallingError
		}
		w.Int(0)
	case zkwire.OpCheckWatches, zkwire.OpRemoveWatches:
		return h.find(c, q)
	default:
		return zkwire.Unimplemented
	}
	return zkwire.OK
}

func readNode(t *znode.Tree, c *Client, q *zkwire.Request, w *zkwire.Writer) zkwire.Code {
	n, needs := t.Get(q.Path), zkwire.PermRead
	if q.Op == zkwire.OpGetACL {
		needs |= zkwire.PermAdmin
	}
	switch {
	case n == nil && q.Op == zkwire.OpExists && strings.Contains(q.Path, "\x00"):
		return zkwire.BadArguments
	case n == nil:
		return zkwire.NoNode
	case !n.ACL.Allows(c.Who, needs):
		return zkwire.NoAuth
	case q.Op == zkwire.OpGet:
		n.WriteData(w)
	case q.Op == zkwire.OpGetACL:
		w.ACLs(shownACL(n.ACL, c.Who))
	case q.Op == zkwire.OpDescendants:
		w.Int(t.Descendants(q.Path))
	case q.Op != zkwire.OpExists:
		w.Texts(t.Children(q.Path))
	}
	if q.Op != zkwire.OpChildren && q.Op != zkwire.OpDescendants {
		w.Stat(n.Stat())
	}
	return zkwire.OK
}

// readParts answers a multi of reads, whose parts fail one by one.
func readParts(t *znode.Tree, c *Client, q *zkwire.Request, w *zkwire.Writer) zkwire.Code {
	for i := range q.Parts {
		before := *w
		w.Part(q.Parts[i].Op, zkwire.OK)
		if code := readNode(t, c, &q.Parts[i], w); code != zkwire.OK {
			*w = before
			w.Part(zkwire.OpFailed, code)
		}
		if len(w.Bytes)+w.Excess > AnswerMax {
			return zkwire.SystemError
		}
	}
	w.EndParts()
	return zkwire.OK
}

// shownACL hides the hashes of passwords from a client that may not change the ACL.
func shownACL(acl znode.ACL, who []zkwire.Identity) []zkwire.ACL {
	list := slices.Clone(acl.List())
	for i, admin := 0, acl.Allows(who, zkwire.PermAdmin); i < len(list) && !admin; i++ {
		if user, _, _ := strings.Cut(list[i].ID, ":"); list[i].Scheme == znode.SchemeDigest {
			list[i].ID = user + ":x"
		}
	}
	return list
}

// names returns identities without their hashes.
func names(who []zkwire.Identity) []zkwire.Identity {
	who = slices.Clone(who)
	for i := range who {
		if who[i].Scheme == znode.SchemeDigest {
			who[i].ID, _, _ = strings.Cut(who[i].ID, ":")
		}
	}
	return who
}

// watchTypes has the kinds of watches that a request names by a number.
var watchTypes = map[int32]kinds{1: onChildren, 2: onData, 3: onData | onChildren | persistent | recursive, 4: persistent, 5: recursive}

// find checks that a client has a watch, and may remove it.
func (h *Hub) find(c *Client, q *zkwire.Request) zkwire.Code {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch k, has := watchTypes[q.Number], c.watches[q.Path]; {
	case k == 0:
		return zkwire.MarshallingError
	case has&k == 0:
		return zkwire.NoWatcher
	case q.Op == zkwire.OpRemoveWatches:
		h.set(c, q.Path, has&^k)
	}
	return zkwire.OK
}

// resume sets the watches that a client had on its last connection. Those that report one event do so at once if it has missed that.
func (h *Hub) resume(t *znode.Tree, c *Client, q *zkwire.Request, w *zkwire.Writer) bool {
	waiting := func(paths []string, missed func(*znode.Node) zkwire.Event) []string {
		return slices.DeleteFunc(slices.Clone(paths), func(path string) bool {
			n := t.Get(path)
			e := missed(n)
			if e != 0 && (n == nil || n.ACL.Allows(c.Who, zkwire.PermRead)) {
				w.Event(-1, e, path)
			}
			return e != 0
		})
	}
	changedIf := func(e zkwire.Event, at func(zkwire.Stat) int64) func(*znode.Node) zkwire.Event {
		return func(n *znode.Node) zkwire.Event {
			return cmp.Or(when(n == nil, zkwire.Deleted), when(n != nil && at(n.Stat()) > q.Known.Zxid, e))
		}
	}
	data := waiting(q.Known.Data, changedIf(zkwire.DataChanged, func(s zkwire.Stat) int64 { return s.Mzxid }))
	absent := waiting(q.Known.Absent, func(n *znode.Node) zkwire.Event { return when(n != nil, zkwire.Created) })
	children := waiting(q.Known.Children, changedIf(zkwire.ChildrenChanged, func(s zkwire.Stat) int64 { return s.Pzxid }))
	w.Reply(q.Xid, t.Zxid(), zkwire.OK)
	return w.Excess > 0 || h.watch(c, onData, data...) && h.watch(c, onData, absent...) && h.watch(c, onChildren, children...) &&
		h.watch(c, persistent, q.Known.Persistent...) && h.watch(c, recursive, q.Known.Recursive...)
}

func when(condition bool, e zkwire.Event) zkwire.Event {
	if condition {
		return e
	}
	return 0
}
