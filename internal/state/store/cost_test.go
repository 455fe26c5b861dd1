package store

import (
	"slices"
	"strings"
	"testing"
)

// visits returns how many nodes and records the walks of f look at.
func visits(s *Store, f func()) (n int) {
	s.present.visits, s.past.visits = &n, &n
	f()
	s.present.visits, s.past.visits = nil, nil
	return n
}

// Goal: a small answer costs little, whatever else the store holds. Method: count what each
// shape of request looks at in stores with 10,000 keys or versions, of which it returns a few.
func TestCost_FollowsTheAnswer(t *testing.T) {
	const n, most = 10_000, 1500
	fill := func(s *Store, key func(i int) int) *Store {
		for i := range n {
			s.Execute(&Command{Put: &Put{Key: numbered(key(i))}})
		}
		return s
	}
	scattered := func(i int) int { return i * 7919 % n }
	filled := fill(New(), scattered)
	at := filled.Revision()
	overwritten, appended, deleted := fill(filled.Clone(), scattered), fill(filled.Clone(), func(i int) int { return n + i }), filled.Clone()
	del(t, deleted, string(numbered(5)), "\x00")
	hot := fill(New(), func(i int) int { return i % 5 })
	for _, c := range []struct {
		name  string
		s     *Store
		r     Range
		count int64
	}{
		{"a page", filled, Range{Limit: 10}, n},
		{"keys only", filled, Range{Limit: 10, KeysOnly: true}, n},
		{"count only", filled, Range{CountOnly: true}, n},
		{"a page of keys that were overwritten since", overwritten, Range{Limit: 10, Revision: at}, n},
		{"a page amid the overwriting", overwritten, Range{Limit: 10, Revision: at + n/2}, n},
		{"a page before more keys were created", appended, Range{Limit: 10, Revision: at}, n},
		{"the last page before more keys were created", appended, Range{Limit: 10, Revision: at, SortOrder: SortDescend}, n},
		{"a page of keys that were deleted since", deleted, Range{Limit: 10, Revision: at}, n},
		{"keys with long histories", hot, Range{Revision: n / 2}, 5},
		{"the last key", filled, Range{Limit: 1, SortOrder: SortDescend}, n},
		{"the first created", filled, Range{Limit: 1, SortOrder: SortAscend, SortTarget: SortByCreate}, n},
		{"the last created", appended, Range{Limit: 1, SortOrder: SortDescend, SortTarget: SortByCreate}, 2 * n},
		{"the one before the newest in a queue", filled, Range{Limit: 1, SortOrder: SortDescend, SortTarget: SortByCreate, MaxCreate: at - 1}, n},
		{"the one before the second in a queue", filled, Range{Limit: 1, SortOrder: SortDescend, SortTarget: SortByCreate, MaxCreate: 2}, n},
		{"the first modified", overwritten, Range{Limit: 1, SortOrder: SortAscend, SortTarget: SortByMod}, n},
		{"those modified recently", filled, Range{MinMod: at - 2}, n},
	} {
		r := all(c.r)
		var res RangeResult
		if got := visits(c.s, func() { res, _ = c.s.Range(&r) }); got > most || res.Count != c.count || len(res.KVs) == 0 != r.CountOnly {
			t.Errorf("%s: %d of %d keys after %d visits", c.name, len(res.KVs), res.Count, got)
		}
		for _, large := range []bool{false, true} {
			txn := &Txn{Large: large, Compares: []Compare{{Key: r.Key, End: r.End, Target: CompareMod, Result: CompareGreater}}, Then: []Op{{Range: &r}}}
			var res TxnResult
			if got := visits(c.s, func() { res, _ = c.s.ReadTxn(txn) }); got > 2*most || !res.Succeeded {
				t.Errorf("%s in a transaction: succeeded: %v after %d visits", c.name, res.Succeeded, got)
			}
		}
	}
	for name, end := range map[string][]byte{"key": nil, "range": numbered(13)} {
		found := 0
		got := visits(overwritten, func() { _ = overwritten.ChangesIn(numbered(12), end, 1, func(Change) bool { found++; return true }) })
		if got == 0 || got > most || found != 2 { // without a visit it has read the whole log
			t.Errorf("%d changes of a quiet %s after %d visits", found, name, got)
		}
	}
}

