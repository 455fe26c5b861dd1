package leases

import (
	"slices"
	"testing"

	"veche/internal/state/store"
)

// Goal: a read renews only a kept lease. One that the leader has closed must be renewed through the log.
func TestDivide_LeavesAClosedLeaseToTheLog(t *testing.T) {
	const kept, closed, unknown = 1, 2, 3
	l := newLeader()
	l.grant(closed, ttl)
	l.apply(store.EncodeLeaseClose(nil, &store.LeaseClose{IDs: []store.Lease{closed}}))
	read, ttls, inLog := Divide(l.s, []store.Lease{kept, closed, unknown})
	if !slices.Equal(read, []store.Lease{kept, unknown}) {
		t.Errorf("the read answers for the leases %v", read)
	}
	if !slices.Equal(ttls, []int64{int64(ttl / 1000), 0}) {
		t.Errorf("their times to live are %v", ttls)
	}
	if !slices.Equal(inLog, []store.Lease{closed}) {
		t.Errorf("the leases %v are left to the log", inLog)
	}
}
