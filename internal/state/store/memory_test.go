package store

import (
	"bytes"
	"fmt"
	"runtime"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"veche/internal/dev/testenv"
)

// heap returns the memory in use, without garbage.
func heap() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// zeroValues has values that consist of zeros. It notes the most memory in use at some of its calls.
type zeroValues struct {
	ids   map[string]bool
	calls int
	peak  int64
}

func (z *zeroValues) note() {
	if z.calls++; z.calls%16 == 0 {
		z.peak = max(z.peak, heap())
	}
}

func (z *zeroValues) Put(id ValueID, value []byte) error {
	z.note()
	z.ids[string(id)] = id.Matches(value)
	return nil
}

func (z *zeroValues) Get(id ValueID) ([]byte, error) {
	if z.note(); !z.ids[string(id)] {
		return nil, errValues
	}
	return make([]byte, id.Size()), nil
}

func (z *zeroValues) Flush() error { return nil }

// Goal: a small command holds few values, however many it keeps, compares, sorts or deletes. Method: a
// store with 64 MiB on disk, beside a twin in memory; the heap is measured when values are read or written.
func TestApply_HoldsFewValues(t *testing.T) {
	testenv.Long(t)
	const keys, size = 128, 512 << 10
	values := &zeroValues{ids: map[string]bool{}}
	s, twin, value := NewOnDisk(values, 0), New(), make([]byte, size)
	var keep []Op
	for k := range keys {
		for _, x := range []*Store{s, twin} {
			do(t, x, Command{Put: &Put{Key: numbered(k), Value: value}})
		}
		keep = append(keep, Op{Put: &Put{Key: numbered(k), IgnoreValue: true, PrevKV: true}})
	}
	from := []byte{0}
	every, sorted := Op{Range: new(all(Range{}))}, Op{Range: new(all(Range{SortTarget: SortByValue, SortOrder: SortAscend, Limit: 1}))}
	for name, txn := range map[string]Txn{
		"kept":             {Then: keep},
		"kept and read":    {Then: append(slices.Clip(keep), every)},
		"kept and sorted":  {Then: append(slices.Clip(keep), sorted)},
		"kept and deleted": {Then: append(slices.Clip(keep), Op{DeleteRange: &DeleteRange{Key: from, End: from, PrevKV: true}})},
		"compared":         {Compares: []Compare{{Key: from, End: from, Target: CompareValue, Result: CompareGreater}}, Then: keep[:1]},
	} {
		txn.Large = true
		got, want := s.Clone(), twin.Clone()
		before := heap()
		values.peak = 0
		res, wanted := got.Apply(EncodeTxn(nil, &txn)), want.Apply(EncodeTxn(nil, &txn))
		if grown := max(values.peak, heap()) - before; grown > sortBytes+4*size {
			t.Errorf("%s: it took %d MiB", name, grown>>20)
		}
		if res.Err != nil || got.Digest() != want.Digest() || got.Size() != want.Size() {
			t.Fatalf("%s: %v, or the state differs", name, res.Err)
		}
		versions := slices.Collect(wanted.Versions)
		for i, kv := range slices.Collect(res.Versions) {
			if kv, err := got.Loaded(kv); err != nil || kv.ModRevision != versions[i].ModRevision ||
				!bytes.Equal(kv.value, value) {
				t.Fatalf("%s: version %d of the result is wrong: %v", name, i, err)
			}
		}
	}
}

