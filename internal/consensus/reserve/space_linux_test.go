package reserve

import (
	"bytes"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"veche/raft"
	"veche/wal"
)

// Goal: writes of just over half a segment do not double the space of the log. Method: count blocks, and read the log again.
func TestFS_FreesTheUnusedEndsOfSegments(t *testing.T) {
	const count, size = 12, 520 << 10
	dir, data := t.TempDir(), bytes.Repeat([]byte{7}, size)
	open := func() *wal.Log {
		l, err := wal.Open(New(dir, nil).FS(wal.OS()), dir, wal.Identity{Member: 1}, wal.Options{SegmentBytes: 1 << 20, Random: rand.Uint64})
		if err != nil {
			t.Fatal(err)
		}
		return l
	}
	l := open()
	for i := range raft.Index(count) {
		if err := l.Append([]wal.Record{{Group: 1, Write: raft.Write{Entries: []raft.Entry{{Index: i + 1, Term: 1, Kind: raft.EntryCommand, Data: data}}}}}); err != nil {
			t.Fatal(err)
		}
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	var taken int64
	segments, _ := filepath.Glob(filepath.Join(dir, "*.wal"))
	for _, name := range segments {
		if info, err := os.Stat(name); err == nil {
			taken += Allocated(info)
		}
	}
	l = open()
	defer l.Close()
	if n := len(l.Restored(1).Entries); n != count || len(segments) < count || taken > count*size/3*4 {
		t.Errorf("%d entries take %d bytes in %d segments", n, taken, len(segments))
	}
}
