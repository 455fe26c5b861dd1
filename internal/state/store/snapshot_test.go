package store

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"io"
	"math"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/iotest"
)

func restore(b []byte) (*Store, error) { return Restore(bytes.NewReader(b)) }

// history returns a store with a present and a past, compacted once.
func history(t testing.TB) *Store {
	s := New()
	for _, kv := range []string{"a0", "b2", "c0", "a3", "c1", "c4"} {
		s.Apply(EncodePut(nil, &Put{Key: []byte(kv[:1]), Value: []byte(kv[1:])}))
	}
	s.Apply(EncodeDeleteRange(nil, &DeleteRange{Key: []byte("b")}))
	s.Apply(EncodeLeaseGrant(nil, &LeaseGrant{ID: 8, TTL: 5}))
	s.Apply(EncodeTick(nil, &Tick{At: 500, Renewals: 1}))
	s.Apply(EncodeLeaseGrant(nil, &LeaseGrant{ID: 9, TTL: 5}))
	s.Apply(EncodeCompact(nil, &Compact{Revision: 4}))
	if s.Revision() != 8 || s.CompactRevision() != 4 {
		t.Fatal("the store of the test is not what it should be")
	}
	return s
}

// sealed returns a snapshot with its checksum corrected.
func sealed(b []byte) []byte {
	body := b[:len(b)-4]
	return binary.LittleEndian.AppendUint32(bytes.Clone(body), crc32.Checksum(body, castagnoli))
}

// Goal: a restored store behaves like the original. Method: the same commands on both.
func TestRestore_GoesOnAsTheOriginal(t *testing.T) {
	s := history(t)
	r, err := restore(s.Snapshot())
	if err != nil {
		t.Fatal(err)
	}
	for _, x := range []*Store{s, r} {
		put(t, x, "c", "after")
		put(t, x, "b", "again")
		compact(t, x, 7)
	}
	if s.Hash() != r.Hash() || s.Size() != r.Size() || !bytes.Equal(s.Snapshot(), r.Snapshot()) {
		t.Error("original and restored store have parted")
	}
	expect(t, strings.Join(everything(r.Range, 10), "\n"), strings.Join(everything(s.Range, 10), "\n"))
}

// Goal: a snapshot with leases of any id can be restored. Method: the smallest and the
// largest id, and their neighbours.
func TestRestore_AcceptsEveryLease(t *testing.T) {
	s := New()
	for _, id := range []Lease{math.MinInt64, math.MinInt64 + 1, -1, 1, math.MaxInt64} {
		if res := s.Apply(EncodeLeaseGrant(nil, &LeaseGrant{ID: id, TTL: 5})); res.Err != nil {
			t.Fatal(res.Err)
		}
	}
	if r, err := restore(s.Snapshot()); err != nil || r.Hash() != s.Hash() {
		t.Errorf("%v, or another state", err)
	}
}

// Goal: a snapshot is written and read as a stream. Method: values of sizes around
// snapshotPiece; no Write may be much larger than a piece or a value, and readers
// return portions of all sizes.
func TestSnapshot_StreamsInPieces(t *testing.T) {
	s := history(t)
	for k := range 300 {
		put(t, s, strings.Repeat("k", k%40+1), strings.Repeat("v", k*40))
	}
	put(t, s, "large", strings.Repeat("w", 5*snapshotPiece+1))
	var all bytes.Buffer
	largest := 0
	if err := s.WriteSnapshot(writerFunc(func(b []byte) (int, error) {
		largest = max(largest, len(b))
		return all.Write(b)
	})); err != nil || largest > 7*snapshotPiece {
		t.Fatalf("%v; the largest piece has %d bytes", err, largest)
	}
	for name, r := range map[string]io.Reader{
		"at once":        bytes.NewReader(all.Bytes()),
		"byte by byte":   iotest.OneByteReader(bytes.NewReader(all.Bytes())),
		"half":           iotest.HalfReader(bytes.NewReader(all.Bytes())),
		"end with bytes": iotest.DataErrReader(bytes.NewReader(all.Bytes())),
	} {
		back, err := Restore(r)
		if err != nil || back.Hash() != s.Hash() || !bytes.Equal(back.Snapshot(), all.Bytes()) {
			t.Errorf("%s: %v, or another store came back", name, err)
		}
	}
}