// Goal: a command allocates nothing for versions that its result has no room for. Method: a transaction
// that reads 5,000 keys 40 times, before or after it writes, and a delete that returns them.
func TestApplyWithin_AllocatesForItsRoomOnly(t *testing.T) {
	const keys = 5000
	s := New()
	for k := range keys {
		put(t, s, string(numbered(k)), "")
	}
	reads := slices.Repeat([]Op{{Range: new(all(Range{MinMod: 1}))}}, 40)
	for _, ops := range [][]Op{append(slices.Clip(reads), opPut("x", "")), append([]Op{opPut("x", "")}, reads...)} {
		command := EncodeTxn(nil, &Txn{Large: true, Then: ops})
		whole, within, replayed := s.Clone(), s.Clone(), s.Clone()
		if res := whole.Apply(command); res.Err != nil || res.Omitted {
			t.Fatal(res.Err, res.Omitted)
		}
		var res Result
		if n := allocated(func() { res = within.ApplyWithin(command, 2*keys); replayed.Replay(command) }); n > 6<<20 || !res.Omitted {
			t.Errorf("it allocated %d bytes; omitted: %v", n, res.Omitted)
		}
		if within.Digest() != whole.Digest() || replayed.Digest() != whole.Digest() {
			t.Error("the state differs")
		}
	}
	remove := EncodeDeleteRange(nil, &DeleteRange{Key: []byte{0}, End: []byte{0}, PrevKV: true})
	if res := s.ApplyWithin(remove, keys-1); !res.Omitted || res.Delete.Prevs != nil || res.Delete.Deleted != keys || s.Keys() != 0 {
		t.Errorf("omitted: %v, with %d versions; %d keys are left", res.Omitted, len(res.Delete.Prevs), s.Keys())
	}
}

// Goal: the room for a result decides neither the state nor the cost, and a result that fits is whole.
// Method: random commands with a random room beside Apply, and the cost of random ranges without room.
func TestApplyWithin_AgreesWithApply(t *testing.T) {
	omitted := 0
	NewValues(func(*rapid.T) Values { return newMapValues() }).check(t, func(t *rapid.T, s *Store) {
		twin := New()
		for range 40 {
			c, room := drawCommand(t, s), rapid.Int64Range(0, 3).Draw(t, "room")
			got, want := s.ApplyWithin(encode(&c), room), twin.Apply(encode(&c))
			same(t, "error", got.Err, want.Err)
			if sameState(t, s, twin); got.Omitted {
				omitted++
				same(t, "the result needs more room", int64(len(slices.Collect(want.Versions))) > room, true)
			} else {
				same(t, "result", showLoaded(s, got), show(want))
			}
			if r := drawRange(t, s.Revision()); r.Check() == nil && s.checkRange(r) == nil {
				with, without := twin.newTxnCost(&Txn{Large: true}, anyResult), s.newTxnCost(&Txn{Large: true}, noResult)
				with.addTouched(twin, r)
				without.addTouched(s, r)
				same(t, fmt.Sprintf("cost of %+v", r), without.left, with.left)
			}
		}
	})
	if omitted == 0 {
		t.Error("no result was omitted")
	}
}

// A measuredWriter notes the most memory in use at some of its writes.
type measuredWriter struct{ zeroValues }

func (w *measuredWriter) Write(p []byte) (int, error) {
	w.note()
	return len(p), nil
}

// Goal: the deletes of the compacted revision keep a common prefix once, and stay the same. Method: long
// keys of which some share nothing, before and after the sweep and a restore.
func TestCompact_KeepsLittleOfDeletedKeys(t *testing.T) {
	const keys, length = 2000, 2000
	before, s := heap(), New()
	key := func(k int) []byte { return fmt.Appendf(nil, "%04d%0*d", k/100, length, k) }
	for k := range keys {
		put(t, s, string(key(k)), "")
	}
	do(t, s, Command{Txn: &Txn{Then: []Op{opDel("0", "1"), opPut("z", "")}}})
	compact(t, s, s.Revision())
	hash := s.Hash()
	for s.Sweep(1000) {
	}
	if kept := heap() - before; kept > keys*length/4 {
		t.Errorf("%d bytes are kept", kept)
	}
	var writer measuredWriter
	if err := s.WriteSnapshot(&writer); err != nil || writer.peak-before > keys*length/4 {
		t.Errorf("a snapshot takes %d bytes: %v", writer.peak-before, err)
	}
	restored, err := restore(s.Snapshot())
	expectErr(t, err, nil)
	for _, s := range []*Store{s, restored} {
		next := 150
		expectErr(t, s.ChangesIn(key(next), key(450), s.Revision(), func(c Change) bool {
			next++
			return c.Deleted() && bytes.Equal(c.KV.Key, key(next-1))
		}), nil)
		if next != 450 || s.Hash() != hash {
			t.Errorf("the deletes end at key %d, or the state differs", next)
		}
	}
}
