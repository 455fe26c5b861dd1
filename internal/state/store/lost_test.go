package store

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"
)

// lossRig has a store on disk and one in memory, with large values of a, b and c.
type lossRig struct {
	t            *testing.T
	values       *mapValues
	disk, memory *Store
}

func newLossRig(t *testing.T) *lossRig {
	r := &lossRig{t: t, values: newMapValues(), memory: New()}
	r.disk = NewOnDisk(r.values, 0)
	for _, key := range []string{"a", "b", "c"} {
		_ = r.both(EncodePut(nil, &Put{Key: []byte(key), Value: []byte(longestSmall + key)}))
	}
	return r
}

// both applies a command with and without a result, and returns the error, which must be the same.
func (r *lossRig) both(command []byte) error {
	r.t.Helper()
	got, want := r.disk.Apply(command), r.memory.Replay(command)
	if fmt.Sprint(got.Err) != fmt.Sprint(want.Err) || r.disk.Digest() != r.memory.Digest() {
		r.t.Fatalf("on disk: %v; in memory: %v; digests %x and %x", got.Err, want.Err, r.disk.Digest(), r.memory.Digest())
	}
	return got.Err
}

func (r *lossRig) idOf(key string) ValueID { return r.memory.newest([]byte(key)).id() }

func usesOfB() map[string][]byte {
	write, is := []Op{opPut("x", "1")}, Compare{Key: []byte("b"), Target: CompareValue, Value: []byte(longestSmall + "b")}
	greater := is
	greater.Result = CompareGreater
	sorted := Op{Range: &Range{Key: []byte("a"), End: []byte("d"), SortTarget: SortByValue, SortOrder: SortDescend, Limit: 1}}
	return map[string][]byte{
		"equal":   EncodeTxn(nil, &Txn{Compares: []Compare{is}, Then: write}),
		"greater": EncodeTxn(nil, &Txn{Compares: []Compare{greater}, Else: write}),
		"sort":    EncodeTxn(nil, &Txn{Then: append(write, sorted)}),
		"keep":    EncodePut(nil, &Put{Key: []byte("b"), IgnoreValue: true}),
	}
}

// Goal: a command that needs a lost value fails alike wherever the value is, until it is found or replaced.
func TestLoss_FailsTheCommandsThatNeedTheValue(t *testing.T) {
	for name, command := range usesOfB() {
		r := newLossRig(t)
		loss := &Loss{IDs: []ValueID{r.idOf("b")}}
		_ = r.both(EncodeLoss(nil, loss))
		if err := r.both(command); !errors.Is(err, ErrLost) || !bytes.Contains([]byte(err.Error()), []byte(`key "b"`)) || r.disk.Revision() != 4 {
			t.Errorf("%s: %v", name, err)
		}
		loss.Found = true
		if _ = r.both(EncodeLoss(nil, loss)); r.both(command) != nil || r.disk.Lost() != nil {
			t.Errorf("%s fails for a value that was found", name)
		}
	}
}