// Goal: errors of writer and reader are returned unchanged, and a failed writer is not
// called again. Method: fail after each of many lengths.
func TestSnapshot_PassesErrorsOn(t *testing.T) {
	s := history(t)
	put(t, s, "large", strings.Repeat("w", 2*snapshotPiece))
	put(t, s, "larger", strings.Repeat("x", 2*snapshotPiece))
	b := s.Snapshot()
	for n := 0; n < len(b); n += 1 + n/9 {
		failed := 0
		room := n
		err := s.WriteSnapshot(writerFunc(func(p []byte) (int, error) {
			if room -= len(p); room < 0 {
				failed++
				return 0, io.ErrClosedPipe
			}
			return len(p), nil
		}))
		if err != io.ErrClosedPipe || failed != 1 {
			t.Fatalf("room for %d bytes: %v, failed %d times", n, err, failed)
		}
		r := io.MultiReader(bytes.NewReader(b[:n]), iotest.ErrReader(io.ErrClosedPipe))
		if _, err := Restore(r); err != io.ErrClosedPipe {
			t.Fatalf("an error after %d bytes: %v", n, err)
		}
	}
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(b []byte) (int, error) { return f(b) }

// Goal: writing and reading a snapshot takes little memory beside the store. Method:
// measure allocations.
func TestSnapshot_TakesBoundedMemory(t *testing.T) {
	s := New()
	value := strings.Repeat("v", 10_000)
	for k := range 1000 {
		put(t, s, strconv.Itoa(k), value)
	}
	if n := allocated(func() { _ = s.WriteSnapshot(io.Discard) }); n > 8*snapshotPiece {
		t.Errorf("to write 10 MB took %d bytes", n)
	}
	b := s.Snapshot()
	if n := allocated(func() { _, _ = Restore(bytes.NewReader(b)) }); n > uint64(len(b))+uint64(len(b))/8 {
		t.Errorf("to restore %d bytes took %d", len(b), n)
	}
}

// Goal: Restore does not keep its input. Method: overwrite the bytes afterwards.
func TestRestore_DoesNotKeepTheSnapshot(t *testing.T) {
	s := history(t)
	b := s.Snapshot()
	r, err := restore(b)
	clear(b)
	if err != nil || r.Hash() != s.Hash() {
		t.Error("the restored store has changed with the bytes", err)
	}
}

// Goal: a damaged snapshot is refused. Method: change every single byte, cut at every
// length.
func TestRestore_RefusesEveryDamage(t *testing.T) {
	good := history(t).Snapshot()
	for i := range good {
		bad := bytes.Clone(good)
		bad[i] ^= 0x10
		if _, err := restore(bad); err == nil {
			t.Errorf("byte %d of %d may be changed", i, len(good))
		}
		if _, err := restore(good[:i]); err == nil {
			t.Errorf("the first %d bytes of %d are enough", i, len(good))
		}
	}
	bad := bytes.Clone(good)
	bad[len(bad)/2] ^= 1
	_, err := restore(bad)
	expectErr(t, err, ErrSnapshotCorrupt)
}

// Goal: an invalid state is refused even if the checksum is right. Method: snapshots of
// impossible states, written by hand.
func TestRestore_RefusesImpossibleStates(t *testing.T) {
	version := func(key string, create, mod Revision, version int64) *KeyValue {
		return &KeyValue{Key: []byte(key), CreateRevision: create, ModRevision: mod, Version: version}
	}
	for _, c := range []struct {
		name                string
		revision, compacted Revision
		present             []*KeyValue
		past                []record
		want                error
	}{
		{"possible", 9, 3, []*KeyValue{version("a", 2, 8, 2)}, []record{{until: 8, kv: version("a", 2, 4, 1)}}, nil},
		{"revision zero", 0, -1, nil, nil, ErrSnapshotMalformed},
		{"compacted in the future", 9, 10, nil, nil, ErrSnapshotMalformed},
		{"compacted before the beginning", 9, -2, nil, nil, ErrSnapshotMalformed},
		{"keys out of order", 9, 3, []*KeyValue{version("b", 2, 2, 1), version("a", 3, 3, 1)}, nil, ErrSnapshotMalformed},
		{"a key twice", 9, 3, []*KeyValue{version("a", 2, 2, 1), version("a", 3, 3, 1)}, nil, ErrSnapshotMalformed},
		{"no key", 9, 3, []*KeyValue{version("", 2, 2, 1)}, nil, ErrSnapshotMalformed},
		{"changed before it was made", 9, 3, []*KeyValue{version("a", 3, 2, 1)}, nil, ErrSnapshotMalformed},
		{"changed in the future", 9, 3, []*KeyValue{version("a", 3, 10, 1)}, nil, ErrSnapshotMalformed},
		{"never put", 9, 3, []*KeyValue{version("a", 3, 3, 0)}, nil, ErrSnapshotMalformed},
		{"past beyond the present", 9, 3, []*KeyValue{version("a", 2, 5, 2)}, []record{{until: 6, kv: version("a", 2, 4, 1)}}, ErrSnapshotMalformed},
		{"past versions overlap", 9, 3, nil, []record{{until: 6, kv: version("a", 2, 4, 1)}, {until: 7, kv: version("a", 2, 5, 1)}}, ErrSnapshotMalformed},
		{"past ends before it begins", 9, 3, nil, []record{{until: 4, kv: version("a", 2, 4, 1)}}, ErrSnapshotMalformed},
		{"past ends in the future", 9, 3, nil, []record{{until: 10, kv: version("a", 2, 4, 1)}}, ErrSnapshotMalformed},
		{"past that compaction forgets", 9, 5, nil, []record{{until: 5, kv: version("a", 2, 4, 1)}}, ErrSnapshotMalformed},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := appendInt(appendInt([]byte(snapshotMagic), c.revision), c.compacted+1)
			b = append(b, 0, 0, 0, 0) // no quota, no leases
			b = binary.AppendUvarint(b, uint64(len(c.present)))
			for _, kv := range c.present {
				b = appendVersion(b, kv)
			}
			b = binary.AppendUvarint(b, uint64(len(c.past)))
			for _, p := range c.past {
				b = appendInt(appendVersion(b, p.kv), p.until)
			}
			b = append(b, 0, 0) // no deletes at the compacted revision, no orders
			_, err := restore(sealed(append(b, 0, 0, 0, 0)))
			expectErr(t, err, c.want)
		})
	}
}

