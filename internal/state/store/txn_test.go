package store

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

func opPut(key, value string) Op { return Op{Put: &Put{Key: []byte(key), Value: []byte(value)}} }
func opDel(key, end string) Op {
	return Op{DeleteRange: &DeleteRange{Key: []byte(key), End: []byte(end)}}
}
func opGet(key, end string) Op { return Op{Range: &Range{Key: []byte(key), End: []byte(end)}} }
func opTxn(t Txn) Op           { return Op{Txn: &t} }

// exists returns the compare that is true if the key exists.
func exists(key string) Compare {
	return Compare{Key: []byte(key), Target: CompareCreate, Result: CompareGreater}
}

// Goal: a transaction creates one revision. Method: two puts and a delete in one.
func TestTxn_IsOneRevision(t *testing.T) {
	s := New()
	put(t, s, "c", "old")
	res := do(t, s, Command{Txn: &Txn{Then: []Op{opPut("a", "x"), opPut("b", "y"), opDel("c", "")}}})
	expect(t, show(res), `txn@3 true { put@3; put@3; delete@3 deleted 1:; }`)
	expect(t, read(t, s, all(Range{})), `range@3 count 2 more false: "a"="x"(create 3 mod 3 version 1 lease 0) "b"="y"(create 3 mod 3 version 1 lease 0)`)
}

// Goal: a transaction without changes creates no revision. Method: reads and an empty
// delete.
func TestTxn_WithoutChangeDoesNotAdvanceTheRevision(t *testing.T) {
	s := New()
	put(t, s, "a", "x")
	res := do(t, s, Command{Txn: &Txn{Then: []Op{opDel("z", ""), opGet("z", "")}}})
	expect(t, show(res), `txn@2 true { delete@2 deleted 0:; range@2 count 0 more false:; }`)
	expect(t, show(do(t, s, Command{Txn: &Txn{}})), `txn@2 true { }`)
	if s.Revision() != 2 {
		t.Errorf("revision %d, want 2", s.Revision())
	}
}

// Goal: a read sees the writes before it in the same transaction, and not those after.
// Method: read a key around a put and a delete.
func TestTxn_RangeSeesEarlierWrites(t *testing.T) {
	s := New()
	put(t, s, "a", "x")
	res := do(t, s, Command{Txn: &Txn{Then: []Op{
		opGet("a", "\x00"), opPut("b", "y"), opGet("a", "\x00"), opDel("a", ""), opGet("a", "\x00"),
	}}})
	expect(t, show(res), `txn@3 true {`+
		` range@2 count 1 more false: "a"="x"(create 2 mod 2 version 1 lease 0);`+
		` put@3;`+
		` range@3 count 2 more false: "a"="x"(create 2 mod 2 version 1 lease 0) "b"="y"(create 3 mod 3 version 1 lease 0);`+
		` delete@3 deleted 1:;`+
		` range@3 count 1 more false: "b"="y"(create 3 mod 3 version 1 lease 0); }`)
}

// Goal: a read at an old revision inside a transaction sees none of its writes. Method:
// one transaction.
func TestTxn_RangeAtARevisionSeesThatRevision(t *testing.T) {
	s := New()
	put(t, s, "a", "x")
	old := Op{Range: &Range{Key: []byte{0}, End: []byte{0}, Revision: 2}}
	res := do(t, s, Command{Txn: &Txn{Then: []Op{opPut("a", "y"), opPut("b", "z"), old}}})
	expect(t, show(res), `txn@3 true { put@3; put@3; range@3 count 1 more false: "a"="x"(create 2 mod 2 version 1 lease 0); }`)
}

