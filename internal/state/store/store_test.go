package store

import (
	"bytes"
	"errors"
	"sync"
	"testing"
)

// do executes a command that must succeed.
func do(t *testing.T, s *Store, c Command) Result {
	t.Helper()
	res := s.Apply(encode(&c))
	if res.Err != nil {
		t.Fatalf("%+v was refused: %v", c, res.Err)
	}
	return res
}

func put(t *testing.T, s *Store, key, value string) Revision {
	t.Helper()
	return do(t, s, Command{Put: &Put{Key: []byte(key), Value: []byte(value)}}).Put.Revision
}

func del(t *testing.T, s *Store, key, end string) DeleteResult {
	t.Helper()
	return do(t, s, Command{DeleteRange: &DeleteRange{Key: []byte(key), End: []byte(end), PrevKV: true}}).Delete
}

func compact(t *testing.T, s *Store, at Revision) {
	t.Helper()
	do(t, s, Command{Compact: &Compact{Revision: at}})
}

// read returns the result of a range, which must succeed, as text.
func read(t *testing.T, s *Store, r Range) string {
	t.Helper()
	res, err := s.Range(&r)
	if err != nil {
		t.Fatalf("%+v was refused: %v", r, err)
	}
	return show(Result{Kind: KindRange, Range: res})
}

func expect(t *testing.T, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("\n got %s\nwant %s", got, want)
	}
}

