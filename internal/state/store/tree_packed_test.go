package store

import (
	"bytes"
	"fmt"
	"runtime"
	"slices"
	"testing"
)

// nowhere is a Pager whose pages take no memory, and cannot be read.
type nowhere struct {
	Values
	Pager
}

func (nowhere) PageBytes() int      { return pageBytes }
func (nowhere) PageOut([]byte) Page { return keptPage(nil) }

func liveHeap() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// Goal: a past version takes little memory, whatever its value, also after a restore.
func TestPacked_VersionTakesLittleMemory(t *testing.T) {
	const versions, most = 30_000, 60
	overwrite := func(s *Store) *Store {
		for i := range versions {
			key := fmt.Appendf(nil, "/registry/leases/node-%06d", i*7919%100)
			s.Apply(EncodePut(nil, &Put{Key: key, Value: make([]byte, 200)}))
		}
		return s
	}
	snapshot := overwrite(New()).Snapshot()
	for name, fill := range map[string]func() *Store{
		"puts":    func() *Store { return overwrite(NewOnDisk(nowhere{}, 1<<30)) },
		"restore": func() *Store { s, _ := RestoreOnDisk(bytes.NewReader(snapshot), nowhere{}, 1<<30); return s },
	} {
		before, s := liveHeap(), fill()
		if each := (liveHeap() - before) / versions; each > most || s.past.Len() != versions-100 {
			t.Errorf("%s: each of %d versions takes %d bytes", name, s.past.Len(), each)
		}
	}
	runtime.KeepAlive(snapshot)
}

// Goal: where copies would take more memory than Size counts, there are none.
func TestPacked_CopiesNoLargeCommandAndNoLongKey(t *testing.T) {
	for name, c := range map[string]struct{ keys, keyBytes, valueBytes, packed int }{
		"a few keys":   {100, packedKeyMax, 100, 100},
		"long keys":    {100, packedKeyMax + 1, 100, 0},
		"many keys":    {1000, 10, 100, pieceChanges},
		"large values": {100, 10, pieceEnded / 4, 4},
	} {
		s, packed := New(), 0
		for i := range c.keys {
			s.Apply(EncodePut(nil, &Put{Key: fmt.Appendf(nil, "%0*d", c.keyBytes, i), Value: make([]byte, c.valueBytes)}))
		}
		s.Apply(EncodeDeleteRange(nil, &DeleteRange{Key: []byte("0"), End: []byte("1")}))
		s.past.Scan(func(r record) bool {
			if r.packed {
				packed++
			}
			return true
		})
		if checkTree(t, &s.past); packed != c.packed {
			t.Errorf("%s: %d versions are packed, want %d", name, packed, c.packed)
		}
		large, hasValue := s.changes.last.changes, func(c Change) bool { return c.KV.value != nil }
		if len(large) >= pieceChanges && slices.ContainsFunc(large[:packed], hasValue) {
			t.Errorf("%s: the log keeps values that the shelf has", name)
		}
	}
}

// Goal: a store and its clone keep their own history when both go on, although they share leaves and pages.
func TestPacked_ClonesGoTheirOwnWays(t *testing.T) {
	write := func(s *Store, who string, puts int) *Store {
		for i := range puts {
			put(t, s, fmt.Sprint(i%3), fmt.Sprintf("%s%40d", who, i))
		}
		return s
	}
	for shared := 10; shared < 100; shared += 10 { // so that slices have room to spare
		both := func() *Store { return write(New(), "both", shared) }
		a := both()
		b := a.Clone()
		write(a, "a", 5)
		if write(b, "b", 6); a.Hash() != write(both(), "a", 5).Hash() || b.Hash() != write(both(), "b", 6).Hash() {
			t.Errorf("after %d puts, one has changed the history of the other", shared)
		}
	}
}

// Goal: a compaction keeps the pages with values that can still be read.
func TestPacked_CompactionKeepsLaterPages(t *testing.T) {
	s, value := New(), func(at Revision) string { return fmt.Sprintf("%1000d", at) }
	for at := Revision(2); at < 300; at++ {
		put(t, s, "k", value(at))
	}
	for at := Revision(2); at < 300; at++ {
		for s.Execute(&Command{Compact: &Compact{Revision: at}}); s.Sweep(100); {
		}
		pages, first := len(s.past.shelf.pages), s.past.shelf.start
		if pages > 0 {
			first = s.past.shelf.pages[0].start
		}
		if first > int64(at-2)*1000 {
			t.Fatalf("the value of revision %d is dropped", at)
		}
		if got := s.versionAt([]byte("k"), at); string(got.value) != value(at) || pages > int(300-at)*1000/pageBytes+1 {
			t.Fatalf("at revision %d: %d pages, and the value %q", at, pages, bytes.TrimSpace(got.value))
		}
	}
}

// Goal: a snapshot opens after a compaction at any revision, if a leaf has both packed versions and others.
func TestPacked_SnapshotOfAMixedLeafOpens(t *testing.T) {
	long := unpackedKey
	for at := Revision(2); at <= 7; at++ {
		s := New()
		put(t, s, long, "v")
		put(t, s, "a", "v")
		s.Apply(EncodeDeleteRange(nil, &DeleteRange{Key: []byte(long)}))
		put(t, s, long, "v")
		put(t, s, "a", "v")
		put(t, s, long, "v")
		s.Apply(EncodeCompact(nil, &Compact{Revision: at}))
		for more := true; more; more = s.Sweep(1) {
			if r, err := Restore(bytes.NewReader(s.Snapshot())); err != nil || r.Hash() != s.Hash() {
				t.Errorf("compacted at %d: the snapshot differs: %v", at, err)
			}
		}
	}
}