// Goal: a transaction with an invalid read writes nothing. Method: revisions that are
// refused, among them a negative one, which a Range alone allows.
func TestTxn_RefusedReadUndoesNothingBecauseNothingWasDone(t *testing.T) {
	s := New()
	put(t, s, "a", "x")
	put(t, s, "a", "y")
	compact(t, s, 3)
	before := s.Hash()
	for at, want := range map[Revision]error{4: ErrFutureRevision, 2: ErrCompacted, -2: ErrCompacted} {
		bad := Op{Range: &Range{Key: []byte("a"), Revision: at}}
		expectErr(t, s.Execute(&Command{Txn: &Txn{Then: []Op{opPut("a", "z"), bad}}}).Err, want)
		expectErr(t, s.Execute(&Command{Txn: &Txn{Then: []Op{opPut("b", "z"), opTxn(Txn{Then: []Op{bad}})}}}).Err, want)
		if s.Hash() != before {
			t.Fatalf("a read at %d left something behind", at)
		}
	}
	missing := Op{Put: &Put{Key: []byte("b"), IgnoreValue: true}}
	expectErr(t, s.Execute(&Command{Txn: &Txn{Then: []Op{opPut("a", "z"), missing}}}).Err, ErrKeyNotFound)
	leased := Op{Put: &Put{Key: []byte("b"), Lease: 1}}
	expectErr(t, s.Execute(&Command{Txn: &Txn{Then: []Op{opPut("a", "z"), leased}}}).Err, ErrLeaseNotFound)
	expectErr(t, s.Execute(&Command{Txn: &Txn{Compares: []Compare{exists("a")}, Else: []Op{missing}}}).Err, nil)
}

// Goal: inner transactions choose their branch by the state before any write. Method:
// the outer one creates the key that the inner one compares.
func TestTxn_InnerBranchIsChosenBeforeAnyWrite(t *testing.T) {
	s := New()
	inner := opTxn(Txn{Compares: []Compare{exists("a")}, Then: []Op{opPut("b", "a was there")}, Else: []Op{opPut("b", "a was not there")}})
	res := do(t, s, Command{Txn: &Txn{Then: []Op{opPut("a", "x"), inner}}})
	expect(t, show(res), `txn@2 true { put@2; txn@0 false { put@2; }; }`)
	expect(t, read(t, s, Range{Key: []byte("b")}), `range@2 count 1 more false: "b"="a was not there"(create 2 mod 2 version 1 lease 0)`)
}

// Goal: every compare target and relation is right. Method: one key with distinct
// numbers (create 2, mod 4, version 3, value m), a missing key, and ranges.
func TestCompare_Table(t *testing.T) {
	s := New()
	for _, v := range []string{"k", "l", "m"} {
		put(t, s, "a", v)
	}
	put(t, s, "b", "m")
	for _, c := range []struct {
		name string
		c    Compare
		want bool
	}{
		{"version", Compare{Key: []byte("a"), Target: CompareVersion, Number: 3}, true},
		{"create", Compare{Key: []byte("a"), Target: CompareCreate, Number: 2}, true},
		{"mod", Compare{Key: []byte("a"), Target: CompareMod, Number: 4}, true},
		{"lease", Compare{Key: []byte("a"), Target: CompareLease, Number: 0}, true},
		{"value", Compare{Key: []byte("a"), Target: CompareValue, Value: []byte("m")}, true},
		{"value, as bytes", Compare{Key: []byte("a"), Target: CompareValue, Result: CompareGreater, Value: []byte("lzz")}, true},
		{"less", Compare{Key: []byte("a"), Target: CompareMod, Result: CompareLess, Number: 5}, true},
		{"not less", Compare{Key: []byte("a"), Target: CompareMod, Result: CompareLess, Number: 4}, false},
		{"not equal", Compare{Key: []byte("a"), Target: CompareMod, Result: CompareNotEqual, Number: 4}, false},
		{"unknown relation holds", Compare{Key: []byte("a"), Result: 9}, true},
		{"unknown target is equal", Compare{Key: []byte("a"), Target: 9}, true},
		{"missing key has version 0", Compare{Key: []byte("z"), Target: CompareVersion}, true},
		{"missing key has mod 0", Compare{Key: []byte("z"), Target: CompareMod, Result: CompareLess, Number: 1}, true},
		{"missing key has no value", Compare{Key: []byte("z"), Target: CompareValue}, false},
		{"missing key has not even another value", Compare{Key: []byte("z"), Target: CompareValue, Result: CompareNotEqual, Value: []byte("x")}, false},
		{"range, all hold", Compare{Key: []byte("a"), End: []byte("c"), Target: CompareValue, Value: []byte("m")}, true},
		{"range, one does not", Compare{Key: []byte("a"), End: []byte("\x00"), Target: CompareVersion, Number: 3}, false},
		{"empty range is a missing key", Compare{Key: []byte("x"), End: []byte("\x00"), Target: CompareVersion}, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			res := do(t, s, Command{Txn: &Txn{Compares: []Compare{c.c}}})
			if res.Txn.Succeeded != c.want {
				t.Errorf("holds: %v, want %v", res.Txn.Succeeded, c.want)
			}
		})
	}
}

