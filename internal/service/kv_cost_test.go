package service

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"veche/host"
	"veche/internal/state/store"
)

func everyKey() *store.Range { return &store.Range{Key: []byte{0}, End: []byte{0}} }

// Goal: no write waits for a long read, and that sees one revision all the same. Method: for reads
// of all kinds, see from within whether the machine is locked, and write if it is not.
func TestReadStore_LongReadsDoNotLock(t *testing.T) {
	s, n := newService(t)
	for i := range 2 * lockedReadMax {
		n.put(fmt.Sprint(i))
	}
	with := func(change func(*store.Range)) *store.Range { q := everyKey(); change(q); return q }
	inTxn := func(txn store.Txn) func(*store.Store) int64 {
		return func(st *store.Store) int64 { return txnReach(st, &store.Txn{Else: []store.Op{{Txn: &txn}}}) }
	}
	for _, c := range []struct {
		name   string
		reach  func(*store.Store) int64
		locked bool
	}{
		{"one key", rangeReach(&store.Range{Key: []byte("1")}), true},
		{"a page", rangeReach(with(func(q *store.Range) { q.Limit = 500 })), true},
		{"a count", rangeReach(with(func(q *store.Range) { q.CountOnly = true })), true},
		{"all", rangeReach(everyKey()), false},
		{"a pinned page", rangeReach(with(func(q *store.Range) { q.Limit, q.Revision = 500, 100 })), false},
		{"sorted", rangeReach(with(func(q *store.Range) { q.Limit, q.SortOrder, q.SortTarget = 1, store.SortAscend, store.SortByValue })), false},
		{"filtered", rangeReach(with(func(q *store.Range) { q.Limit, q.MinMod = 1, 5 })), false},
		{"in a transaction", inTxn(store.Txn{Then: []store.Op{{Range: everyKey()}}}), false},
		{"compared", inTxn(store.Txn{Compares: []store.Compare{{Key: []byte{0}, End: []byte{0}}}}), false},
	} {
		reads := 0
		read := func(st *store.Store) {
			reads++
			before, locked := st.Hash(), !n.mu.TryLock()
			if !locked {
				n.mu.Unlock()
				n.put("1")
			}
			if locked != c.locked || st.Hash() != before {
				t.Errorf("%s: locked: %v, changed: %v", c.name, locked, st.Hash() != before)
			}
		}
		s.viewStore(c.reach, read)
		if err := s.readStore(t.Context(), false, c.reach, func(st *store.Store) error { read(st); return nil }); err != nil || reads != 2 {
			t.Errorf("%s: %v after %d reads", c.name, err, reads)
		}
	}
	// A member that is late asks the others, for a long read too.
	n.wait = func() { n.put("1") }
	future := with(func(q *store.Range) { q.Revision = n.machine.store.Revision() + 1 })
	if res, err := s.Range(t.Context(), future, true); err != nil || res.Count != 2*lockedReadMax {
		t.Errorf("a local read of the next revision has %d keys, and %v", res.Count, err)
	}
}

// Goal: a count that is derived from that of another page is the store's own. Method: pages of a few
// lists in any order, between puts, deletes and compactions.
func TestPageCounts_AreThoseOfTheStore(t *testing.T) {
	key, derived := rapid.SampledFrom([]string{"\x00", "a", "b", "c", "d", "e"}), 0
	rapid.Check(t, func(t *rapid.T) {
		st, pages := store.New(), &pageCounts{}
		for range 60 {
			k := []byte(key.Draw(t, "key"))
			q := &store.Range{Key: k, End: []byte(rapid.SampledFrom([]string{"\x00", "d"}).Draw(t, "end")), Limit: 2}
			switch q.Revision = store.Revision(rapid.SampledFrom([]int{4, 9}).Draw(t, "revision")); rapid.IntRange(0, 20).Draw(t, "step") {
			case 0, 1, 2, 3, 4, 5, 6:
				st.Execute(&store.Command{Put: &store.Put{Key: k}})
			case 7, 8:
				st.Execute(&store.Command{DeleteRange: &store.DeleteRange{Key: k}})
			case 9:
				st.Execute(&store.Command{Compact: &store.Compact{Revision: 5}})
			}
			if known, found := pages.lists[pagedList{q.Revision, string(q.End)}]; found && string(known.from) != string(k) {
				derived++
			}
			if got, want := fmt.Sprint(pages.read(st, q)), fmt.Sprint(st.Range(q)); got != want {
				t.Fatalf("%+v:\n got %s\nwant %s", q, got, want)
			}
		}
	})
	if derived == 0 {
		t.Error("no count was derived")
	}
}

