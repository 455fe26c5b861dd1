package wal

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"veche/raft"
)

func sameEntry(a, b raft.Entry) bool {
	return a.Index == b.Index && a.Term == b.Term && a.Kind == b.Kind && bytes.Equal(a.Data, b.Data)
}

// Goal: any range of entries is read as it was last written. Method: random writes, cuts and restarts.
func TestEntries_AreThoseLastWritten(t *testing.T) {
	read := 0
	for seed := range uint64(30) {
		w := busyWorld(t, seed)
		for _, g := range sortedKeys(w.durable) {
			all := w.durable[g].Entries
			if len(all) == 0 {
				continue
			}
			want := all[w.r.IntN(len(all)):]
			want = want[:1+w.r.IntN(len(want))]
			got, err := w.log.Entries(g, want[0].Index, want[len(want)-1].Index)
			if read += len(got); err != nil || !slices.EqualFunc(got, want, sameEntry) {
				t.Fatalf("seed %d, group %d: %v, %v; want %v", seed, g, got, err, want)
			}
		}
	}
	if read < 100 {
		t.Errorf("only %d entries were read", read)
	}
}

// Goal: an entry that a later segment has overwritten is not returned, although the earlier segment is read too.
func TestEntries_PreferTheLaterSegment(t *testing.T) {
	l, later := mustOpen(t, NewMemFS(), 2048), entries(3, 4, 900)
	for k := range later {
		later[k].Term++
	}
	for _, es := range [][]raft.Entry{entries(1, 4, 300), later} {
		ok(t, l.Append([]Record{{Group: 1, Write: raft.Write{Entries: es}}}))
	}
	ok(t, l.Sync())
	got, err := l.Entries(1, 1, 4)
	if err != nil || l.Stats().Segments < 2 || !slices.EqualFunc(got, append(entries(1, 2, 300), later...), sameEntry) {
		t.Errorf("%d entries of %d segments: %v", len(got), l.Stats().Segments, err)
	}
}

// Goal: a complete segment that has only later entries is not read. Method: damage it.
func TestEntries_SkipLaterSegments(t *testing.T) {
	fs := NewMemFS()
	l := mustOpen(t, fs, 2048)
	for i := range raft.Index(12) {
		ok(t, l.Append([]Record{{Group: 1, Write: raft.Write{Entries: entries(i+1, i+1, 400)}}}))
	}
	ok(t, l.Sync())
	fs.Rot(l.path(2), 700, 1)
	if got, err := l.Entries(1, 1, 2); err != nil || !slices.EqualFunc(got, entries(1, 2, 400), sameEntry) {
		t.Errorf("%d entries, %v", len(got), err)
	}
	if _, err := l.Entries(1, 1, 12); !errors.Is(err, ErrDamaged) {
		t.Errorf("the later segment is not damaged: %v", err)
	}
}

// Goal: damage is reported, with the entries of the later segments.
func TestEntries_EndAtDamage(t *testing.T) {
	fs := NewMemFS()
	l := mustOpen(t, fs, 2048)
	for i := range raft.Index(12) {
		ok(t, l.Append([]Record{{Group: 1, Write: raft.Write{Entries: entries(i+1, i+1, 400)}}}))
	}
	ok(t, l.Sync())
	fs.Rot(l.path(1), 700, 1)
	got, err := l.Entries(1, 1, 12)
	if n := len(got); !errors.Is(err, ErrDamaged) || n == 0 || n > 10 || got[n-1].Index != 12 {
		t.Errorf("%d entries, %v", n, err)
	}
}