// Goal: transactions beyond the limits or with invalid parts are refused. Method: a
// table.
func TestTxnCheck_Shapes(t *testing.T) {
	many := func(n int) (ops []Op) {
		for range n {
			ops = append(ops, opGet("a", ""))
		}
		return ops
	}
	nest := func(depth int) Txn {
		x := Txn{}
		for range depth - 1 {
			x = Txn{Then: []Op{opTxn(x)}}
		}
		return x
	}
	for _, c := range []struct {
		name string
		t    Txn
		want error
	}{
		{"empty", Txn{}, nil},
		{"as many operations as allowed, in each list", Txn{Then: many(128), Else: many(128)}, nil},
		{"one too many", Txn{Else: many(129)}, ErrTooManyOps},
		{"too many compares", Txn{Compares: make([]Compare, 129)}, ErrTooManyOps},
		{"an inner one may have what is left", Txn{Then: append(many(63), opTxn(Txn{Then: many(64)}))}, nil},
		{"and no more", Txn{Then: append(many(63), opTxn(Txn{Then: many(65)}))}, ErrTooManyOps},
		{"the longest list of the outer one counts", Txn{Then: []Op{opTxn(Txn{Then: many(65)})}, Else: many(64)}, ErrTooManyOps},
		{"as deep as allowed", nest(TxnDepthMax), nil},
		{"too deep", nest(TxnDepthMax + 1), ErrTooManyOps},
		{"empty operation", Txn{Then: []Op{{}}}, ErrKeyNotFound},
		{"two operations in one", Txn{Then: []Op{{Put: &Put{Key: []byte("a")}, Range: &Range{Key: []byte("a")}}}}, ErrKeyNotFound},
		{"compare without key", Txn{Compares: []Compare{{}}}, ErrKeyEmpty},
		{"put without key", Txn{Else: []Op{opPut("", "x")}}, ErrKeyEmpty},
		{"range without key", Txn{Then: []Op{opGet("", "")}}, ErrKeyEmpty},
		{"delete without key, inside", Txn{Then: []Op{opTxn(Txn{Else: []Op{opDel("", "b")}})}}, ErrKeyEmpty},
		{"value and ignore_value", Txn{Then: []Op{{Put: &Put{Key: []byte("a"), Value: []byte("x"), IgnoreValue: true}}}}, ErrValueProvided},
	} {
		t.Run(c.name, func(t *testing.T) {
			expectErr(t, c.t.Check(), c.want)
		})
	}
}