// Goal: invalid leases are refused even if the checksum is right. Method: snapshots
// written by hand, with the clock at 5000 and the last renewal 9.
func TestRestore_RefusesImpossibleLeases(t *testing.T) {
	type stored struct{ id, ttl, renewal, deadline Time }
	for _, c := range []struct {
		name   string
		leases []stored
		want   error
	}{
		{"possible", []stored{{-1, 2, 0, 1}, {1, 2, 0, 6000}, {2, 3, 9, never}}, nil},
		{"no id", []stored{{0, 2, 0, 6000}}, ErrSnapshotMalformed},
		{"out of order", []stored{{2, 2, 0, 6000}, {1, 2, 0, 6000}}, ErrSnapshotMalformed},
		{"twice", []stored{{1, 2, 0, 6000}, {1, 2, 0, 6000}}, ErrSnapshotMalformed},
		{"too short", []stored{{1, 1, 0, 6000}}, ErrSnapshotMalformed},
		{"too long", []stored{{1, LeaseTTLMax + 1, 0, 6000}}, ErrSnapshotMalformed},
		{"renewed in the future", []stored{{1, 2, 10, never}}, ErrSnapshotMalformed},
		{"renewed, and with a deadline", []stored{{1, 2, 9, 6000}}, ErrSnapshotMalformed},
		{"neither", []stored{{1, 2, 0, never}}, ErrSnapshotMalformed},
		{"a deadline before the beginning", []stored{{1, 2, 0, -1}}, ErrSnapshotMalformed},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := append([]byte(snapshotMagic), 9, 0, 0)
			b = appendInt(appendInt(b, Time(5000)), int64(9))
			b = append(b, byte(len(c.leases)))
			for _, e := range c.leases {
				b = appendInt(appendInt(appendInt(appendInt(b, e.id), e.ttl), e.renewal), e.deadline)
			}
			_, err := restore(sealed(append(b, 0, 0, 0, 0, 0, 0, 0, 0)))
			expectErr(t, err, c.want)
		})
	}
	s := New()
	s.present.set(record{until: forever, kv: &KeyValue{Key: []byte("a"), CreateRevision: 1, ModRevision: 1, Version: 1, Lease: 5}})
	_, err := restore(s.Snapshot())
	expectErr(t, err, ErrSnapshotMalformed) // a key of a lease that does not exist
}

