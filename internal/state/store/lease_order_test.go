package store

import (
	"slices"
	"testing"
)

// Goal: leases are listed as in etcd, by their end, also if one Tick sets the same end for several.
// Method: grant and renew them against the order of their ids, and list them before and after Ticks.
func TestLeases_InOrderOfTheirEnd(t *testing.T) {
	s := New()
	for i, step := range []struct {
		command Command
		want    []Lease
	}{
		{Command{LeaseGrant: &LeaseGrant{ID: 3, TTL: 60}}, []Lease{3}},
		{Command{LeaseGrant: &LeaseGrant{ID: 1, TTL: 60}}, []Lease{3, 1}},
		{Command{LeaseGrant: &LeaseGrant{ID: 4, TTL: 30}}, []Lease{4, 3, 1}},
		{Command{Tick: &Tick{At: 100, Renewals: 3}}, []Lease{4, 3, 1}},
		{Command{LeaseGrant: &LeaseGrant{ID: 2, TTL: 60}}, []Lease{4, 3, 1, 2}},
		{Command{LeaseRenew: &LeaseRenew{IDs: []Lease{1}}}, []Lease{4, 3, 2, 1}},
		{Command{Tick: &Tick{From: 100, At: 200, Renewals: 5}}, []Lease{4, 3, 2, 1}},
	} {
		if err := s.Execute(&step.command).Err; err != nil {
			t.Fatal(err)
		}
		var got []Lease
		for _, l := range s.Leases() {
			got = append(got, l.ID)
		}
		if !slices.Equal(got, step.want) {
			t.Errorf("after command %d: %v, want %v", i, got, step.want)
		}
	}
}