// Goal: a transaction that could write a key twice is refused, as in etcd. Method: a
// table.
func TestTxnCheck_DuplicateKeys(t *testing.T) {
	then := func(ops ...Op) Op { return opTxn(Txn{Then: ops}) }
	for _, c := range []struct {
		name string
		ops  []Op
		want error
	}{
		{"two keys", []Op{opPut("a", ""), opPut("b", "")}, nil},
		{"the same key", []Op{opPut("a", ""), opPut("b", ""), opPut("a", "")}, ErrDuplicateKey},
		{"put and delete", []Op{opPut("a", ""), opDel("a", "")}, ErrDuplicateKey},
		{"put inside a deleted range", []Op{opDel("a", "c"), opPut("b", "")}, ErrDuplicateKey},
		{"put at the end of a deleted range", []Op{opDel("a", "c"), opPut("c", "")}, nil},
		{"put before a deleted range", []Op{opDel("b", "c"), opPut("a", "")}, nil},
		{"delete all, then put", []Op{opDel("\x00", "\x00"), opPut("b", "")}, nil},
		{"put, then delete all", []Op{opPut("b", ""), opDel("a", "\x00")}, nil},
		{"put in a range beside one without end", []Op{opDel("a", "\x00"), opDel("a", "c"), opPut("b", "")}, ErrDuplicateKey},
		{"put in the second of two ranges", []Op{opDel("a", "c"), opDel("d", "f"), opPut("e", "")}, ErrDuplicateKey},
		{"put between two ranges", []Op{opDel("a", "c"), opDel("d", "f"), opPut("c", "")}, nil},
		{"put in a range within a range", []Op{opDel("a", "f"), opDel("b", "c"), opPut("e", "")}, ErrDuplicateKey},
		{"put in a backward range", []Op{opDel("c", "a"), opPut("b", "")}, nil},
		{"deletes may overlap", []Op{opDel("a", "c"), opDel("b", "d")}, nil},
		{"reads do not count", []Op{opPut("a", ""), opGet("a", "")}, nil},
		{"inner put of an outer put", []Op{opPut("a", ""), then(opPut("a", ""))}, ErrDuplicateKey},
		{"inner put of an outer delete", []Op{then(opPut("a", "")), opDel("a", "")}, ErrDuplicateKey},
		{"inner delete of an outer put", []Op{opPut("a", ""), then(opDel("a", ""))}, ErrDuplicateKey},
		{"two inner puts", []Op{then(opPut("a", "")), then(opPut("a", ""))}, ErrDuplicateKey},
		{"inner delete, then inner put", []Op{then(opDel("a", "")), then(opPut("a", ""))}, ErrDuplicateKey},
		{"inner put, then inner delete", []Op{then(opPut("a", "")), then(opDel("a", ""))}, nil},
		{"branches exclude each other", []Op{opTxn(Txn{Then: []Op{opPut("a", "")}, Else: []Op{opPut("a", "")}})}, nil},
		{"also put and delete", []Op{opTxn(Txn{Then: []Op{opPut("a", "")}, Else: []Op{opDel("a", "")}})}, nil},
		{"within a branch", []Op{opTxn(Txn{Else: []Op{opPut("a", ""), opPut("a", "")}})}, ErrDuplicateKey},
		{"one branch and outside", []Op{opTxn(Txn{Else: []Op{opPut("a", "")}}), opPut("a", "")}, ErrDuplicateKey},
	} {
		t.Run(c.name, func(t *testing.T) {
			expectErr(t, (&Txn{Then: c.ops}).Check(), c.want)
			expectErr(t, (&Txn{Else: c.ops}).Check(), c.want)
			if got := naiveDuplicate(&Txn{Then: c.ops}); got != (c.want != nil) {
				t.Errorf("the naive store says %v", got)
			}
		})
	}
}

// Goal: "delete all, then put" is executed in this order, and the key that is put is a new
// one. Method: one transaction on a key that exists, and the same the other way round.
func TestTxn_DeletesAllThenPuts(t *testing.T) {
	s := New()
	put(t, s, "a", "x")
	put(t, s, "b", "x")
	every := Op{DeleteRange: &DeleteRange{Key: []byte{0}, End: []byte{0}, PrevKV: true}}
	again := Op{Put: &Put{Key: []byte("a"), Value: []byte("y"), PrevKV: true}}
	expect(t, show(do(t, s, Command{Txn: &Txn{Then: []Op{every, again}}})), `txn@4 true {`+
		` delete@4 deleted 2: "a"="x"(create 2 mod 2 version 1 lease 0) "b"="x"(create 3 mod 3 version 1 lease 0); put@4; }`)
	expect(t, read(t, s, all(Range{})), `range@4 count 1 more false: "a"="y"(create 4 mod 4 version 1 lease 0)`)
	expect(t, strings.Join(changes(s, 4), "; "), `4: "b" deleted true before "b"="x"(create 3 mod 3 version 1 lease 0); `+
		`4: "a" deleted false "a"="y"(create 4 mod 4 version 1 lease 0)`)
	do(t, s, Command{Txn: &Txn{Then: []Op{again, every}}})
	expect(t, read(t, s, all(Range{})), `range@5 count 0 more false:`)
}

