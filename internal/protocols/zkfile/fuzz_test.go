package zkfile

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"veche/internal/dev/testenv"
	"veche/internal/state/store"
	"veche/internal/state/znode"
)

func recorded(pattern string) []string {
	return must(filepath.Glob(filepath.Join("testdata", "*", Folder, pattern)))
}

// mustBeUsable checks that a server could start with what a replay has made, unless that is refused, and that it can be exported.
func mustBeUsable(t *testing.T, p *replay) {
	c := new(Contents)
	if c.adopt(p) != nil {
		return
	}
	st := store.FromTree(c.Tree, c.Timeouts)
	read, err := store.Restore(bytes.NewReader(st.Snapshot()))
	if err != nil || read.Digest() != st.Digest() {
		t.Fatalf("the store does not read back: %v", err)
	}
	var exported bytes.Buffer
	var got []znode.Record
	testenv.Check(t, writeSnapshot(&exported, read.Tree(), read.TreeTimeouts()))
	_, _, err = readSnapshot(&exported, func(r *znode.Record) error { got = append(got, *r); return nil })
	if err != nil || !slices.Equal(got, slices.Collect(c.Tree.Records)) {
		t.Fatalf("the export does not read back: %v", err)
	}
}

// Goal: no snapshot causes a panic or a tree that a server refuses. Its checksum is ignored, since a fuzzer would not meet it.
func FuzzSnapshot(f *testing.F) {
	for _, path := range recorded("snapshot.*") {
		f.Add(filepath.Ext(path), must(os.ReadFile(path)))
	}
	f.Fuzz(func(t *testing.T, name string, b []byte) {
		contents, err := decompress(name, bytes.NewReader(b))
		if err != nil {
			return
		}
		p := &replay{draft: znode.NewDraft()}
		p.timeouts, _, _ = readSnapshot(contents, func(r *znode.Record) error { p.draft.Put(r); return nil })
		mustBeUsable(t, p)
	})
}

// Goal: no log causes a panic, and reading ends within it.
func FuzzLog(f *testing.F) {
	for _, path := range recorded("log.*") {
		f.Add(bytes.TrimRight(must(os.ReadFile(path)), "\x00"))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if end, _ := readLog(bytes.NewReader(b), func(*txn) error { return nil }); end.at > int64(len(b)) {
			t.Fatalf("it ends at %d", end.at)
		}
	})
}

// Goal: no transaction causes a panic or a tree that a server refuses.
func FuzzTransaction(f *testing.F) {
	for _, path := range recorded("log.*1") {
		log := must(os.ReadFile(path))
		at := recordsOf(log)
		for i := range at[1:] {
			f.Add(log[at[i]+12 : at[i+1]-1])
		}
	}
	base := must(must(Open(filepath.Join("testdata", "gzip"), "")).Load(unwatched))
	f.Fuzz(func(t *testing.T, b []byte) {
		parsed, ok := parseTxn(b)
		if !ok {
			return
		}
		p := &replay{draft: znode.NewDraft(), timeouts: map[int64]int32{}}
		for r := range base.Tree.Records {
			p.draft.Put(&r)
		}
		parsed.zxid = 1
		testenv.Check(t, p.apply(&parsed))
		mustBeUsable(t, p)
	})
}