// Goal: the second page of a long list need not count it. Method: look at what the first one leaves.
func TestPageCounts_BeginWithTheFirstPage(t *testing.T) {
	s, n := newService(t)
	const keys = lockedReadMax + 1
	for i := range keys {
		n.put(fmt.Sprint(i))
	}
	q := everyKey()
	q.Limit = 10
	first, err := s.Range(t.Context(), q, false)
	if known := s.pages.lists[pagedList{first.Revision, string(q.End)}]; err != nil || known.count != keys {
		t.Fatalf("the first page has left %+v, and %v", known, err)
	}
	n.put("new")
	q.Key, q.Revision = append(slices.Clone(first.KVs[9].Key), 0), first.Revision
	if second, err := s.Range(t.Context(), q, false); err != nil || second.Count != keys-10 {
		t.Errorf("the second page has the count %d, and %v", second.Count, err)
	}
}

// levelNode records the level of each command, and refuses those above its own.
type levelNode struct {
	*fakeNode
	level    uint8
	proposed []uint8
}

func (n *levelNode) Propose(ctx context.Context, command []byte) (host.Result, error) {
	level, _ := store.Level(command)
	if n.proposed = append(n.proposed, level); level > n.level {
		return host.Result{}, fmt.Errorf("n2: %w", host.ErrLevel)
	}
	return n.fakeNode.Propose(ctx, command)
}

// Goal: a transaction raises the floor only if the old rule refuses it, and that rule holds beside an
// old member. Method: record the levels of the proposals, with a prefix of 70 MB.
func TestTxn_IsLargeOnlyIfItMustBe(t *testing.T) {
	s, fake := newService(t)
	value := make([]byte, 700_000)
	for i := range 100 {
		fake.apply(store.EncodePut(nil, &store.Put{Key: []byte{1, byte(i)}, Value: value}))
	}
	put, get := store.Op{Put: &store.Put{Key: []byte("a")}}, store.Op{Range: &store.Range{Key: []byte("a")}}
	keys := store.Op{Range: &store.Range{Key: []byte{0}, End: []byte{0}, KeysOnly: true}}
	for _, c := range []struct {
		name     string
		txn      store.Txn
		proposed []uint8
		mixed    error
	}{
		{"small", store.Txn{Then: []store.Op{put, get}}, []uint8{1}, nil},
		{"keys of a large prefix", store.Txn{Then: []store.Op{put, keys}}, []uint8{1, 4}, store.ErrTxnCost},
		{"long", store.Txn{Then: append(slices.Repeat([]store.Op{get}, 200), put), Large: true}, []uint8{4}, store.ErrTooManyOps},
	} {
		for level, want := range map[uint8]error{3: c.mixed, 4: nil} {
			n, before := &levelNode{fakeNode: fake, level: level}, fake.machine.store.Revision()
			s.cfg.Node = n
			_, _, err := s.Txn(t.Context(), &c.txn)
			if writes := fake.machine.store.Revision() - before; err != want || !slices.Equal(n.proposed, c.proposed) || writes > 1 || (writes == 1) != (want == nil) {
				t.Errorf("%s at level %d: %v after %d writes and proposals of the levels %v", c.name, level, err, writes, n.proposed)
			}
		}
	}
	if res, err := s.ReadTxn(t.Context(), &store.Txn{Then: []store.Op{keys}}, false); err != nil || len(res.Responses[0].Range.KVs) != 101 {
		t.Errorf("a transaction that only reads the keys: %v", err)
	}
}

// Goal: no transaction is proposed whose cost depends on the order of old values, and those that fit in any order
// are. Method: 70 values of 1 MB among 1,000 small ones, of which a sort returns the first.
func TestTxn_CostNeedsNoOldValues(t *testing.T) {
	s, fake := newService(t)
	large := slices.Repeat([]byte("z"), 1_000_000)
	for i := range 1070 {
		put := &store.Put{Key: fmt.Append(nil, "k", i), Value: []byte("a")}
		if i < 70 {
			put.Value = large
		}
		fake.apply(store.EncodePut(nil, put))
	}
	for _, c := range []struct {
		name string
		r    store.Range
		want error
	}{
		{"60 of any values fit", store.Range{Limit: 60}, nil},
		{"keys fit", store.Range{Limit: 1000, KeysOnly: true}, nil},
		{"a count fits", store.Range{Limit: 1000, CountOnly: true}, nil},
		{"only the small values fit", store.Range{Limit: 1000}, store.ErrTxnCost},
	} {
		n, q := &levelNode{fakeNode: fake, level: 4}, c.r
		s.cfg.Node = n
		q.Key, q.End, q.Revision = []byte("k"), []byte("l"), fake.machine.store.Revision()
		q.SortTarget, q.SortOrder = store.SortByValue, store.SortAscend
		_, _, err := s.Txn(t.Context(), &store.Txn{Then: []store.Op{{Range: &q}, {Put: &store.Put{Key: []byte("a")}}}})
		if err != c.want || slices.Contains(n.proposed, 4) != (c.want == nil) {
			t.Errorf("%s: %v after proposals of the levels %v", c.name, err, n.proposed)
		}
	}
}