// Goal: damage alone never changes what a command does. Method: remove a value from the disk of one of two stores.
func TestDamage_ChangesNoCommand(t *testing.T) {
	for name, command := range usesOfB() {
		r := newLossRig(t)
		id, before := r.idOf("b"), r.disk.Digest()
		delete(r.values.all, string(id))
		if name != "keep" {
			if err := r.disk.Apply(command).Err; err != errValues || r.disk.Digest() != before {
				t.Errorf("%s ends with %v, or has changed the store", name, err)
			}
			r.values.all[string(id)] = []byte(longestSmall + "b")
		}
		if err := r.both(command); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// notedValues are mapValues with notes, of which no other replica has a copy.
type notedValues struct {
	*mapValues
	notes [][]byte
}

func (n *notedValues) Note(_ Revision, note []byte) { n.notes = append(n.notes, note) }

func (n *notedValues) Recall(question []byte) []byte {
	if i := slices.IndexFunc(n.notes, func(note []byte) bool { return bytes.HasPrefix(note, question) }); i >= 0 {
		return n.notes[i]
	}
	return nil
}

func (n *notedValues) Get(id ValueID) ([]byte, error) {
	if value, err := n.mapValues.Get(id); err == nil {
		return value, nil
	}
	return nil, ErrNoCopy
}

// Goal: a comparison by order has the same result without its values, if it was applied before. Method: ranges
// for which it fails at each key or at none, in two states; then the same without values.
func TestOrderNotes_RepeatEachResult(t *testing.T) {
	values := &notedValues{mapValues: newMapValues()}
	run := func(keep bool) (results []bool) {
		s := NewOnDisk(values, 0)
		for _, last := range []string{"abc", "cba"} {
			for i, key := range []string{"a", "b", "c"} {
				s.Apply(EncodePut(nil, &Put{Key: []byte(key), Value: []byte(longestSmall + last[i:i+1])}))
			}
			if !keep {
				clear(values.all)
			}
			for _, operand := range []string{"", "a", "b", "c", "d"} {
				for _, c := range []Compare{{Result: CompareLess}, {Result: CompareGreater}, {Result: CompareLess, End: []byte("d")}, {Result: CompareGreater, End: []byte("d")}} {
					c.Key, c.Target, c.Value = []byte("a"), CompareValue, []byte(longestSmall+operand)
					res := s.Apply(EncodeTxn(nil, &Txn{Compares: []Compare{c}}))
					if results = append(results, res.Txn.Succeeded); res.Err != nil {
						t.Fatalf("%+v: %v", c, res.Err)
					}
				}
			}
		}
		return results
	}
	if want, got := run(true), run(false); !slices.Equal(got, want) || !slices.Contains(want, true) || !slices.Contains(want, false) {
		t.Errorf("got  %v\nwant %v", got, want)
	}
}

// Goal: both forms of a snapshot keep the lost values, and a compaction ends the record with the version.
func TestLoss_LastsAsLongAsTheVersion(t *testing.T) {
	r := newLossRig(t)
	plain, id := r.memory.Snapshot(), r.idOf("b")
	other := KeyValue{Key: []byte("b"), value: []byte(longestSmall + "other"), ModRevision: 3}
	_ = r.both(EncodeLoss(nil, &Loss{IDs: []ValueID{id, other.id()}}))
	delete(r.values.all, string(id))
	_ = r.both(EncodeDeleteRange(nil, &DeleteRange{Key: []byte("b")}))
	var checkpoint bytes.Buffer
	if err := r.disk.WriteCheckpoint(&checkpoint); err != nil || !bytes.Equal(r.disk.Snapshot(), r.memory.Snapshot()) {
		t.Fatalf("the snapshots differ, or %v", err)
	}
	for _, file := range [][]byte{r.memory.Snapshot(), checkpoint.Bytes()} {
		s, err := RestoreOnDisk(bytes.NewReader(file), r.values, 0)
		lost, failed := ScanLost(bytes.NewReader(file))
		if err != nil || failed != nil || s.Digest() != r.memory.Digest() || s.Lost().Len() != 1 || len(lost) != 1 || !bytes.Equal(lost[0], id) {
			t.Fatalf("restoring: %v; scanning: %v, %v", err, lost, failed)
		}
	}
	if _ = r.both(EncodeCompact(nil, &Compact{Revision: 4})); r.disk.Lost().Len() != 1 {
		t.Error("a version that can be read is no longer lost")
	}
	if _ = r.both(EncodeCompact(nil, &Compact{Revision: 5})); r.disk.Lost() != nil || !bytes.Equal(r.disk.Snapshot()[:5], plain[:5]) {
		t.Error("the record outlasts the version")
	}
}

// Goal: a walk in steps yields each value that exists throughout. Method: overwrite a key after each step.
func TestNextValues_MissesNoneThatMoves(t *testing.T) {
	for _, key := range []string{"a", "b", "c"} {
		r := newLossRig(t)
		want, seen := []ValueID{r.idOf("a"), r.idOf("b"), r.idOf("c")}, map[string]bool{}
		for c, steps := new(ValueCursor), 0; r.disk.NextValues(c, 1, func(id ValueID, _ []byte) bool { seen[string(id)] = true; return true }); steps++ {
			if steps < 3 {
				_ = r.both(EncodePut(nil, &Put{Key: []byte(key), Value: []byte("small")}))
			}
		}
		for _, id := range want {
			if !seen[string(id)] || r.disk.VersionOf(id) == nil {
				t.Errorf("overwriting %s hides %v", key, id)
			}
		}
	}
}
