package store

import (
	"bytes"
	"testing"
)

// A lease lasts equally long however long the store's clock and the leader have run, with a
// snapshot at each step. The longest one outlasts it.
func TestLease_AfterMonthsAndYears(t *testing.T) {
	for _, start := range []Time{1, 1<<31 - 1500, 1<<32 - 1500, 1<<42 - 1500} {
		s := New()
		s.sessions.clock = start
		s.Apply(EncodeLeaseGrant(nil, &LeaseGrant{ID: 1, TTL: 3}))
		s.Apply(EncodeLeaseGrant(nil, &LeaseGrant{ID: 2, TTL: LeaseTTLMax}))
		var k Ticker
		passed := Time(0)
		for ; s.LeaseCount() == 2 && passed < 10_000; passed += TickerStep {
			if due := k.Next(s, start+passed); due != nil && s.Apply(EncodeTick(nil, due)).Err == nil {
				k.Applied(due)
			}
			var file bytes.Buffer
			err := s.WriteSnapshot(&file)
			if err == nil {
				s, err = Restore(&file)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		if s.LeaseCount() != 1 || passed < 3000 || passed > 3000+tickRenewed+2*TickerStep {
			t.Errorf("from %d ms on: %d leases are left after %d ms", start, s.LeaseCount(), passed)
		}
	}
}
