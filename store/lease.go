package store

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/tidwall/btree"
)

// An attachment is a key that belongs to a lease. It shares the memory of the key, which Size
// counts only once.
type attachment struct {
	lease Lease
	key   []byte
}

func newAttached() *btree.BTreeG[attachment] {
	return btree.NewBTreeGOptions(func(a, b attachment) bool {
		return uint64(a.lease) < uint64(b.lease) || a.lease == b.lease && bytes.Compare(a.key, b.key) < 0
	}, btree.Options{NoLocks: true})
}

// attach updates the keys of leases when kv takes the place of prev. Either may be nil.
func (s *Store) attach(kv, prev *KeyValue) {
	var lease, before Lease
	if kv != nil {
		lease = kv.Lease
	}
	if prev != nil {
		before = prev.Lease
	}
	if lease == before {
		return
	}
	if before != 0 {
		s.attached.Delete(attachment{before, prev.Key})
	}
	if lease != 0 {
		s.attached.Set(attachment{lease, kv.Key})
	}
}

// leaseKeys returns the keys of a lease, in order. They share memory with the store.
func (s *Store) leaseKeys(id Lease) (keys [][]byte) {
	s.attached.Ascend(attachment{lease: id}, func(e attachment) bool {
		if e.lease != id {
			return false
		}
		keys = append(keys, e.key)
		return true
	})
	return keys
}

// LeaseCount returns the number of leases.
func (s *Store) LeaseCount() int { return s.sessions.byID.Len() }

// leaseExists reports whether keys can be attached to a lease.
func (s *Store) leaseExists(id Lease) bool {
	_, found := s.sessions.byID.Get(session{id: id})
	return found
}

// millis returns the time to live that is granted, or one that is too long.
func (g *LeaseGrant) millis() Time { return Time(min(max(g.TTL, LeaseTTLMin), LeaseTTLMax+1)) * second }

func (s *Store) applyGrant(id Lease, ttl Time) (LeaseResult, error) {
	switch {
	case id == 0:
		return LeaseResult{}, ErrLeaseNotFound // as in etcd, whose servers draw one before
	case ttl > LeaseTTLMax*second:
		return LeaseResult{}, ErrLeaseTTL
	case s.leaseExists(id):
		return LeaseResult{}, ErrLeaseExists
	}
	s.sessions.renewals++
	e := session{id: id, ttl: ttl, renewal: s.sessions.renewals, deadline: never}
	s.setSession(e)
	return LeaseResult{Revision: s.revision, TTL: e.seconds()}, nil
}

func (s *Store) applyRevoke(r *LeaseRevoke) (LeaseResult, error) {
	e, found := s.sessions.byID.Get(session{id: r.ID})
	if !found {
		return LeaseResult{}, ErrLeaseNotFound
	}
	w := s.newWriter()
	w.endLease(e)
	w.commit()
	return LeaseResult{Revision: s.revision}, nil
}

// applyRenew renews the leases that exist. The others have the TTL 0 in the result.
func (s *Store) applyRenew(r *LeaseRenew) (LeaseResult, error) {
	res := LeaseResult{Revision: s.revision, TTLs: make([]int64, len(r.IDs))}
	number := s.sessions.renewals + 1
	for i, id := range r.IDs {
		if e, found := s.sessions.byID.Get(session{id: id}); found {
			res.TTLs[i], s.sessions.renewals = e.seconds(), number
			e.renewal, e.deadline = number, never
			s.setSession(e)
		}
	}
	return res, nil
}

// endLease deletes a lease and its keys, and returns the number of these.
func (w *writer) endLease(e session) int {
	keys := w.s.leaseKeys(e.id)
	w.changes = slices.Grow(w.changes, len(keys))
	for _, key := range keys {
		w.remove(w.s.newest(key))
		w.s.present.delete(key, forever)
	}
	w.s.dropSession(e)
	return len(keys)
}

// A LeaseStatus describes a lease.
type LeaseStatus struct {
	ID   Lease
	TTL  int64 // as granted, in seconds, rounded up
	Left Time  // until the lease ends, counted from the last Tick; may be negative
	// Unset reports that no Tick has set the end yet. Then Left is the whole time to live.
	Unset bool
}

func (s *Store) statusOf(e session) LeaseStatus {
	if e.deadline == never {
		return LeaseStatus{ID: e.id, TTL: e.seconds(), Left: e.ttl, Unset: true}
	}
	return LeaseStatus{ID: e.id, TTL: e.seconds(), Left: e.deadline - s.sessions.clock}
}

// Lease returns the status of a lease and its keys in order, or false if it does not
// exist. The keys share memory with the store.
func (s *Store) Lease(id Lease) (LeaseStatus, [][]byte, bool) {
	status, found := s.LeaseStatus(id)
	return status, s.leaseKeys(id), found
}

// LeaseStatus is Lease without the keys.
func (s *Store) LeaseStatus(id Lease) (LeaseStatus, bool) {
	e, found := s.sessions.byID.Get(session{id: id})
	if !found {
		return LeaseStatus{}, false
	}
	return s.statusOf(e), true
}

// LeaseKeys yields the keys that belong to leases, in order of the leases.
func (s *Store) LeaseKeys(yield func(*KeyValue) bool) {
	s.attached.Scan(func(e attachment) bool { return yield(s.newest(e.key)) })
}

// Leases returns the status of all leases, in the order in which they end. Those that end at the
// same Tick are in the order of their renewals, unless these precede the store's Restore.
func (s *Store) Leases() []LeaseStatus {
	all := make([]session, 0, s.sessions.byID.Len())
	s.sessions.byID.Scan(func(e session) bool { all = append(all, e); return true })
	slices.SortFunc(all, func(a, b session) int {
		return cmp.Or(cmp.Compare(s.statusOf(a).Left, s.statusOf(b).Left), cmp.Compare(a.renewed, b.renewed), cmp.Compare(a.id, b.id))
	})
	list := make([]LeaseStatus, len(all))
	for i, e := range all {
		list[i] = s.statusOf(e)
	}
	return list
}
