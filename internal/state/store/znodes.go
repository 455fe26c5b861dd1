package store

import (
	"errors"

	"veche/internal/state/znode"
)

// The store also holds the tree of ZooKeeper's clients, from their first session on. Each session is timed by a lease
// with the same id. Such a lease is always renewed by the tree's commands, and does not exist for etcd's.

// ErrSessionGone is returned for a command of a ZooKeeper session that has ended, or has moved to another connection.
var ErrSessionGone = errors.New("the session has expired or moved")

// treeMagic begins a snapshot or a checkpoint that ends with a tree. A byte of flags follows: there are users
// and roles, it is a checkpoint, values are lost.
const treeMagic = "VSTR\x07"

// Tree returns the tree of ZooKeeper's nodes, or nil if there never was a session. It is for Veche's own packages.
func (s *Store) Tree() *znode.Tree { return s.znodes }

// SessionTimeout returns the timeout of a session of the tree. It is for Veche's own packages.
func (s *Store) SessionTimeout(id int64) Time {
	e, _ := s.sessions.byID.Get(session{id: Lease(id)})
	return e.ttl
}

// EncodeTree appends a command for the tree to dst. It is for Veche's own packages.
func EncodeTree(dst []byte, c *znode.Command) []byte {
	kind := treeKind(c)
	if !c.NoIPv6 && znode.NameIPv6(c.Requests) {
		kind = kindTreeWriteIPv6
	}
	return c.Append(append(dst, commandVersion, byte(kind)))
}

// TreeWriter returns the connection whose writes a command of EncodeTree has, if any. It is for Veche's own packages.
func TreeWriter(command []byte) (znode.Owner, bool) {
	if len(command) < 2 || command[0] != commandVersion || Kind(command[1]) != KindTreeWrite && Kind(command[1]) != kindTreeWriteIPv6 {
		return znode.Owner{}, false
	}
	return znode.WriterOf(command[2:])
}

// treeKind tells the commands that concern leases from the others, so that these need not be decoded for an expirer.
func treeKind(c *znode.Command) Kind {
	switch {
	case c == nil:
		return KindNone
	case c.Verb == znode.Write || c.Verb == znode.Reap || c.Verb == znode.Expire:
		return KindTreeWrite
	}
	return KindTreeSession
}

func (d *decoder) tree(kind Kind) *znode.Command {
	c := znode.Decode(d.b)
	if c != nil && znode.NameIPv6(c.Requests) {
		if c.NoIPv6 = kind != kindTreeWriteIPv6; !c.NoIPv6 {
			kind = KindTreeWrite
		}
	}
	if d.b = nil; treeKind(c) != kind {
		d.fail()
	}
	return c
}

func (s *Store) isSession(id Lease) bool {
	_, found := s.znodes.Session(int64(id))
	return found
}

func (s *Store) applyTree(c *znode.Command, answer bool) error {
	id := Lease(c.Session)
	switch c.Verb {
	case znode.Write:
		if !s.znodes.Write(c, answer) {
			return ErrSessionGone
		}
		if !s.isSession(id) {
			s.dropSession(id)
		}
	case znode.Reap:
		s.znodes.Reap(c.Zxid)
	case znode.Expire:
		s.znodes.Expire(c)
	case znode.Keep:
		for _, id := range c.Sessions {
			if e, _ := s.sessions.byID.Get(session{id: Lease(id)}); s.isSession(Lease(id)) {
				s.keepSession(e.id, e.ttl)
			}
		}
	default:
		return s.attachSession(c)
	}
	return nil
}

func (s *Store) attachSession(c *znode.Command) error {
	e, taken := s.sessions.byID.Get(session{id: Lease(c.Session)})
	ttl := Time(c.Timeout)
	switch {
	case ttl < LeaseMillisMin || ttl > LeaseTTLMax*second:
		return ErrLeaseTTL
	case c.Verb == znode.Attach && !s.znodes.Resumes(c):
		return ErrSessionGone
	case c.Verb == znode.Open && (taken || c.Session <= 0):
		return ErrLeaseExists
	case s.znodes == nil: // the revision of a restored store is beyond all that the lost cluster has used
		s.znodes = znode.New(int64(s.revision))
	}
	s.znodes.Attach(c)
	s.keepSession(Lease(c.Session), max(ttl, e.ttl)) // the client may not learn of a shorter timeout
	return nil
}

func (s *Store) keepSession(id Lease, ttl Time) {
	s.sessions.renewals++
	s.setSession(session{id: id, ttl: ttl, renewal: kept, renewed: s.sessions.renewals, deadline: never})
}

// treeSource is a snapshotReader for package znode.
type treeSource struct {
	*snapshotReader
	buf []byte
}

func (in *treeSource) Number() int64 { return in.int() }

func (in *treeSource) Text() string {
	in.buf = in.appendBytes(in.buf[:0], in.uvarint())
	return string(in.buf)
}

func (s *Store) restoreTree(sr *snapshotReader) {
	s.znodes = znode.Restore(&treeSource{snapshotReader: sr}, func(id int64) bool {
		return s.leaseExists(Lease(id)) && s.firstLeaseKey(Lease(id), nil) == nil
	})
	sr.bad = sr.bad || s.znodes == nil
}
