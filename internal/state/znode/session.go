package znode

import (
	"slices"

	"github.com/cespare/xxhash/v2"
)

// A Session is a client that may move from one connection to another.
type Session struct {
	ID int64 // positive, unless it was imported
	// Attachment counts the connections that have held the session. Only the latest may write and be answered.
	Attachment int64
	// Hash is that of the password. It is zero if the session cannot be resumed.
	Hash [32]byte
}

// An Owner is the connection with which a session had an attachment.
type Owner struct{ Session, Attachment int64 }

// Session returns a session, and whether it exists. It accepts nil.
func (t *Tree) Session(id int64) (Session, bool) {
	if t == nil {
		return Session{}, false
	}
	return t.sessions.Get(Session{ID: id})
}

// Holds reports whether a connection is the latest of a session that exists.
func (t *Tree) Holds(h Owner) bool {
	s, found := t.Session(h.Session)
	return found && s.Attachment == h.Attachment
}

// Resumes reports whether an Attach would succeed. A client that has seen a later zxid remembers a history that was lost.
func (t *Tree) Resumes(c *Command) bool {
	s, found := t.Session(c.Session)
	return found && s.Hash == c.Hash && c.Zxid <= t.zxid
}

// Attach opens the session of a command, or hands an existing one to a new connection.
func (t *Tree) Attach(c *Command) {
	s, found := t.Session(c.Session)
	if found {
		t.outcome().Detached = append(t.outcome().Detached, s.ID)
	}
	t.outcome().Session = Session{c.Session, s.Attachment + 1, c.Hash}
	t.putSession(t.out.Session)
}

func (t *Tree) putSession(s Session) {
	if old, found := t.sessions.Set(s); found {
		t.sum -= old.digest()
	} else {
		t.size += sessionSize
	}
	t.sum += s.digest()
}

func (s *Session) digest() uint64 {
	return hashOf(uint64(s.ID), uint64(s.Attachment), xxhash.Sum64(s.Hash[:]))
}

// EndSession removes a session and its ephemeral nodes, and returns the number of those. It accepts nil, and any id.
func (t *Tree) EndSession(id int64) (nodes int) {
	s, found := t.Session(id)
	if !found {
		return 0
	}
	t.zxid++
	paths := slices.Collect(t.Owned(id, ""))
	for _, path := range paths {
		t.remove(path)
	}
	t.sessions.Delete(s)
	t.size, t.sum = t.size-sessionSize, t.sum-s.digest()
	t.outcome().Detached = append(t.outcome().Detached, id)
	return len(paths)
}

// An Expiry describes a session that has timed out.
type Expiry struct {
	Session, Zxid int64
	Timeout       int64 // in milliseconds
	Barred        bool  // it could not be resumed; see Raise
	Nodes         int
	Paths         []string // of the first expiryPaths nodes
}

const expiryPaths = 5

// ExpireSession is EndSession for a session that has timed out.
func (t *Tree) ExpireSession(id, timeout int64) (nodes int) {
	s, found := t.Session(id)
	if !found {
		return 0
	}
	x := Expiry{Session: id, Timeout: timeout, Barred: s.Hash == [32]byte{}}
	t.Owned(id, "")(func(path string) bool { x.Paths = append(x.Paths, path); return len(x.Paths) < expiryPaths })
	x.Nodes = t.EndSession(id)
	x.Zxid = t.zxid
	t.out.Expired = append(t.out.Expired, x)
	return x.Nodes
}

// Raise advances the zxid of a tree that was restored or recovered. Its clients remember a history that may be lost, so no
// session can be resumed. Their nodes stay until the timeout, since a client may not have noticed yet. It accepts nil.
func (t *Tree) Raise(by int64) {
	if t == nil {
		return
	}
	t.zxid += by
	for _, s := range slices.Collect(t.sessions.Scan) {
		t.putSession(Session{ID: s.ID, Attachment: s.Attachment + 1})
		t.outcome().Detached = append(t.outcome().Detached, s.ID)
	}
}
