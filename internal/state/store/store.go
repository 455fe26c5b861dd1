package store

import (
	"veche/internal/state/btree"
	"veche/internal/state/znode"
)

// A Store holds keys, their revisions and their history. Create one with New or
// Restore; the package comment says which calls may run in parallel.
type Store struct {
	present tree
	past    tree
	changes changeLog

	sessions sessions
	attached btree.Set[attachment] // the keys of each lease

	znodes *znode.Tree // nil until a ZooKeeper client has come

	auth  *Auth
	spill *spill // nil if all values are in memory
	lost  *LostValues

	shedding shedding

	applying bool // a command is being executed, which must not wait for a value

	revision  Revision
	compacted Revision // -1 before the first Compact, since etcd allows a first one at 0
	gone      total    // of the versions that Compacts have made invisible
	quota     int64    // 0 if there is none
	size      int64    // of all versions in both trees, and of the leases
	sum       uint64   // of the same, see Digest
	large     int64    // see LargeSize
}

// New returns an empty store at revision 1.
func New() *Store {
	return &Store{present: newTree(true), past: newTree(false), sessions: newSessions(), attached: newAttached(), auth: noAuth, revision: 1, compacted: -1}
}

// Apply decodes and executes one replicated command. The store may keep its bytes, which
// must not change afterwards: so a large value is in memory once, although a log has it
// too. A command that is malformed (ErrMalformed) or that etcd would refuse changes
// nothing, and has the same Result.Err on every replica.
func (s *Store) Apply(command []byte) Result { return s.apply(command, anyResult) }

// Replay is Apply for a command whose result is not needed: the reads of a transaction
// and the versions that were deleted are omitted.
func (s *Store) Replay(command []byte) Result { return s.apply(command, noResult) }

// ApplyWithin is Apply for a caller that has memory for a limited number of versions in the ranges and
// deletes of the result. If the result needs more, it has Omitted set. The store changes as by Apply.
func (s *Store) ApplyWithin(command []byte, versions int64) Result {
	return s.apply(command, resultRoom{left: versions})
}

func (s *Store) apply(command []byte, room resultRoom) Result {
	c, err := Decode(command)
	if err != nil {
		return Result{Err: err}
	}
	return s.execute(&c, room, len(command))
}

// Execute is Apply for a decoded command, of which it keeps nothing.
func (s *Store) Execute(c *Command) Result { return s.execute(c, anyResult, 0) }

// execute executes a command. size is that of the encoded command, with which c shares its
// memory, or 0 if the store must not keep that.
func (s *Store) execute(c *Command, room resultRoom, size int) Result {
	res := Result{Kind: c.Kind()}
	if res.Err = s.Permit(c); res.Err != nil {
		return res
	}
	if !s.fits(c) {
		res.Err = ErrNoSpace
		return res
	}
	s.applying = true
	switch res.Kind {
	case KindPut:
		res.Put, res.Err = s.applyPut(c.Put, size)
	case KindDeleteRange:
		res.Delete, res.Err = s.applyDelete(c.DeleteRange, &room)
	case KindTxn:
		res.Txn, res.Err = s.applyTxn(c.Txn, &room, size)
	case KindCompact:
		res.Compact, res.Err = s.applyCompact(c.Compact)
	case KindRaise:
		res.Compact, res.Err = s.applyRaise(c.Raise)
	case KindLeaseGrant:
		res.Lease, res.Err = s.applyGrant(c.LeaseGrant.ID, c.LeaseGrant.millis())
	case KindLeaseGrantMillis:
		res.Lease, res.Err = s.applyGrant(c.LeaseGrantMillis.ID, max(c.LeaseGrantMillis.TTL, LeaseMillisMin))
	case KindLeaseRevoke:
		res.Lease, res.Err = s.applyRevoke(c.LeaseRevoke)
	case KindLeaseRenew:
		res.Lease = s.applyRenew(c.LeaseRenew.IDs, false)
	case KindLeaseKeep:
		res.Lease = s.applyRenew(c.LeaseKeep.IDs, true)
	case KindLeaseClose:
		res.Lease = s.applyClose(c.LeaseClose)
	case KindLeaseLapse:
		res.Lease, res.Err = s.applyLapse(c.LeaseLapse)
	case KindTick:
		res.Lease, res.Err = s.applyTick(c.Tick)
	case KindQuota:
		res.Compact = s.applyQuota(c.Quota)
	case KindAuthChange:
		res.Compact, res.Err = s.applyAuth(c.AuthChange)
	case KindLoss:
		res.Compact = s.applyLoss(c.Loss)
	case KindTreeSession, KindTreeWrite:
		res.Err = s.applyTree(c.Tree, room != noResult)
	default:
		res.Err = ErrMalformed
	}
	res.Tree = s.znodes.TakeOutcome()
	s.applying = false
	res.Omitted = room.omitted && res.Err == nil
	return res
}

// Revision returns the revision of the newest change; 1 if there was none.
func (s *Store) Revision() Revision { return s.revision }

// CompactRevision returns the revision of the last Compact, the oldest that can be
// read; 0 if there was none.
func (s *Store) CompactRevision() Revision { return max(s.compacted, 0) }

// Size returns the approximate memory of all versions, past ones included, of leases and of the Tree, in bytes. It
// depends only on the state, so it is equal on all replicas.
func (s *Store) Size() int64 { return s.size + s.znodes.Size() }

// Keys returns the number of keys that exist now.
func (s *Store) Keys() int { return s.present.Len() }

// Clone returns a copy in constant time: the two share their trees until one of them is
// written. It may run in parallel with reads of s, but not with another Clone.
func (s *Store) Clone() *Store {
	c := *s
	c.present = s.present.clone()
	c.past = s.past.clone()
	c.sessions = s.sessions.clone()
	c.attached = s.attached.Clone()
	c.changes = s.changes.clone()
	c.znodes = s.znodes.Clone()
	return &c
}

// must panics if the store has broken its own rules, since continuing would spread the
// damage to snapshots. No input can cause this.
func must(condition bool, broken string) {
	if !condition {
		panic("store: " + broken)
	}
}
