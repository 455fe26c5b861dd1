package wal

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"veche/internal/dev/testenv"
	"veche/raft"
)

func (t twin) entries() map[raft.GroupID][]raft.Entry {
	all := map[raft.GroupID][]raft.Entry{}
	for g, r := range t {
		all[g] = r.Entries
	}
	return all
}

// busyWorld returns an open log after random writes, cuts and restarts.
func busyWorld(t *testing.T, seed uint64) *world {
	w := &world{t: t, seed: seed, r: rand.New(rand.NewPCG(seed, 7)), fs: NewMemFS(), durable: twin{}, size: 2048}
	w.reopen(true)
	for range 40 {
		w.step()
	}
	w.sync()
	return w
}

// scrub returns the damaged files but for the snapshots, for which a world writes none. It calls meanwhile after each read.
func (w *world) scrub(meanwhile func()) (found []string, err error) {
	err = w.log.Scrub(Scrubber{
		Rest:          func(int) bool { meanwhile(); return true },
		Found:         func(d *DamageError) { found = append(found, d.File) },
		RenewLog:      func() error { return w.log.Renew(w.current().entries()) },
		RenewSnapshot: func(raft.GroupID) {},
	})
	return slices.DeleteFunc(found, func(name string) bool { return strings.HasSuffix(name, snapshotSuffix) }), err
}

// Goal: after a scrub the log opens whole, whatever has happened to any one file, also to a free segment.
func TestScrub_RepairsEachFile(t *testing.T) {
	testenv.Long(t)
	for kind, harm := range map[string]func(w *world, name string, at int){
		"flipped":   func(w *world, name string, at int) { w.fs.Rot("data/"+name, int64(at), 4) },
		"shortened": func(w *world, name string, at int) { truncated(t, w.fs, name, at) },
		"removed":   func(w *world, name string, _ int) { ok(t, w.fs.Remove("data/"+name)) },
	} {
		repaired, free := 0, 0
		for seed := range uint64(60) {
			w := busyWorld(t, seed)
			names := slices.DeleteFunc(files(t, w.fs), func(name string) bool { return name == lockName })
			name := names[w.r.IntN(len(names))]
			if k := len(w.log.released) - 1; k >= 0 && w.log.released[k] >= w.log.oldest {
				name = segmentName(w.log.released[k])
				free++
			}
			harm(w, name, w.r.IntN(len(content(t, w.fs, name))))
			found, err := w.scrub(func() {})
			if again, _ := w.scrub(func() {}); err != nil || len(again) > 0 {
				t.Fatalf("seed %d: %s is %s; after %v, %v are still damaged", seed, name, kind, err, again)
			}
			if whole(t, w.fs.Clone(), w.durable) {
				t.Fatalf("seed %d: %s is %s, and the log is refused; the scrub has found %v", seed, name, kind, found)
			}
			repaired += len(found)
			for range 20 * len(found) {
				w.step()
			}
		}
		if repaired < 20 || free == 0 {
			t.Errorf("%d files were %s and repaired, and %d free segments", repaired, kind, free)
		}
	}
}

// Goal: a segment that cannot be read is replaced, also the prepared one, and its file is not used again.
func TestScrub_ReplacesAnUnreadableSegment(t *testing.T) {
	for ahead := range uint64(2) {
		w := busyWorld(t, 1)
		ok(t, w.log.Prepare())
		bad := w.log.path(w.log.number + ahead)
		w.fs.Fail = func(op Op, name string, _ int64) error {
			if op == OpRead && name == bad {
				return ErrIO
			}
			return nil
		}
		found, err := w.scrub(func() {})
		if left := segmentNumbers(files(t, w.fs)); err != nil || !slices.Equal(found, []string{bad}) || len(left) != 1 {
			t.Errorf("it has found %v, and left the segments %v: %v", found, left, err)
		}
	}
}