// Goal: only changes that a store can have made are restored. Method: the end of the
// snapshot of a store with two keys put at revision 2, one deleted at the compacted
// revision 3, and two at 4.
func TestRestore_RefusesImpossibleChanges(t *testing.T) {
	s := New()
	for _, ops := range [][]Op{{opPut("b", ""), opPut("a", "")}, {opDel("b", "")}, {opPut("d", ""), opPut("c", "")}} {
		if res := s.Execute(&Command{Txn: &Txn{Then: ops}}); res.Err != nil {
			t.Fatal(res.Err)
		}
	}
	compact(t, s, 3)
	whole := s.Snapshot()
	end := []byte{1, 1, 'b', 4, 1, 0, 0}
	body, ok := bytes.CutSuffix(whole[:len(whole)-4], end)
	if !ok {
		t.Fatalf("the snapshot ends with %v", whole[len(whole)-12:])
	}
	for name, c := range map[string]struct {
		end  []byte
		want error
	}{
		"possible":                 {end, nil},
		"none deleted, key order":  {[]byte{0, 0}, nil},
		"a key that exists":        {[]byte{1, 1, 'a', 0}, ErrSnapshotMalformed},
		"a deleted key twice":      {[]byte{2, 1, 'b', 1, 'b', 0}, ErrSnapshotMalformed},
		"no key":                   {[]byte{1, 0, 0}, ErrSnapshotMalformed},
		"the order of keys":        {[]byte{0, 4, 0, 1, 0}, ErrSnapshotMalformed},
		"a place twice":            {[]byte{0, 4, 1, 1, 0}, ErrSnapshotMalformed},
		"a place that is not":      {[]byte{0, 4, 2, 0, 0}, ErrSnapshotMalformed},
		"an order without changes": {[]byte{0, 5, 0}, ErrSnapshotMalformed},
		"an order twice":           {[]byte{0, 4, 1, 0, 4, 1, 0, 0}, ErrSnapshotMalformed},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := restore(sealed(append(slices.Concat(body, c.end), 0, 0, 0, 0)))
			expectErr(t, err, c.want)
		})
	}
}

// Goal: equal states have equal hashes, and different ones differ. Method: reach the
// same history directly, by restoring, and on a clone.
func TestHash_DependsOnTheStateAlone(t *testing.T) {
	a, b := history(t), history(t)
	restored, _ := restore(a.Snapshot())
	if a.Hash() != b.Hash() || a.Hash() != restored.Hash() || a.Hash() != a.Clone().Hash() {
		t.Error("the same state has different hashes")
	}
	compact(t, b, 5)
	if a.Hash() == b.Hash() {
		t.Error("compaction is not in the hash")
	}
}

// allocated calls f and returns the number of bytes that it allocated.
func allocated(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// Goal: no input makes Restore panic or allocate out of proportion, and what it accepts
// is canonical. Method: fuzzing with corrected checksums.
func FuzzRestore(f *testing.F) {
	f.Add(history(f).Snapshot())
	f.Add(New().Snapshot())
	f.Fuzz(func(t *testing.T, b []byte) {
		if len(b) < 4 {
			return
		}
		b = sealed(b)
		var s *Store
		if n := allocated(func() { s, _ = restore(b) }); n > 256*uint64(len(b))+1<<17 {
			t.Fatalf("%d bytes took %d bytes of memory", len(b), n)
		}
		if s != nil && bytes.HasPrefix(b, []byte(firstSnapshotMagic)) { // it is converted, and the result must open
			var err error
			b = s.Snapshot()
			if s, err = restore(b); err != nil {
				t.Fatal(err)
			}
		}
		if s != nil && !bytes.Equal(s.Snapshot(), b) {
			t.Fatal("the restored store has another snapshot")
		}
	})
}

// Goal: no input makes Decode panic or allocate out of proportion, what it accepts is
// canonical, and applying it does not panic. Method: fuzzing.
func FuzzDecode(f *testing.F) {
	f.Add(EncodePut(nil, &Put{Key: []byte("a"), Value: []byte("x"), PrevKV: true}))
	f.Add(EncodeDeleteRange(nil, &DeleteRange{Key: []byte("a"), End: []byte{0}}))
	f.Add(EncodeCompact(nil, &Compact{Revision: 5}))
	f.Add(EncodeLeaseGrant(nil, &LeaseGrant{ID: 7, TTL: 5}))
	f.Add(EncodeLeaseRevoke(nil, &LeaseRevoke{ID: 7}))
	f.Add(EncodeLeaseRenew(nil, &LeaseRenew{IDs: []Lease{-1, 7}}))
	f.Add(EncodeTick(nil, &Tick{At: 500, Renewals: 1}))
	f.Add(EncodeTxn(nil, &Txn{
		Compares: []Compare{exists("a")},
		Then:     []Op{opGet("a", "b"), opTxn(Txn{Then: []Op{opPut("b", "y")}})},
		Else:     []Op{opDel("c", ""), {}},
	}))
	f.Fuzz(func(t *testing.T, b []byte) {
		var c Command
		var err error
		if n := allocated(func() { c, err = Decode(b) }); n > 256*uint64(len(b))+1<<16 {
			t.Fatalf("%d bytes took %d bytes of memory", len(b), n)
		}
		if err == nil && !bytes.Equal(encode(&c), b) {
			t.Fatalf("%x is not the encoding of what it means", b)
		}
		s := history(t)
		before := s.Hash()
		if res := s.Apply(b); (err != nil || res.Err != nil) && s.Hash() != before {
			t.Fatal("a refused command has changed the store")
		}
	})
}