// Goal: a put that would keep a part of a version that the transaction may have deleted
// before is refused. Method: a table.
func TestTxnCheck_KeepsNothingThatIsDeleted(t *testing.T) {
	keep := Op{Put: &Put{Key: []byte("b"), IgnoreValue: true}}
	keepLease := Op{Put: &Put{Key: []byte("b"), IgnoreLease: true}}
	inner := func(then, other []Op) Op { return opTxn(Txn{Then: then, Else: other}) }
	every := opDel("\x00", "\x00")
	for _, c := range []struct {
		name string
		ops  []Op
		want error
	}{
		{"the value", []Op{every, keep}, ErrKeyNotFound},
		{"the lease", []Op{every, keepLease}, ErrKeyNotFound},
		{"the first of the deleted", []Op{opDel("b", "\x00"), keep}, ErrKeyNotFound},
		{"one before them", []Op{opDel("c", "\x00"), keep}, nil},
		{"of two deletes", []Op{opDel("a", "\x00"), opDel("c", "\x00"), keep}, ErrKeyNotFound},
		{"before the delete", []Op{keep, every}, nil},
		{"after an inner delete", []Op{inner(nil, []Op{every}), keep}, ErrKeyNotFound},
		{"inside", []Op{every, inner(nil, []Op{keep})}, ErrKeyNotFound},
		{"the other branch", []Op{inner([]Op{every}, []Op{keep})}, nil},
		{"deleted otherwise", []Op{opDel("b", ""), keep}, ErrDuplicateKey},
	} {
		t.Run(c.name, func(t *testing.T) {
			expectErr(t, (&Txn{Then: c.ops}).Check(), c.want)
			expectErr(t, (&Txn{Else: c.ops}).Check(), c.want)
			if got := naiveLost(&Txn{Then: c.ops}); got != (c.want != nil) {
				t.Errorf("the naive store says %v", got)
			}
		})
	}
}

// Goal: the search for duplicate keys takes little time for any transaction of the size of
// a request. Method: many keys at different depths, put or deleted; print the time.
func TestTxnCheck_CostIsBounded(t *testing.T) {
	next := 0
	key := func() string { next++; return string([]byte{byte(next >> 16), byte(next >> 8), byte(next)}) }
	list := func(n int, op func() Op) (ops []Op) {
		for range n {
			ops = append(ops, op())
		}
		return ops
	}
	puts := func(n int) func() Op {
		return func() Op { return opTxn(Txn{Then: list(n, func() Op { return opPut(key(), "") })}) }
	}
	dels := func(n int) func() Op {
		return func() Op { return opTxn(Txn{Then: list(n, func() Op { return opDel(key(), "") })}) }
	}
	deep := func(x Op) Op {
		for range 30 {
			x = opTxn(Txn{Then: []Op{x}})
		}
		return x
	}
	for _, c := range []struct {
		name string
		op   Op
		want error
	}{
		{"4,000 puts", opTxn(Txn{Then: list(60, puts(66))}), nil},
		{"4,000 deletes", opTxn(Txn{Then: list(60, dels(66))}), nil},
		{"60,000 puts", opTxn(Txn{Then: list(40, func() Op { return opTxn(Txn{Then: list(40, puts(40))}) })}), nil},
		{"60,000 deletes", opTxn(Txn{Then: list(40, func() Op { return opTxn(Txn{Then: list(40, dels(40))}) })}), ErrTxnCost},
		{"25,000 puts, 30 levels deep", deep(opTxn(Txn{Then: list(30, func() Op { return opTxn(Txn{Then: list(30, puts(30))}) })})), ErrTxnCost},
	} {
		begin := time.Now()
		expectErr(t, (&Txn{Then: []Op{c.op}}).Check(), c.want)
		t.Logf("%s: %v", c.name, time.Since(begin))
	}
}

// Goal: a version that existed at no revision leaves nothing behind. Method: an inner
// put whose key a later inner transaction deletes.
func TestTxn_PutAndDeletedAgainLeavesNoHistory(t *testing.T) {
	s := New()
	put(t, s, "a", "x")
	do(t, s, Command{Txn: &Txn{Then: []Op{opTxn(Txn{Then: []Op{opPut("a", "y")}}), opTxn(Txn{Then: []Op{opDel("a", "")}})}}})
	expect(t, read(t, s, Range{Key: []byte("a")}), `range@3 count 0 more false:`)
	expect(t, read(t, s, Range{Key: []byte("a"), Revision: 2}), `range@3 count 1 more false: "a"="x"(create 2 mod 2 version 1 lease 0)`)
	compact(t, s, 3)
	if s.Size() != 0 {
		t.Errorf("size %d, want 0", s.Size())
	}
}