// cachedFS is a cache over another disk, and wrapperFS hides that.
type (
	cachedFS struct {
		FS
		disk FS
	}
	wrapperFS struct{ FS }
)

func (c cachedFS) openUncached(name string) (File, error) { return c.disk.Open(name) }
func (w wrapperFS) Unwrap() FS                            { return w.FS }

// Goal: a scrub finds damage that only the disk has, also through a wrapper of the file system.
func TestScrub_ReadsBelowTheCache(t *testing.T) {
	w := busyWorld(t, 1)
	disk := w.fs.Clone()
	disk.Rot(w.log.current(), 1, 1)
	w.log.fs = wrapperFS{cachedFS{w.fs, disk}}
	if found, err := w.scrub(func() {}); len(found) != 1 || err != nil {
		t.Errorf("it has found %v: %v", found, err)
	}
}

// Goal: writes, cuts and recycling are not taken for damage. Method: do them after each read.
func TestScrub_RaisesNoFalseAlarm(t *testing.T) {
	recycled := uint64(0)
	for seed := range uint64(30) {
		w := busyWorld(t, seed)
		before := w.log.Stats().Recycled
		work := func() {
			for range w.r.IntN(12) {
				w.sync()
				ok(t, w.log.Prepare())
				w.append()
			}
		}
		work()
		if found, err := w.scrub(work); len(found) > 0 || err != nil {
			t.Fatalf("seed %d: %v are damaged: %v", seed, found, err)
		}
		recycled += w.log.Stats().Recycled - before
	}
	if recycled == 0 {
		t.Error("no segment was recycled")
	}
}

// Goal: a scrub writes nothing to an intact directory, to an emptied one, or to one that another log has now.
func TestScrub_WritesOnlyToRepairItsOwn(t *testing.T) {
	w := busyWorld(t, 1)
	other, reopened, empty := busyWorld(t, 2).fs, w.fs.Clone(), NewMemFS()
	mustOpen(t, reopened, w.size)
	ok(t, empty.MkdirAll("data"))
	for k, fs := range []*MemFS{w.fs, other, reopened, empty} {
		w.log.fs, fs.Fail = fs, func(op Op, name string, _ int64) error {
			if op != OpOpen && op != OpRead {
				t.Errorf("directory %d: operation %d on %s", k, op, name)
			}
			return nil
		}
		if _, err := w.scrub(func() {}); errors.Is(err, errNotOwn) != (fs != w.fs) {
			t.Errorf("directory %d: %v", k, err)
		}
	}
}

// Goal: an error or a power cut in a renewal loses nothing, nor what is confirmed after it. Method: fail each operation in turn.
func TestRenew_IsAtomic(t *testing.T) {
	testenv.Long(t)
	for seed := range uint64(12) {
		for at, left := 1, 0; left <= 0; at++ {
			w := busyWorld(t, seed)
			left, w.fs.Fail = at, func(Op, string, int64) error {
				if left--; left == 0 || left < 0 && seed%2 == 0 {
					return ErrIO
				}
				return nil
			}
			err := w.log.Renew(w.durable.entries())
			if w.fs.Fail = nil; left > 0 {
				ok(t, err)
			}
			if !errors.Is(err, ErrDead) {
				w.append()
				w.sync()
			}
			w.crash()
		}
	}
}

// Goal: a renewal takes only the entries that the log has.
func TestRenew_RefusesOtherEntries(t *testing.T) {
	l, later := mustOpen(t, NewMemFS(), 2048), entries(1, 3, 8)
	ok(t, l.Append([]Record{{Group: 1, Write: raft.Write{Entries: entries(1, 3, 8)}}}))
	later[2].Term++
	for _, es := range [][]raft.Entry{nil, entries(1, 2, 8), entries(2, 3, 8), entries(1, 4, 8), later} {
		if err := l.Renew(map[raft.GroupID][]raft.Entry{1: es}); err == nil || errors.Is(err, ErrDead) {
			t.Errorf("%v: %v", es, err)
		}
	}
}
