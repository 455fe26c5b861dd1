package store

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"testing"
)

// valuesInMemory counts the references to newest versions that have a large value in memory. It leaves out
// the compacted revision, as Shed does.
func valuesInMemory(s *Store) (n int) {
	count := func(kv *KeyValue) bool {
		if now := s.newest(kv.Key); len(kv.value) > SmallValueMax && now != nil &&
			now.ModRevision == kv.ModRevision && kv.ModRevision != s.compacted {
			n++
		}
		return true
	}
	s.present.Scan(func(r record) bool { return count(r.kv) })
	s.LeaseKeys(count)
	s.changes.ascend(s.compacted, func(c Change) bool { return count(c.KV) })
	return n
}

// Goal: Shed frees the values that a checkpoint has saved, and changes neither the state nor a clone. Method: random
// writes between its steps, beside a twin in memory, with a compaction before, among or after these values.
func TestShed_ChangesOnlyTheMemory(t *testing.T) {
	const first, size = 2 * shedStep, SmallValueMax + 1
	for _, compacted := range []Revision{1, first / 2, 2 * first} {
		s, twin, random := NewOnDisk(newMapValues(), first*size), New(), rand.New(rand.NewPCG(1, 1))
		apply := func(c Command) {
			if got, want := showLoaded(s, s.Execute(&c)), show(twin.Execute(&c)); got != want {
				t.Fatalf("%s, want %s", got, want)
			}
		}
		key := func() []byte { return fmt.Append(nil, random.IntN(10*first)) }
		write := func(n int) {
			for i := range n {
				apply(Command{Put: &Put{Key: key(), Value: fmt.Appendf(nil, "%*d", size, i), Lease: Lease(i % 2), PrevKV: true}})
				if i%10 == 0 {
					apply(Command{DeleteRange: &DeleteRange{Key: key(), PrevKV: true}})
				}
			}
		}
		apply(Command{LeaseGrant: &LeaseGrant{ID: 1, TTL: 10}})
		write(2 * first)
		saved := s.Revision()
		if err := s.Clone().WriteCheckpoint(io.Discard); err != nil || s.Shed(saved) {
			t.Fatalf("a small store sheds, or %v", err)
		}
		write(3 * first)
		clone, before := s.Clone(), valuesInMemory(s)
		for s.Shed(saved) {
			apply(Command{Compact: &Compact{Revision: compacted}})
			write(10)
		}
		if before < first || valuesInMemory(s) != 0 || valuesInMemory(clone) != before {
			t.Errorf("compacted at %d: of %d references, the store has %d and its clone %d", compacted, before, valuesInMemory(s), valuesInMemory(clone))
		}
		apply(Command{LeaseRevoke: &LeaseRevoke{ID: 1}})
		if s.Digest() != twin.Digest() || s.Size() != twin.Size() || s.LargeSize() != twin.LargeSize() || !bytes.Equal(s.Snapshot(), twin.Snapshot()) {
			t.Errorf("compacted at %d: the state differs", compacted)
		}
	}
}