// Goal: ReadTxn executes transactions that cannot write and refuses the others. Method:
// a table.
func TestReadTxn_RefusesWhatCouldWrite(t *testing.T) {
	s := New()
	put(t, s, "a", "x")
	for _, c := range []struct {
		name string
		t    Txn
		want error
	}{
		{"reads", Txn{Then: []Op{opGet("a", "")}, Else: []Op{opTxn(Txn{Then: []Op{opGet("b", "")}})}}, nil},
		{"a put in a branch that is not taken", Txn{Then: []Op{opGet("a", "")}, Else: []Op{opPut("a", "")}}, ErrNotReadOnly},
		{"an inner delete", Txn{Then: []Op{opTxn(Txn{Else: []Op{opDel("a", "")}})}}, ErrNotReadOnly},
		{"no key", Txn{Then: []Op{opGet("", "")}}, ErrKeyEmpty},
		{"the future", Txn{Then: []Op{{Range: &Range{Key: []byte("a"), Revision: 9}}}}, ErrFutureRevision},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := s.ReadTxn(&c.t)
			expectErr(t, err, c.want)
		})
	}
}

// Goal: a transaction that reads or compares too much is refused and changes nothing,
// and one within the limit is executed, with equal results on replay. Method: read and
// compare a few thousand keys again and again, in different ways.
func TestTxn_CostIsBounded(t *testing.T) {
	s := New()
	for i := range 5000 {
		put(t, s, "k"+strconv.Itoa(i), "0123456789abcdef")
	}
	old := s.Revision()
	for i := range 5000 {
		put(t, s, "k"+strconv.Itoa(i), "x")
	}
	large := strings.Repeat("v", 1<<20)
	every := Op{Range: &Range{Key: []byte{0}, End: []byte{0}}}
	past := Op{Range: &Range{Key: []byte{0}, End: []byte{0}, Revision: old}}
	first := Op{Range: &Range{Key: []byte{0}, End: []byte{0}, Limit: 1}}
	inner := func(n int, ops ...Op) []Op {
		return slices.Repeat([]Op{opTxn(Txn{Then: slices.Repeat(ops, 60/len(ops))})}, n)
	}
	compares := slices.Repeat([]Compare{{Key: []byte{0}, End: []byte{0}, Target: CompareVersion, Result: CompareGreater}}, 60)
	for _, c := range []struct {
		name string
		ops  []Op
		want error
	}{
		{"50 times all", slices.Repeat([]Op{every}, 50), nil},
		{"600 times all", inner(10, every), ErrTxnCost},
		{"600 times all of the past", inner(10, past), ErrTxnCost},
		{"600 times one", inner(10, first), nil},
		{"600 times a count", inner(10, Op{Range: &Range{Key: []byte{0}, End: []byte{0}, CountOnly: true}}), nil},
		{"a large value, 100 times", append([]Op{opPut("y", large)}, slices.Repeat([]Op{opGet("y", "")}, 100)...), ErrTxnCost},
		{"a large value in a range, 100 times", append([]Op{opPut("y", large)}, slices.Repeat([]Op{opGet("y", "z")}, 100)...), ErrTxnCost},
		{"a large value beside what is read", append([]Op{opPut("y", large)}, slices.Repeat([]Op{opGet("k1", "k2")}, 100)...), nil},
		{"600 times compared with all", slices.Repeat([]Op{opTxn(Txn{Compares: compares})}, 10), ErrTxnCost},
	} {
		before := s.Hash()
		txn := Command{Txn: &Txn{Then: append([]Op{opPut("x", c.name)}, c.ops...)}}
		alike := s.Clone()
		expectErr(t, s.Execute(&txn).Err, c.want)
		if changed := s.Hash() != before; changed != (c.want == nil) {
			t.Errorf("%s: changed: %v", c.name, changed)
		}
		replayed := alike.Replay(EncodeTxn(nil, txn.Txn))
		if expectErr(t, replayed.Err, c.want); alike.Hash() != s.Hash() {
			t.Errorf("%s: after a replay the store differs", c.name)
		}
		for _, r := range replayed.Txn.Responses {
			if r.Kind == KindRange && r.Range.KVs != nil {
				t.Errorf("%s: a replay executed a read", c.name)
			}
		}
	}
}