// Goal: a Large transaction is refused only if it reads the same again and again, and equally
// on replay. Method: a prefix of 70 MB, for which all of these are too costly otherwise.
func TestTxn_LargeIsChargedForWhatItTouches(t *testing.T) {
	s, value := New(), make([]byte, 100_000)
	for n := range 700 {
		s.Apply(EncodePut(nil, &Put{Key: numbered(n), Value: value}))
	}
	reads := func(times int, r Range) Txn { return Txn{Then: slices.Repeat([]Op{{Range: new(all(r))}}, times)} }
	compare := func(target CompareTarget) Txn {
		return Txn{Compares: []Compare{{Key: []byte{0}, End: []byte{0}, Target: target, Result: CompareGreater}}}
	}
	for _, c := range []struct {
		name string
		txn  Txn
		want error
	}{
		{"one key at a revision", reads(100, Range{Limit: 1, Revision: s.Revision()}), nil},
		{"the last key", reads(100, Range{Limit: 1, SortOrder: SortDescend}), nil},
		{"the first created", reads(100, Range{Limit: 1, SortOrder: SortAscend, SortTarget: SortByCreate}), nil},
		{"the last modified", reads(100, Range{MinMod: s.Revision()}), nil},
		{"keys only", reads(100, Range{KeysOnly: true}), nil},
		{"all, once", reads(1, Range{}), nil},
		{"all revisions compared", compare(CompareMod), nil},
		{"all versions compared", compare(CompareVersion), nil},
		{"all values compared", compare(CompareValue), nil},
		{"all, twice", reads(2, Range{}), ErrTxnCost},
		{"all at a revision, twice", reads(2, Range{Revision: s.Revision()}), ErrTxnCost},
		{"sorted by value, twice", reads(2, Range{Limit: 1, SortOrder: SortAscend, SortTarget: SortByValue}), ErrTxnCost},
		{"its own put, 127 times", Txn{Then: append([]Op{opPut("y", strings.Repeat("v", 2<<20))}, slices.Repeat([]Op{opGet("y", "z")}, 126)...)}, ErrTxnCost},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.txn.Then = append(c.txn.Then, opPut("x", ""))
			expectErr(t, s.Clone().Apply(EncodeTxn(nil, &c.txn)).Err, ErrTxnCost)
			c.txn.Large = true
			applied, replayed := s.Clone(), s.Clone()
			expectErr(t, applied.Apply(EncodeTxn(nil, &c.txn)).Err, c.want)
			expectErr(t, replayed.Replay(EncodeTxn(nil, &c.txn)).Err, c.want)
			if changed := applied.Digest() != s.Digest(); changed != (c.want == nil) || applied.Digest() != replayed.Digest() {
				t.Errorf("changed: %v; after a replay the digest is %x, not %x", changed, replayed.Digest(), applied.Digest())
			}
		})
	}
}

// Goal: a Large transaction may have many thousands of operations of each kind, and still
// writes no key twice. Method: 5,000 each of puts, reads of them, and inner deletes.
func TestTxn_LargeHasManyOperations(t *testing.T) {
	const n = 5000
	txn := &Txn{}
	for i := range n {
		key := string(numbered(i))
		txn.Then = append(txn.Then, opPut(key, "v"), opGet(key, ""), opTxn(Txn{Then: []Op{opDel(key+"/old", "")}}))
	}
	expectErr(t, txn.Check(), ErrTooManyOps)
	txn.Large = true
	s := New()
	res := s.Apply(EncodeTxn(nil, txn))
	if res.Err != nil || s.Keys() != n || res.Txn.Responses[3*n-2].Range.Count != 1 {
		t.Fatalf("%v, with %d keys", res.Err, s.Keys())
	}
	for _, i := range []int{0, n / 2, n - 1} {
		again := opPut(string(numbered(i))+"/old", "")
		for _, op := range []Op{again, opTxn(Txn{Then: []Op{again}})} {
			expectErr(t, (&Txn{Large: true, Then: append(slices.Clip(txn.Then), op)}).Check(), ErrDuplicateKey)
		}
	}
}
