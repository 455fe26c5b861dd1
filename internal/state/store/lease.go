package store

import (
	"bytes"
	"cmp"
	"slices"

	"veche/internal/state/btree"
)

// An attachment is the newest version of a key that belongs to a lease.
type attachment struct {
	lease Lease
	kv    *KeyValue
}

func newAttached() btree.Set[attachment] {
	return btree.New(func(a, b attachment) int {
		if a.lease != b.lease {
			return cmp.Compare(uint64(a.lease), uint64(b.lease))
		}
		return bytes.Compare(a.kv.Key, b.kv.Key)
	})
}

// attach updates the keys of leases when kv takes the place of prev. Either may be nil.
func (s *Store) attach(kv, prev *KeyValue) {
	if prev != nil && prev.Lease != 0 && (kv == nil || kv.Lease != prev.Lease) {
		s.attached.Delete(attachment{prev.Lease, prev})
	}
	if kv != nil && kv.Lease != 0 {
		s.attached.Set(attachment{kv.Lease, kv})
	}
}

// leaseVersions yields the newest versions of the keys of a lease that are not before from, in order.
func (s *Store) leaseVersions(id Lease, from []byte, yield func(*KeyValue) bool) {
	s.attached.Ascend(attachment{id, &KeyValue{Key: from}}, func(e attachment) bool { return e.lease == id && yield(e.kv) })
}

// leaseKeys returns the keys of a lease, in order. They share memory with the store.
func (s *Store) leaseKeys(id Lease) (keys [][]byte) {
	s.leaseVersions(id, nil, func(kv *KeyValue) bool { keys = append(keys, kv.Key); return true })
	return keys
}

// LeaseCount returns the number of leases.
func (s *Store) LeaseCount() int { return s.sessions.byID.Len() - s.znodes.Sessions() }

// leaseExists reports whether keys can be attached to a lease.
func (s *Store) leaseExists(id Lease) bool {
	_, found := s.sessions.byID.Get(session{id: id})
	return found && !s.isSession(id)
}

// millis returns the time to live that is granted, or one that is too long.
func (g *LeaseGrant) millis() Time { return Time(min(max(g.TTL, LeaseTTLMin), LeaseTTLMax+1)) * second }

func (s *Store) applyGrant(id Lease, ttl Time) (LeaseResult, error) {
	switch {
	case id == 0:
		return LeaseResult{}, ErrLeaseNotFound // as in etcd, whose servers draw one before
	case ttl > LeaseTTLMax*second:
		return LeaseResult{}, ErrLeaseTTL
	case s.leaseExists(id) || s.isSession(id):
		return LeaseResult{}, ErrLeaseExists
	}
	s.sessions.renewals++
	e := session{id: id, ttl: ttl, renewal: s.sessions.renewals, renewed: s.sessions.renewals, deadline: never}
	s.setSession(e)
	return LeaseResult{Revision: s.revision, TTL: e.seconds()}, nil
}

func (s *Store) applyRevoke(r *LeaseRevoke) (LeaseResult, error) {
	if !s.leaseExists(r.ID) {
		return LeaseResult{}, ErrLeaseNotFound
	}
	w := s.newWriter()
	w.endLease(r.ID)
	w.commit()
	return LeaseResult{Revision: s.revision}, nil
}

// applyRenew renews the leases that exist, and may keep them. The others have the TTL 0 in the result.
func (s *Store) applyRenew(ids []Lease, keep bool) LeaseResult {
	res := LeaseResult{Revision: s.revision, TTLs: make([]int64, len(ids))}
	number := s.sessions.renewals + 1
	for i, id := range ids {
		if e, found := s.sessions.byID.Get(session{id: id}); found && !s.isSession(id) {
			res.TTLs[i], s.sessions.renewals = e.seconds(), number
			if e.renewal, e.renewed, e.deadline = number, number, never; keep {
				e.renewal = kept
			}
			s.setSession(e)
		}
	}
	return res
}

// endLease deletes a lease and its keys, and returns the number of these.
func (w *writer) endLease(id Lease) (keys int) {
	w.s.leaseVersions(id, nil, func(*KeyValue) bool { keys++; return true })
	w.changes = slices.Grow(w.changes, keys)
	step := make([]*KeyValue, 0, min(keys, deleteStep))
	for left := keys; left > 0; left -= len(step) {
		step = step[:0]
		w.s.leaseVersions(id, nil, func(kv *KeyValue) bool { step = append(step, kv); return len(step) < cap(step) })
		for _, kv := range step {
			w.remove(kv)
			w.s.present.delete(kv.Key, forever)
		}
	}
	timeout := w.s.SessionTimeout(int64(id))
	w.s.dropSession(id)
	return keys + w.s.znodes.ExpireSession(int64(id), int64(timeout))
}

// A LeaseStatus describes a lease.
type LeaseStatus struct {
	ID   Lease
	TTL  int64 // as granted, in seconds, rounded up
	Left Time  // until the lease ends, counted from the last Tick; may be negative
	// Unset reports that no Tick has set the end yet. Then Left is the whole time to live.
	Unset bool
	Kept  bool // see LeaseKeep; such a lease is also Unset
	// Session means that it times a session of ZooKeeper. Only LeaseStatus returns such a lease.
	Session bool
}

func (s *Store) statusOf(e session) LeaseStatus {
	if e.deadline == never {
		return LeaseStatus{ID: e.id, TTL: e.seconds(), Left: e.ttl, Unset: true, Kept: e.renewal == kept}
	}
	return LeaseStatus{ID: e.id, TTL: e.seconds(), Left: e.deadline - s.sessions.clock}
}

// Lease returns the status of a lease and its keys in order, or false if it does not
// exist. The keys share memory with the store.
func (s *Store) Lease(id Lease) (LeaseStatus, [][]byte, bool) {
	status, found := s.LeaseStatus(id)
	if status.Session {
		return LeaseStatus{}, nil, false
	}
	return status, s.leaseKeys(id), found
}

// LeaseStatus is Lease without the keys.
func (s *Store) LeaseStatus(id Lease) (LeaseStatus, bool) {
	e, found := s.sessions.byID.Get(session{id: id})
	if !found {
		return LeaseStatus{}, false
	}
	status := s.statusOf(e)
	status.Session = s.isSession(id)
	return status, true
}

// LeaseKeys yields the keys that belong to leases, in order of the leases.
func (s *Store) LeaseKeys(yield func(*KeyValue) bool) {
	s.attached.Scan(func(e attachment) bool { return yield(e.kv) })
}

// Leases returns the status of all leases, in the order in which they end. Those that end at the
// same Tick are in the order of their renewals, unless these precede the store's Restore.
func (s *Store) Leases() []LeaseStatus {
	all := make([]session, 0, s.sessions.byID.Len())
	s.sessions.byID.Scan(func(e session) bool { all = append(all, e); return true })
	all = slices.DeleteFunc(all, func(e session) bool { return s.isSession(e.id) })
	slices.SortFunc(all, func(a, b session) int {
		return cmp.Or(cmp.Compare(s.statusOf(a).Left, s.statusOf(b).Left), cmp.Compare(a.renewed, b.renewed), cmp.Compare(a.id, b.id))
	})
	list := make([]LeaseStatus, len(all))
	for i, e := range all {
		list[i] = s.statusOf(e)
	}
	return list
}
