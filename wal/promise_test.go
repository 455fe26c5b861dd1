package wal

import (
	"testing"

	"veche/raft"
)

// The latest bound survives a power cut and damage to either copy, and is rewritten without new
// space. It counts as the longest usual one if both copies are damaged. The directory keeps its format.
func TestPromise_IsRestored(t *testing.T) {
	fs := NewMemFS()
	var l *Log
	reopen := func() raft.Duration {
		fs.Crash(nil)
		var err error
		if l, err = Open(fs, "d", Identity{Member: 1}, Options{Random: func() uint64 { return 7 }}); err != nil {
			t.Fatal(err)
		}
		return l.Restored(1).Promise
	}
	if got := reopen(); got != 0 {
		t.Fatalf("a new directory has the bound %d", got)
	}
	for _, bound := range []raft.Duration{raft.Second, 3 * raft.Second, 0, raft.Millisecond} {
		if err := l.Append([]Record{{Group: 1, Write: raft.Write{Seq: 1, PromiseChanged: true, Promise: bound}}}); err != nil {
			t.Fatal(err)
		}
		if err := l.Sync(); err != nil {
			t.Fatal(err)
		}
		if got := reopen(); got != bound || l.Format() != identityFormat {
			t.Fatalf("wrote %d, and read %d in format %d", bound, got, l.Format())
		}
		fs.Fail = func(op Op, name string, _ int64) error {
			if op == OpCreate && name == "d/"+promiseName(1)+tmpSuffix {
				return ErrNoSpace
			}
			return nil
		}
	}
	for _, tc := range []struct {
		damaged []int64
		want    raft.Duration
	}{{[]int64{1}, raft.Millisecond}, {[]int64{promiseSecond}, raft.Millisecond}, {[]int64{1}, raft.Millisecond},
		{[]int64{1, promiseSecond}, raft.DefaultTimeoutLimit}} {
		f, err := fs.Open("d/" + promiseName(1))
		if err != nil {
			t.Fatal(err)
		}
		if err := overwrite(f, []byte{0xff}, tc.damaged...); err != nil {
			t.Fatal(err)
		}
		if got := reopen(); got != tc.want {
			t.Fatalf("damage at %v gives the bound %d", tc.damaged, got)
		}
	}
}

// Goal: a bound that is lost counts as no less than it was, also at the start after that. Method: damage both
// copies or remove the file, after the bound has moved, also in a directory of a release that names no ceiling.
func TestPromise_LostOneIsNoShorter(t *testing.T) {
	const usual, long = raft.DefaultTimeoutLimit, 4 * raft.DefaultTimeoutLimit
	for kind, lose := range map[string]func(*MemFS){
		"damaged": func(fs *MemFS) { change(t, fs, promiseName(1), 1, make([]byte, promiseSecond+promiseBytes-1)) },
		"removed": func(fs *MemFS) { ok(t, fs.Remove("data/"+promiseName(1))) },
	} {
		for _, tc := range []struct {
			bounds   []raft.Duration
			upgraded bool
			want     raft.Duration
		}{
			{[]raft.Duration{raft.Second}, false, usual},
			{[]raft.Duration{raft.Second, long}, false, long},
			{[]raft.Duration{long, raft.Second}, false, usual},
			{[]raft.Duration{long}, true, long},
		} {
			fs := NewMemFS()
			l := mustOpen(t, fs, 2048)
			for _, bound := range tc.bounds {
				ok(t, l.Append([]Record{{Group: 1, Write: raft.Write{PromiseChanged: true, Promise: bound}}}))
			}
			ok(t, l.Close())
			if tc.upgraded {
				ok(t, fs.Remove("data/"+ceilingName(1, long)))
				ok(t, mustOpen(t, fs, 2048).Close())
			}
			lose(fs)
			ok(t, fs.SyncDir("data"))
			for range 2 {
				fs.Crash(nil)
				if got := mustOpen(t, fs, 2048).Restored(1).Promise; got != tc.want {
					t.Errorf("%s after %v: the bound is %d", kind, tc, got)
				}
			}
		}
	}
}
