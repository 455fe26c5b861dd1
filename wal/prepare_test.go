package wal

import (
	"errors"
	"math/rand/v2"
	"runtime"
	"testing"

	"veche/raft"
)

// Goal: a log with large segments opens on a full disk if it gets smaller ones, and continues with those.
// Method: leave no byte free, with a prepared segment and free ones.
func TestOpen_ShedsLargeSegments(t *testing.T) {
	fs := NewMemFS()
	l := mustOpen(t, fs, 8192)
	write := func(from, to raft.Index) {
		for i := from; i <= to; i++ {
			ok(t, l.Append([]Record{{1, raft.Write{Entries: entries(i, i, 500)}}}))
			ok(t, l.Sync())
			ok(t, l.Prepare())
		}
	}
	write(1, 50)
	b := raft.Base{Index: 49, Term: 1}
	ok(t, l.Append([]Record{{1, raft.Write{Snapshot: &b, Cut: &b}}}))
	ok(t, l.Close())
	fs.SetSpace(fs.Used())
	if _, err := Open(fs, "data", me, options(8192)); !errors.Is(err, ErrNoSpace) {
		t.Fatalf("with the same segments: %v", err)
	}
	l = mustOpen(t, fs, 2048)
	write(51, 56)
	l.SetSegmentBytes(1024)
	write(57, 60)
	ok(t, l.Close())
	l = mustOpen(t, fs, 1024)
	if n := len(l.Restored(1).Entries); n != 11 || l.readySize > 2048 {
		t.Errorf("there are %d entries, and the next segment has %d bytes", n, l.readySize)
	}
	ok(t, l.Close())
}

// Goal: a large segment of an earlier process is not filled to its end, so that a cut can free it.
func TestOpen_LeavesALargeSegmentEarly(t *testing.T) {
	fs := NewMemFS()
	ok(t, mustOpen(t, fs, 1<<16).Close())
	l := mustOpen(t, fs, 2048)
	for i := raft.Index(1); i <= 12; i++ {
		ok(t, l.Append([]Record{{1, raft.Write{Entries: entries(i, i, 500)}}}))
		ok(t, l.Sync())
		ok(t, l.Prepare())
	}
	ok(t, l.Close())
	l = mustOpen(t, fs, 2048)
	if n := len(l.Restored(1).Entries); n != 12 || l.fileSize != 2048 {
		t.Errorf("there are %d entries, and the current segment has %d bytes", n, l.fileSize)
	}
	ok(t, l.Close())
}

// Goal: the log fills no new segments with zeros once it has as many as it uses between two
// snapshots, and gives them up when the disk is full, or when it uses fewer. Method: cut the
// log after every 30 segments, and count.
func TestPrepare_KeepsWhatTheLogUsesAgain(t *testing.T) {
	fs := NewMemFS()
	l := mustOpen(t, fs, 2048)
	next := raft.Index(1)
	round := func(n raft.Index) (created uint64) {
		before := l.Stats().Created
		for last := next + n; next < last; next++ {
			ok(t, l.Append([]Record{{1, raft.Write{Entries: entries(next, next, 1000)}}}))
			ok(t, l.Sync())
			ok(t, l.Prepare())
		}
		b := raft.Base{Index: next - 1, Term: 1}
		ok(t, l.Append([]Record{{1, raft.Write{Snapshot: &b, Cut: &b}}}))
		ok(t, l.Sync())
		ok(t, l.Prepare())
		return l.Stats().Created - before
	}
	if round(30) < 25 {
		t.Fatal("the log does not use a segment for each entry or two")
	}
	round(30)
	if n := round(30); n != 0 {
		t.Errorf("%d segments were filled with zeros", n)
	}
	round(3)
	round(3)
	if n := len(files(t, fs)); n > 12 {
		t.Errorf("there are %d files for a log of 3 segments", n)
	}
	round(30)
	round(30)
	before := len(files(t, fs))
	l.SaveSpace()
	ok(t, l.Prepare())
	if n := len(files(t, fs)); before < 30 || n > 8 {
		t.Errorf("there were %d files, and are %d once space is short", before, n)
	}
	ok(t, l.Close())
}

