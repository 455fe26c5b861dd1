package store

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// NewValues returns empty Values for one run of a property. If it is nil, the store has none.
type NewValues func(*rapid.T) Values

// check checks a property of empty stores with random budgets.
func (v NewValues) check(t *testing.T, property func(*rapid.T, *Store)) {
	spilled := 0
	rapid.Check(t, func(t *rapid.T) {
		if v == nil {
			property(t, New())
			return
		}
		property(t, NewOnDisk(countedPuts{v(t), &spilled}, drawBudget(t)))
	})
	if t.Logf("%d values went to disk", spilled); v != nil && spilled == 0 {
		t.Error("no store had values on disk")
	}
}

// countedPuts also sees the values of the clones and restored stores that a property continues with.
type countedPuts struct {
	Values
	n *int
}

func (c countedPuts) Put(id ValueID, value []byte) error {
	*c.n++
	return c.Values.Put(id, value)
}

func drawBudget(t *rapid.T) int64 {
	return rapid.SampledFrom([]int64{0, 0, 300, 1000}).Draw(t, "budget")
}

func loaded(s *Store, kv *KeyValue) *KeyValue {
	kv, err := s.Loaded(kv)
	if err != nil {
		panic(err)
	}
	return kv
}

// showLoaded is show for a result whose values may be on disk. It loads them as a server does.
func showLoaded(s *Store, r Result) string {
	for kv := range r.Versions {
		if err := kv.Load(s.spill); err != nil {
			return err.Error()
		}
	}
	return show(r)
}

func loadedRange(s *Store) func(*Range) (RangeResult, error) {
	return func(r *Range) (RangeResult, error) {
		res, err := s.Range(r)
		for i := range res.KVs {
			res.KVs[i] = *loaded(s, &res.KVs[i])
		}
		return res, err
	}
}

// sameState compares all that must not depend on where the values are.
func sameState(t *rapid.T, got, want *Store) {
	describe := func(s *Store) string {
		return fmt.Sprint("digest ", s.Digest(), ", size ", s.Size(), ", large ", s.LargeSize(), ", history ", s.HistorySize(), ", hash ", s.Hash())
	}
	same(t, "state", describe(got), describe(want))
}

// swapOnDisk restores a store with Values from its snapshot or checkpoint, with another budget.
func swapOnDisk(t *rapid.T, s, inMemory *Store) *Store {
	var file bytes.Buffer
	write, checkpoint := s.WriteSnapshot, rapid.Bool().Draw(t, "checkpoint")
	if checkpoint {
		write = s.Clone().WriteCheckpoint
	}
	same(t, "error of writing", write(&file), nil)
	head, scan, err := ScanSnapshot(bytes.NewReader(file.Bytes()))
	same(t, "head", fmt.Sprint(head, err), fmt.Sprint(SnapshotHead{checkpoint, s.Revision(), s.CompactRevision(), false}, nil))
	large := int64(0)
	same(t, "error of the scan", scan(func(id ValueID) { large += int64(id.Size()) }), nil)
	same(t, "size of the scanned values", large, s.LargeSize())
	restored, err := RestoreOnDisk(&file, s.spill.Values, drawBudget(t))
	same(t, "error of restoring", err, nil)
	sameState(t, restored, inMemory)
	same(t, "snapshot", bytes.Equal(restored.Snapshot(), inMemory.Snapshot()), true)
	return restored
}

var errValues = errors.New("the disk has failed")

// mapValues are Values whose calls are counted, and fail from one on.
type mapValues struct {
	all, durable map[string][]byte
	calls, puts  int
	failAt       int // 0 for never
}

func newMapValues() *mapValues { return &mapValues{all: map[string][]byte{}} }

func (m *mapValues) fails() bool { m.calls++; return m.failed() }

func (m *mapValues) failed() bool { return m.failAt > 0 && m.calls >= m.failAt }

func (m *mapValues) Put(id ValueID, value []byte) error {
	if m.fails() {
		return errValues
	}
	m.all[string(id)] = bytes.Clone(value)
	m.puts++
	return nil
}

func (m *mapValues) Get(id ValueID) ([]byte, error) {
	if value := m.all[string(id)]; !m.fails() && id.Matches(value) {
		return value, nil
	}
	return nil, errValues
}

