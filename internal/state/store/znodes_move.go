package store

import (
	"maps"
	"slices"

	"veche/internal/state/znode"
)

// FromTree returns a store with nothing but a tree. timeouts has those of all its sessions, in milliseconds.
// It is for Veche's own packages.
func FromTree(t *znode.Tree, timeouts map[int64]int32) *Store {
	s := New()
	s.znodes = t
	for _, id := range slices.Sorted(maps.Keys(timeouts)) {
		s.keepSession(Lease(id), max(Time(timeouts[id]), LeaseMillisMin))
	}
	return s
}

// TreeTimeouts returns the timeouts of the tree's sessions, in milliseconds. It is for Veche's own packages.
func (s *Store) TreeTimeouts() map[int64]int32 {
	timeouts := map[int64]int32{}
	s.sessions.byID.Scan(func(e session) bool {
		if s.isSession(e.id) {
			timeouts[int64(e.id)] = int32(e.ttl) // the protocol has no longer ones
		}
		return true
	})
	return timeouts
}

// ResumedTimeout returns the timeout of the tree's session whose password has a hash, or 0. It is for Veche's own packages.
func (s *Store) ResumedTimeout(id int64, hash [32]byte) Time {
	if own, found := s.znodes.Session(id); !found || own.Hash != hash {
		return 0
	}
	e, _ := s.sessions.byID.Get(session{id: Lease(id)})
	return e.ttl
}
