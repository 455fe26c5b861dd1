package wal

import (
	"testing"

	"veche/raft"
)

// interruptedFS calls a function before the next file is opened.
type interruptedFS struct {
	FS
	beforeOpen func()
}

func (f *interruptedFS) Open(name string) (File, error) {
	if do := f.beforeOpen; do != nil {
		f.beforeOpen = nil
		do()
	}
	return f.FS.Open(name)
}

// Goal: a snapshot that is replaced while it is opened is not taken for damage.
func TestOpenOldestSnapshot_WhileItIsReplaced(t *testing.T) {
	fs := &interruptedFS{FS: NewMemFS()}
	l := mustOpen(t, fs, 512)
	record := func(index raft.Index) {
		base := raft.Base{Index: index, Term: 1, Config: raft.Configuration{Members: []raft.Member{{ID: 1}}, Voters: []raft.NodeID{1}}}
		ok(t, l.SaveSnapshot(3, base, []byte("state")))
		ok(t, l.Append([]Record{{3, raft.Write{Snapshot: &base, Cut: &base}}}))
		ok(t, l.Sync())
		ok(t, l.Prepare())
	}
	record(7)
	fs.beforeOpen = func() { record(8) }
	if r, err := l.OpenOldestSnapshot(3); r != nil || err != nil || fs.beforeOpen != nil {
		t.Fatalf("got %v, %v", r, err)
	}
	r, err := l.OpenOldestSnapshot(3)
	if ok(t, err); r == nil || r.Base().Index != 8 {
		t.Fatalf("the next call returns %v", r)
	}
	ok(t, r.Close())

	// A snapshot that a newer one has overtaken does not stay the oldest.
	ok(t, l.SaveSnapshot(3, raft.Base{Index: 5, Term: 1, Config: r.Base().Config}, []byte("late")))
	ok(t, l.Prepare())
	if r, err = l.OpenOldestSnapshot(3); r == nil || r.Base().Index != 8 {
		t.Fatalf("after a late snapshot: %v, %v", r, err)
	}
	ok(t, r.Close())
}