// Goal: a segment is written in parts only while the caller wants that, and no writer waits for it.
func TestPrepareInParts_EndsItsRestsWhenHurried(t *testing.T) {
	const parts = 5
	for by, want := range map[string]int{"none": parts - 1, "caller": 2, "writer": 2} {
		l, rests, done := mustOpen(t, NewMemFS(), 2048), 0, make(chan error, 1)
		l.SetSegmentBytes(parts * burstBytes)
		ok(t, l.PrepareInParts(func() bool {
			if rests++; rests == 2 && by == "writer" {
				go func() { done <- l.ensure(2048) }()
				for !l.isAwaited() {
					runtime.Gosched()
				}
			}
			return rests < 2 || by != "caller"
		}))
		if by == "writer" {
			ok(t, <-done)
		}
		if size, err := l.ready.Size(); err != nil || size != parts*burstBytes || rests != want {
			t.Errorf("hurried by %s: %d rests for %d bytes: %v", by, rests, size, err)
		}
		ok(t, l.Close())
	}
}

// Goal: a snapshot reaches the disk in small bursts, unless the further syncs would make it slow.
func TestSnapshot_BurstsFollowTheDisk(t *testing.T) {
	for took, want := range map[int64]int{1e6: 32, 11e6: 8, 50e6: 2} {
		fs, opt, now, syncs := NewMemFS(), options(2048), int64(0), 0
		opt.Clock = func() int64 { return now }
		fs.Fail = func(op Op, _ string, _ int64) error {
			if op == OpSync {
				now, syncs = now+took, syncs+1
			}
			return nil
		}
		l, err := Open(fs, "data", me, opt)
		ok(t, err)
		for i := raft.Index(1); i <= 50; i++ {
			ok(t, l.Append([]Record{{1, raft.Write{Entries: entries(i, i, 1)}}}))
			ok(t, l.Sync())
		}
		w, err := l.CreateSnapshot(1, raft.Base{Index: 1, Term: 1})
		ok(t, err)
		syncs = 0
		if _, err := w.Write(make([]byte, 8<<20)); err != nil || syncs != want {
			t.Errorf("8 MiB took %d syncs of %d ns: %v", syncs, took, err)
		}
		ok(t, w.Commit())
		ok(t, l.Close())
	}
}

// Goal: a full disk or a power cut between the parts of a segment loses nothing, and the unfinished file keeps no
// space. Method: the fault follows the first or the second part, and the writer goes on until then.
func TestPrepareInParts_OutlastsAFaultBetweenParts(t *testing.T) {
	fillDisk := func(w *world) { w.fs.SetSpace(w.fs.Used() + burstBytes/2) }
	cutPower := func(w *world) {
		w.powerCut()
		w.fs.Fail = func(Op, string, int64) error { return ErrCrashed } // a dead process removes nothing
	}
	for name, c := range map[string]struct {
		strike func(*world)
		want   error
	}{
		"full disk":                {fillDisk, ErrNoSpace},
		"power cut":                {cutPower, ErrCrashed},
		"power cut on a full disk": {func(w *world) { cutPower(w); w.fs.SetSpace(w.fs.Used()) }, ErrCrashed},
	} {
		t.Run(name, func(t *testing.T) {
			for parts := int64(1); parts <= 2; parts++ {
				w := &world{t: t, r: rand.New(rand.NewPCG(uint64(parts), 7)), fs: NewMemFS(), durable: twin{}, size: 64 << 10}
				w.reopen(true)
				before := w.fs.Used()
				if err := w.prepareUntil(parts, c.strike); !errors.Is(err, c.want) {
					t.Fatalf("after %d parts: %v", parts, err)
				}
				if w.fs.Fail = nil; errors.Is(c.want, ErrCrashed) {
					if left := w.fs.Used() - before; left != parts*burstBytes {
						t.Fatalf("the power cut has left %d bytes of %d parts", left, parts)
					}
					w.reopen(false)
				}
				if kept := w.fs.Used() - before; kept > w.size { // Open may begin a segment
					t.Fatalf("%d bytes of %d parts are kept: %v", kept, parts, files(t, w.fs))
				}
				w.append()
				w.sync()
				w.fs.SetSpace(0)
				ok(t, w.log.PrepareInParts(func() bool { return true }))
				w.powerCut()
				w.reopen(true)
			}
		})
	}
}

// prepareUntil prepares a segment of four parts with writes between them, and calls strike after some parts.
func (w *world) prepareUntil(parts int64, strike func(*world)) error {
	before := w.fs.Used()
	w.log.SetSegmentBytes(4 * burstBytes)
	return w.log.PrepareInParts(func() bool {
		w.append()
		w.sync()
		w.append()
		if w.fs.Used()-before == parts*burstBytes {
			ok(w.t, w.fs.SyncDir("data")) // so that the unfinished file outlasts a power cut
			strike(w)
		}
		return true
	})
}