func expectErr(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func all(r Range) Range {
	r.Key, r.End = []byte{0}, []byte{0}
	return r
}

// Goal: an empty store is at revision 1, as in etcd. Method: read a new store.
func TestStore_EmptyHasRevisionOne(t *testing.T) {
	s := New()
	if s.Revision() != 1 || s.CompactRevision() != 0 || s.Size() != 0 || s.Keys() != 0 {
		t.Errorf("revision %d compact %d size %d keys %d", s.Revision(), s.CompactRevision(), s.Size(), s.Keys())
	}
	expect(t, read(t, s, all(Range{})), `range@1 count 0 more false:`)
	if rev := put(t, s, "a", "x"); rev != 2 {
		t.Errorf("the first write is at %d, want 2", rev)
	}
}

// Goal: a put sets revisions and version. Method: three puts with a delete between
// them.
func TestPut_VersionRestartsAfterDelete(t *testing.T) {
	s := New()
	put(t, s, "a", "x")
	put(t, s, "a", "y")
	expect(t, read(t, s, Range{Key: []byte("a")}), `range@3 count 1 more false: "a"="y"(create 2 mod 3 version 2 lease 0)`)
	del(t, s, "a", "")
	put(t, s, "a", "z")
	expect(t, read(t, s, Range{Key: []byte("a")}), `range@5 count 1 more false: "a"="z"(create 5 mod 5 version 1 lease 0)`)
}

// Goal: prev_kv returns the old version. Method: a put of a new key, then of an
// existing one.
func TestPut_ReturnsThePreviousVersionWhenAsked(t *testing.T) {
	s := New()
	c := Command{Put: &Put{Key: []byte("a"), Value: []byte("x"), PrevKV: true}}
	expect(t, show(do(t, s, c)), `put@2`)
	expect(t, show(do(t, s, c)), `put@3 "a"="x"(create 2 mod 2 version 1 lease 0)`)
}

// Goal: ignore_value keeps the value and counts as a put. Method: one existing key.
func TestPut_IgnoreValueKeepsTheValue(t *testing.T) {
	s := New()
	put(t, s, "a", "x")
	do(t, s, Command{Put: &Put{Key: []byte("a"), IgnoreValue: true}})
	expect(t, read(t, s, Range{Key: []byte("a")}), `range@3 count 1 more false: "a"="x"(create 2 mod 3 version 2 lease 0)`)
}

// Goal: a refused put changes nothing. Method: a table of invalid puts on one store.
func TestPut_RefusalsChangeNothing(t *testing.T) {
	s := New()
	put(t, s, "a", "x")
	before := s.Hash()
	for _, c := range []struct {
		name string
		put  Put
		want error
	}{
		{"no key", Put{Value: []byte("x")}, ErrKeyEmpty},
		{"value and ignore_value", Put{Key: []byte("a"), Value: []byte("y"), IgnoreValue: true}, ErrValueProvided},
		{"lease and ignore_lease", Put{Key: []byte("a"), Lease: 7, IgnoreLease: true}, ErrLeaseProvided},
		{"unknown lease", Put{Key: []byte("a"), Lease: 7}, ErrLeaseNotFound},
		{"unknown lease before missing key", Put{Key: []byte("b"), Lease: 7, IgnoreValue: true}, ErrLeaseNotFound},
		{"ignore_value without key", Put{Key: []byte("b"), IgnoreValue: true}, ErrKeyNotFound},
		{"ignore_lease without key", Put{Key: []byte("b"), Value: []byte("y"), IgnoreLease: true}, ErrKeyNotFound},
	} {
		t.Run(c.name, func(t *testing.T) {
			expectErr(t, s.Apply(EncodePut(nil, &c.put)).Err, c.want)
			if s.Hash() != before || s.Revision() != 2 {
				t.Error("the store has changed")
			}
		})
	}
}

// Goal: a version keeps a command in memory only if most of that is its value. Method: whether
// it has changed once the bytes of the command are overwritten.
func TestApply_KeepsTheCommandForALargeValue(t *testing.T) {
	large := bytes.Repeat([]byte("v"), 100)
	for _, c := range []struct {
		name    string
		command []byte
		kept    bool
	}{
		{"a large value", EncodePut(nil, &Put{Key: []byte("key"), Value: large}), true},
		{"a small value", EncodePut(nil, &Put{Key: []byte("key"), Value: []byte("v")}), false},
		{"one of three", EncodeTxn(nil, &Txn{Then: []Op{{Put: &Put{Key: []byte("key"), Value: large}},
			{Put: &Put{Key: []byte("b"), Value: large}}, {Put: &Put{Key: []byte("c"), Value: large}}}}), false},
	} {
		s := New()
		s.Apply(c.command)
		clear(c.command)
		res, err := s.Range(&Range{Key: []byte("key")})
		if err != nil || len(res.KVs) != 1 || string(res.KVs[0].Key) != "key" {
			t.Fatalf("%s: %v, %v", c.name, res, err)
		}
		if kept := res.KVs[0].value[0] != 'v'; kept != c.kept {
			t.Errorf("%s: the command is kept: %v", c.name, kept)
		}
	}
}

// Goal: malformed commands change nothing. Method: a table.
func TestApply_MalformedCommandChangesNothing(t *testing.T) {
	s := New()
	put(t, s, "a", "x")
	before := s.Hash()
	good := EncodePut(nil, &Put{Key: []byte("a"), Value: []byte("y")})
	for _, c := range []struct {
		name    string
		command []byte
	}{
		{"empty", nil},
		{"unknown version", append([]byte{99}, good[1:]...)},
		{"unknown kind", []byte{commandVersion, 99}},
		{"a read is no command", []byte{commandVersion, byte(KindRange)}},
		{"cut off", good[:len(good)-1]},
		{"trailing byte", append(bytes.Clone(good), 0)},
		{"unknown flag", []byte{commandVersion, byte(KindPut), 8, 1, 'a', 0, 0}},
		{"length beyond the end", []byte{commandVersion, byte(KindPut), 0, 200, 1, 'a', 0, 0}},
		{"a longer form of a varint", []byte{commandVersion, byte(KindCompact), 0x82, 0}},
		{"more operations than allowed", []byte{commandVersion, byte(KindTxn), 0, 0xff, 0x7f, 0}},
	} {
		t.Run(c.name, func(t *testing.T) {
			expectErr(t, s.Apply(c.command).Err, ErrMalformed)
			if s.Hash() != before {
				t.Error("the store has changed")
			}
		})
	}
}

// Goal: only a change creates a revision. Method: deletes with and without a match.
func TestDelete_WithoutMatchDoesNotAdvanceTheRevision(t *testing.T) {
	s := New()
	put(t, s, "a", "x")
	put(t, s, "b", "y")
	expect(t, show(Result{Kind: KindDeleteRange, Delete: del(t, s, "c", "")}), `delete@3 deleted 0:`)
	expect(t, show(Result{Kind: KindDeleteRange, Delete: del(t, s, "b", "a")}), `delete@3 deleted 0:`)
	expect(t, show(Result{Kind: KindDeleteRange, Delete: del(t, s, "a", "\x00")}),
		`delete@4 deleted 2: "a"="x"(create 2 mod 2 version 1 lease 0) "b"="y"(create 3 mod 3 version 1 lease 0)`)
	expectErr(t, s.Apply(EncodeDeleteRange(nil, &DeleteRange{})).Err, ErrKeyEmpty)
}

// Goal: each revision since the last compaction can be read. Method: the history in the
// package comment, read at each revision.
func TestRange_ReadsEveryRevision(t *testing.T) {
	s := New()
	put(t, s, "a", "x")
	do(t, s, Command{Txn: &Txn{Then: []Op{
		{Put: &Put{Key: []byte("a"), Value: []byte("y")}},
		{Put: &Put{Key: []byte("b"), Value: []byte("z")}},
	}}})
	del(t, s, "a", "")
	put(t, s, "a", "w")
	for at, want := range map[Revision]string{
		1: `range@5 count 0 more false:`,
		2: `range@5 count 1 more false: "a"="x"(create 2 mod 2 version 1 lease 0)`,
		3: `range@5 count 2 more false: "a"="y"(create 2 mod 3 version 2 lease 0) "b"="z"(create 3 mod 3 version 1 lease 0)`,
		4: `range@5 count 1 more false: "b"="z"(create 3 mod 3 version 1 lease 0)`,
		5: `range@5 count 2 more false: "a"="w"(create 5 mod 5 version 1 lease 0) "b"="z"(create 3 mod 3 version 1 lease 0)`,
	} {
		expect(t, read(t, s, all(Range{Revision: at})), want)
	}
}

// Goal: compaction affects only the revisions before it. Method: reads around it.
func TestCompact_ReadAtTheCompactRevisionWorks(t *testing.T) {
	s := New()
	for _, v := range []string{"u", "v", "w", "x"} {
		put(t, s, "a", v) // revisions 2 to 5
	}
	size := s.Size()
	compact(t, s, 3)
	if s.CompactRevision() != 3 || s.Revision() != 5 {
		t.Errorf("compact revision %d, revision %d", s.CompactRevision(), s.Revision())
	}
	if s.Size() >= size {
		t.Error("compaction has freed nothing")
	}
	_, err := s.Range(&Range{Key: []byte("a"), Revision: 2})
	expectErr(t, err, ErrCompacted)
	expect(t, read(t, s, Range{Key: []byte("a"), Revision: 3}), `range@5 count 1 more false: "a"="v"(create 2 mod 3 version 2 lease 0)`)
	expect(t, read(t, s, Range{Key: []byte("a"), Revision: 4}), `range@5 count 1 more false: "a"="w"(create 2 mod 4 version 3 lease 0)`)
}

// Goal: compaction keeps a key's create revision and version. Method: compact, then
// put.
func TestCompact_KeepsVersionAndCreateRevision(t *testing.T) {
	s := New()
	put(t, s, "a", "x")
	put(t, s, "a", "y")
	compact(t, s, 3)
	put(t, s, "a", "z")
	expect(t, read(t, s, Range{Key: []byte("a")}), `range@4 count 1 more false: "a"="z"(create 2 mod 4 version 3 lease 0)`)
}

// Goal: Compact has etcd's errors, also at zero. Method: a sequence on one store.
func TestCompact_RefusesThePastAndTheFuture(t *testing.T) {
	s := New()
	put(t, s, "a", "x")
	for _, c := range []struct {
		at   Revision
		want error
	}{{-1, ErrCompacted}, {0, nil}, {0, ErrCompacted}, {3, ErrFutureRevision}, {2, nil}, {2, ErrCompacted}, {1, ErrCompacted}} {
		expectErr(t, s.Apply(EncodeCompact(nil, &Compact{Revision: c.at})).Err, c.want)
	}
	if s.Revision() != 2 {
		t.Errorf("revision %d, want 2: compaction is no change of keys", s.Revision())
	}
}

// Goal: revisions before a Raise are neither used again nor readable, and there is room
// for thousands of them. Method: raise between two puts, then as often as possible.
func TestRaise_LeavesTheOldRevisionsBehind(t *testing.T) {
	s := New()
	put(t, s, "a", "x")
	put(t, s, "a", "y")
	do(t, s, Command{Raise: &Raise{By: 1000}})
	if s.Revision() != 1003 || s.CompactRevision() != 1003 {
		t.Errorf("revision %d, compacted at %d", s.Revision(), s.CompactRevision())
	}
	_, err := s.Range(&Range{Key: []byte("a"), Revision: 1002})
	expectErr(t, err, ErrCompacted)
	put(t, s, "a", "z")
	expect(t, read(t, s, Range{Key: []byte("a")}), `range@1004 count 1 more false: "a"="z"(create 2 mod 1004 version 3 lease 0)`)
	for _, by := range []int64{-1, 0, RaiseMax + 1} {
		expectErr(t, s.Apply(EncodeRaise(nil, &Raise{By: by})).Err, ErrRaise)
	}
	raises := 0
	for s.Apply(EncodeRaise(nil, &Raise{By: RaiseMax})).Err == nil {
		raises++
	}
	if put(t, s, "a", "still"); raises < 1000 || s.Revision() < 1<<62 {
		t.Errorf("revision %d after %d raises", s.Revision(), raises)
	}
}

// Goal: deleting and compacting everything brings the size back to zero. Method: delete
// and compact.
func TestStore_SizeReturnsToZero(t *testing.T) {
	s := New()
	put(t, s, "a", "x")
	put(t, s, "a", "yy")
	put(t, s, "b", "z")
	del(t, s, "a", "\x00")
	if s.Size() == 0 {
		t.Error("history takes no memory")
	}
	compact(t, s, s.Revision())
	if s.Size() != 0 || s.Keys() != 0 {
		t.Errorf("size %d keys %d, want none", s.Size(), s.Keys())
	}
}

// Goal: a clone and its original do not see each other's writes. Method: write to both.
func TestClone_IsIndependent(t *testing.T) {
	s := New()
	put(t, s, "a", "x")
	c := s.Clone()
	put(t, s, "a", "original")
	put(t, c, "b", "clone")
	expect(t, read(t, s, all(Range{})), `range@3 count 1 more false: "a"="original"(create 2 mod 3 version 2 lease 0)`)
	expect(t, read(t, c, all(Range{})), `range@3 count 2 more false: "a"="x"(create 2 mod 2 version 1 lease 0) "b"="clone"(create 3 mod 3 version 1 lease 0)`)
}

// Goal: all reads may run in parallel, as the package comment promises. Method: several
// readers under the race detector.
func TestStore_ReadsMayRunInParallel(t *testing.T) {
	s := history(t)
	want := s.Hash()
	var readers sync.WaitGroup
	readers.Go(func() { put(t, s.Clone(), "a", "only in the clone") })
	for range 4 {
		readers.Go(func() {
			everything(s.Range, s.Revision())
			if _, err := s.ReadTxn(&Txn{Compares: []Compare{exists("a")}, Then: []Op{opGet("a", "\x00")}}); err != nil {
				t.Error(err)
			}
			if _, err := restore(s.Snapshot()); err != nil || s.Hash() != want || s.Size() == 0 || s.Keys() != 2 {
				t.Error("a reader saw another store", err)
			}
		})
	}
	readers.Wait()
}
