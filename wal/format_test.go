package wal

import (
	"bytes"
	hexadecimal "encoding/hex"
	"os"
	"strconv"
	"strings"
	"testing"

	"veche/raft"
)

// Goal: every later program reads the directories that this one writes. Method: open one
// that was written when the format was made, and compare it with what was written. It has a first
// configuration, hard states, entries, a snapshot, a cut, and two segments.
func TestFormat_DirectoriesOfEachFormatAreRead(t *testing.T) {
	text, err := os.ReadFile("testdata/format3.txt")
	ok(t, err)
	fs := NewMemFS()
	ok(t, fs.MkdirAll("data"))
	for line := range strings.Lines(string(text)) {
		f := strings.Fields(line)
		size, err := strconv.Atoi(f[1])
		ok(t, err)
		b, err := hexadecimal.DecodeString(f[2])
		ok(t, err)
		file, err := fs.Create("data/" + f[0])
		ok(t, err)
		_, err = file.WriteAt(append(b, make([]byte, size-len(b))...), 0)
		ok(t, err)
		ok(t, file.Sync())
		ok(t, file.Close())
	}
	ok(t, fs.SyncDir("data"))
	l := mustOpen(t, fs, 1024)
	r := l.Restored(1)
	if r.Hard.Cluster != (raft.ClusterID{1, 2, 3}) || r.Hard.Vote != 1 || r.Cut.Index != 2 || r.Commit != 3 || len(r.Entries) != 3 ||
		r.Cut.Config.Members[0].ClientAddr != "a:2" || !bytes.Equal(r.Entries[2].Data, entries(5, 5, 300)[0].Data) {
		t.Fatalf("it is read as %+v", r)
	}
	if _, data, err := l.LoadSnapshot(1, 2); err != nil || string(data) != "state" {
		t.Fatalf("the snapshot is read as %q: %v", data, err)
	}
}

// Goal: a directory of another format is refused with what to do. Method: change the number.
func TestFormat_OthersAreRefused(t *testing.T) {
	for format, want := range map[byte]string{1: "start with an empty directory"} {
		var d identity
		b := (&identity{Identity: me, incarnation: 1}).encode()
		b[8] = format
		if what := d.decode(b); !strings.Contains(what, want) {
			t.Errorf("format %d: %q", format, what)
		}
	}
}
