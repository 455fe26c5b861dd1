package store

import (
	"strings"
	"testing"
)

// Goal: beyond its quota the store refuses what makes it larger, and nothing else; it takes
// writes again as soon as there is room. Method: fill it, try every kind of command, then
// delete and compact.
func TestQuota_RefusesOnlyGrowth(t *testing.T) {
	s := New()
	quota := func(bytes int64) { s.Apply(EncodeQuota(nil, &Quota{Bytes: bytes})) }
	value := []byte(strings.Repeat("v", 1000))
	put := func(key string) error {
		return s.Apply(EncodePut(nil, &Put{Key: []byte(key), Value: value})).Err
	}
	s.Execute(&Command{LeaseGrant: &LeaseGrant{ID: 1, TTL: 5}})
	quota(10_000)
	for n := 0; ; n++ {
		if err := put("a"); err == ErrNoSpace {
			if n != 8 {
				t.Errorf("%d puts of about 1,150 bytes fit into 10,000", n)
			}
			break
		} else if err != nil {
			t.Fatal(err)
		}
	}
	before := s.Digest()
	write, erase := []Op{{Put: &Put{Key: []byte("b"), Value: value}}}, []Op{{DeleteRange: &DeleteRange{Key: []byte("b")}}}
	for name, c := range map[string]struct {
		Command
		want error
	}{
		"a put":                           {Command{Put: &Put{Key: []byte("b"), Value: value}}, ErrNoSpace},
		"a small put":                     {Command{Put: &Put{Key: []byte("b")}}, nil},
		"a put in a transaction":          {Command{Txn: &Txn{Then: write}}, ErrNoSpace},
		"in the branch not taken":         {Command{Txn: &Txn{Else: write}}, ErrNoSpace},
		"in an inner one":                 {Command{Txn: &Txn{Then: []Op{{Txn: &Txn{Then: write}}}}}, ErrNoSpace},
		"a delete in a transaction":       {Command{Txn: &Txn{Then: erase}}, nil},
		"a delete":                        {Command{DeleteRange: &DeleteRange{Key: []byte("b")}}, nil},
		"the renewal of a lease":          {Command{LeaseRenew: &LeaseRenew{IDs: []Lease{1}}}, nil},
		"the end of a lease":              {Command{LeaseRevoke: &LeaseRevoke{ID: 1}}, nil},
		"a tick":                          {Command{Tick: &Tick{At: 100}}, nil},
		"a compaction":                    {Command{Compact: &Compact{Revision: 2}}, nil},
		"a transaction that does nothing": {Command{Txn: &Txn{}}, nil},
	} {
		on := s.Clone()
		expectErr(t, on.Execute(&c.Command).Err, c.want)
		if t.Failed() {
			t.Fatal(name)
		}
	}
	if s.Digest() != before {
		t.Error("a refused command has changed the store")
	}
	if s.OldVersions() != 7 {
		t.Errorf("the store counts %d old versions, want 7", s.OldVersions())
	}
	if history := s.HistorySize(); history < 7*1000 || history > 7*1200 {
		t.Errorf("the history of 7 versions has %d bytes", history)
	}
	s.Execute(&Command{Compact: &Compact{Revision: s.Revision()}})
	if s.HistorySize() != 0 {
		t.Error("there is history after a compaction")
	}
	expectErr(t, put("b"), nil)
	restored, err := restore(s.Snapshot())
	if err != nil || restored.Digest() != s.Digest() {
		t.Fatalf("the restored store differs: %v", err)
	}
	if room, limit := restored.Room(); limit != 10_000 || room != 10_000-s.Size() {
		t.Errorf("restored: room %d of %d", room, limit)
	}
	quota(0)
	for range 20 {
		expectErr(t, put("a"), nil)
	}
}

// GrowthOf covers what a command adds, also by the values that it keeps, and GrowthAtMost covers GrowthOf.
func TestGrowth_CoversKeptValues(t *testing.T) {
	s := New()
	var all Txn
	for i, size := range []int{0, 12, SmallValueMax, SmallValueMax + 1, 100_000} {
		key := []byte{byte('a' + i)}
		keep := &Put{Key: key, IgnoreValue: true}
		all.Else = append(all.Else, Op{Put: keep})
		for _, command := range [][]byte{
			EncodePut(nil, &Put{Key: key, Value: make([]byte, size), PrevKV: true}), EncodePut(nil, keep),
			EncodeAs(Actor{User: "u"}, EncodeTxn(nil, &Txn{Then: []Op{{Txn: &Txn{Compares: []Compare{{Key: key}}, Else: all.Else}}}})),
			EncodeLeaseGrant(nil, &LeaseGrant{ID: Lease(i + 1), TTL: 5}),
		} {
			growth, large := s.GrowthBy(command)
			most, small := s.GrowthAtMost(command)
			size, largeSize := s.Size(), s.LargeSize()
			if err := s.Apply(command).Err; err != nil {
				t.Fatal(err)
			}
			if s.Size()-size != growth || s.LargeSize()-largeSize != large || most < growth || small < growth-large {
				t.Errorf("%x adds %d bytes: estimated %d with %d large, at most %d with %d small", command[:3], s.Size()-size, growth, large, most, small)
			}
		}
	}
}
