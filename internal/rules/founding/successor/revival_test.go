package successor

import (
	"testing"

	"veche/internal/state/store"
)

// Goal: of two voters that claim a raise at once, one raises the revision, and passes the known token at any date.
// Only then are the leases of older candidates outdated.
func TestRevival_RaisesOnce(t *testing.T) {
	const known = 5000
	for now, want := range map[Date]store.Revision{9000: 9000, 10: known + LeastRevisions} {
		s := store.New()
		enter := func(lease store.Lease, key string) {
			s.Apply(store.EncodeLeaseGrant(nil, &store.LeaseGrant{ID: lease, TTL: 10}))
			s.Apply(store.EncodePut(nil, &store.Put{Key: []byte(key), Lease: lease}))
		}
		enter(0xa1, "job/a1")
		enter(0xa2, "a key of no candidate")
		next, claim := RevivalOf(s).Next(known, known, now)
		first, second := s.Apply(claim), s.Apply(claim)
		if Outdated(s, 0xa1) {
			t.Error("a candidate queues again before the raise")
		}
		for _, command := range append(next.Raises(&first.Txn), next.Raises(&second.Txn)...) {
			s.Apply(command)
		}
		if s.Revision() != want {
			t.Errorf("at the date %d, the revision is %d, want %d", now, s.Revision(), want)
		}
		if enter(0xa3, "job/a3"); !Outdated(s, 0xa1) || Outdated(s, 0xa2) || Outdated(s, 0xa3) {
			t.Errorf("outdated are %v, %v and %v", Outdated(s, 0xa1), Outdated(s, 0xa2), Outdated(s, 0xa3))
		}
	}
}
