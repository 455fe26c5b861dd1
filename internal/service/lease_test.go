package service

import (
	"testing"
	"time"

	"veche/internal/state/store"
)

// Goal: each lease of a renewal gets its own answer, in whatever order the requests arrive. Method:
// one renewal of a lease that does not exist and of two that do, one of them twice.
func TestLease_RenewalsInAnyOrder(t *testing.T) {
	s, n := newService(t)
	for _, id := range []store.Lease{1, 3} {
		n.apply(store.EncodeLeaseGrant(nil, &store.LeaseGrant{ID: id, TTL: 100}))
	}
	batch := &Renewal{ids: []store.Lease{3, 1, 2, 1}, done: make(chan struct{})}
	s.carryOut(batch)
	for id, want := range map[store.Lease]int64{1: 100, 2: 0, 3: 100} {
		if got, _, err := batch.Result(id); got != want || err != nil {
			t.Errorf("lease %d has %d s, %v; want %d", id, got, err, want)
		}
	}
}

// Goal: the time without leases is not taken from the first one afterwards. Method: the last Tick
// was an hour ago.
func TestLease_IsWholeAfterALongRest(t *testing.T) {
	s, n := newService(t)
	n.machine.ticked = time.Now().Add(-time.Hour)
	if _, err := s.Grant(t.Context(), 10, 100, 0); err != nil {
		t.Fatal(err)
	}
	if r, err := s.Lease(t.Context(), 10, false); err != nil || r.TTL != 100 || r.Left != 100_000 {
		t.Errorf("%+v, %v", r, err)
	}
}