func (m *mapValues) Flush() error {
	if m.fails() {
		return errValues
	}
	m.durable = maps.Clone(m.all)
	return nil
}

// Goal: whatever Values have failed for returns their error, and all else is right. Method: random
// commands, reads and snapshots beside a twin in memory, until a random call fails.
func TestValues_FailureIsNeverAWrongResult(t *testing.T) {
	failures := 0
	rapid.Check(t, func(t *rapid.T) {
		values := newMapValues()
		s, twin := NewOnDisk(values, 0), New()
		for _, key := range []string{"a", "b", "c"} {
			command := EncodePut(nil, &Put{Key: []byte(key), Value: []byte(longestSmall + key)})
			s.Apply(command)
			twin.Apply(command)
		}
		values.failAt = values.calls + rapid.IntRange(1, 20).Draw(t, "calls")
		for step := 0; step < 40 && !values.failed(); step++ {
			var err error
			switch rapid.IntRange(0, 9).Draw(t, "step") {
			case 9:
				err = s.WriteSnapshot(io.Discard)
			case 8:
				err = s.WriteCheckpoint(io.Discard)
			case 7:
				_, err = RestoreOnDisk(bytes.NewReader(twin.Snapshot()), values, 0)
			default:
				c := drawCommand(t, s)
				if rapid.Bool().Draw(t, "uses values") {
					c = drawUseOfValues(t)
				}
				got, want := s.Execute(&c), twin.Execute(&c)
				if got.Omitted && got.Err == nil { // the sort after a write has failed
					same(t, "digest", s.Digest(), twin.Digest())
					got.Err = errValues
				}
				if err = got.Err; !values.failed() {
					reader := &Store{spill: &spill{Values: &mapValues{all: values.all}}}
					same(t, "command", showLoaded(reader, got), show(want))
				}
			}
			same(t, "it is the error of the Values", err == errValues, values.failed())
		}
		if values.failed() {
			failures++
		}
	})
	if failures == 0 {
		t.Error("no call has failed")
	}
}

// drawUseOfValues draws a command that reads values to be executed.
func drawUseOfValues(t *rapid.T) Command {
	key, large := []byte(someKey.Draw(t, "key")), rapid.Bool().Draw(t, "large")
	sorted := Op{Range: &Range{Key: key, End: []byte{0}, SortTarget: SortByValue, SortOrder: SortDescend, Limit: 1}}
	is := Compare{Key: key, Target: CompareValue, Result: CompareResult(rapid.Int32Range(0, 3).Draw(t, "result")), Value: []byte(longestSmall + "a")}
	return rapid.SampledFrom([]Command{
		{Put: &Put{Key: key, IgnoreValue: true}},
		{Txn: &Txn{Large: large, Then: []Op{sorted}}},
		{Txn: &Txn{Large: large, Then: []Op{opPut("b", longestSmall+"b"), sorted}}},
		{Txn: &Txn{Large: large, Compares: []Compare{is}, Else: []Op{{Put: &Put{Key: []byte("none"), IgnoreValue: true}}}}},
		{Txn: &Txn{Large: large, Then: []Op{opTxn(Txn{Compares: []Compare{is}})}}},
	}).Draw(t, "use")
}

// Goal: values that exceed the memory for sorting are sorted right, also if only their ends differ.
// Method: compare with a twin in memory; more reads than values show that some were not held.
func TestRange_SortsMoreValuesThanItHolds(t *testing.T) {
	const keys, size = 24, 1 << 20
	values := newMapValues()
	s, twin := NewOnDisk(values, 0), New()
	for k := range keys {
		value := bytes.Repeat([]byte{byte(k % 3)}, size-k%2)
		value[size-2] = byte(k * 7 % 5)
		for _, x := range []*Store{s, twin} {
			do(t, x, Command{Put: &Put{Key: fmt.Append(nil, k), Value: value}})
		}
	}
	for _, r := range []Range{{SortOrder: SortAscend}, {SortOrder: SortDescend}, {SortOrder: SortDescend, Limit: 10}} {
		r.SortTarget, r.KeysOnly, values.calls = SortByValue, true, 0
		if expect(t, read(t, s, all(r)), read(t, twin, all(r))); values.calls <= keys {
			t.Errorf("%+v held all values: %d reads", r, values.calls)
		}
	}
}

// Goal: a checkpoint needs only durable values, writes each of them once, and is refused by stores that
// lack them. Method: a store with values in memory and on disk, and two checkpoints.
func TestCheckpoint_RefersToDurableValues(t *testing.T) {
	values := newMapValues()
	s := NewOnDisk(values, 1000)
	var file bytes.Buffer
	for round := range 2 {
		for k := range 5 {
			put(t, s, fmt.Sprint(k), fmt.Sprint(longestSmall, round, k))
		}
		file.Reset()
		expectErr(t, s.Clone().WriteCheckpoint(&file), nil)
	}
	if values.puts != 10 || strings.Contains(file.String(), longestSmall) {
		t.Errorf("%d puts for 10 values, and a checkpoint of %d bytes", values.puts, file.Len())
	}
	back, err := RestoreOnDisk(bytes.NewReader(file.Bytes()), &mapValues{all: values.durable}, 0)
	if err != nil || !bytes.Equal(back.Snapshot(), s.Snapshot()) {
		t.Errorf("%v, or another state", err)
	}
	_, err = RestoreOnDisk(bytes.NewReader(file.Bytes()), newMapValues(), 0)
	expectErr(t, err, errValues)
	_, err = restore(file.Bytes())
	expectErr(t, err, ErrCheckpoint)
}

// anyValues has every value, as far as a checkpoint needs them.
type anyValues struct{}

func (anyValues) Put(ValueID, []byte) error   { return nil }
func (anyValues) Get(ValueID) ([]byte, error) { return nil, nil }
func (anyValues) Flush() error                { return nil }

// Goal: no input makes RestoreOnDisk or ScanSnapshot panic or allocate out of proportion, they agree, and
// an accepted checkpoint is canonical. Method: fuzzing with corrected checksums.
func FuzzRestoreCheckpoint(f *testing.F) {
	s, _ := RestoreOnDisk(bytes.NewReader(history(f).Snapshot()), anyValues{}, 0)
	for _, key := range []string{"a", "d", "a"} {
		var file bytes.Buffer
		s.Execute(&Command{Put: &Put{Key: []byte(key), Value: []byte(longestSmall + key)}})
		_ = s.WriteCheckpoint(&file)
		f.Add(file.Bytes()[len(checkpointMagic):])
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		b = sealed(slices.Concat([]byte(checkpointMagic), b))
		var s *Store
		var scanned error
		large := int64(0)
		if n := allocated(func() {
			s, _ = RestoreOnDisk(bytes.NewReader(b), anyValues{}, 0)
			if _, scan, err := ScanSnapshot(bytes.NewReader(b)); err == nil {
				scanned = scan(func(id ValueID) { large += int64(id.Size()) })
			}
		}); n > 512*uint64(len(b))+1<<18 {
			t.Fatalf("%d bytes took %d bytes of memory", len(b), n)
		}
		if s == nil {
			return
		}
		var again bytes.Buffer
		if err := s.WriteCheckpoint(&again); err != nil || !bytes.Equal(again.Bytes(), b) {
			t.Fatal("the restored store has another checkpoint", err)
		}
		if scanned != nil || large != s.LargeSize() {
			t.Fatalf("the scan finds %d of %d bytes: %v", large, s.LargeSize(), scanned)
		}
	})
}

// Goal: the writer of a checkpoint can pace its puts, although these add almost nothing to the file.
func TestCheckpoint_WritesBetweenItsPuts(t *testing.T) {
	values := newMapValues()
	s := NewOnDisk(values, 1<<30)
	for k := range 10 {
		put(t, s, fmt.Sprint(k), strings.Repeat("v", snapshotPiece))
	}
	before := 0
	expectErr(t, s.WriteCheckpoint(writerFunc(func(b []byte) (int, error) {
		if values.puts > before+1 {
			t.Errorf("%d puts lie between two writes", values.puts-before)
		}
		before = values.puts
		return len(b), nil
	})), nil)
	if before != 10 {
		t.Errorf("the checkpoint has put %d of 10 values", before)
	}
}
