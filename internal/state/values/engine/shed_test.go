package engine

import (
	"bytes"
	"io"
	"slices"
	"testing"

	"veche/internal/state/store"
	"veche/internal/state/values"
	"veche/raft"
)

// A shedder has the value of "a" in memory, in a blob file and in Pebble's cache. Shedding is due.
type shedder struct {
	*Folder
	disk     *values.Disk
	store    *store.Store
	size     int
	blob     string
	uncached []string
}

func newShedder(t *testing.T, size, files int) *shedder {
	cfg := batchConfig()
	cfg.Memory, cfg.Files, cfg.Notes = 64<<20, files, cfg.FS.PathJoin(testDir, "notes")
	s := &shedder{Folder: must(OpenFolder(cfg)), size: size}
	t.Cleanup(func() { _ = s.Close() })
	s.disk = values.New(s, int64(size), func(err error) { t.Error(err) })
	s.store = s.disk.NewStore()
	s.put("a", 1)
	s.put("b", 1)
	s.checkpoint()
	s.blob = named(cfg.FS, testDir, blobSuffix)[0]
	s.put("b", 8)
	must(s.Get(s.first().ValueID()))
	return s
}

func (s *shedder) Uncache(name string) int64 {
	s.uncached = append(s.uncached, s.cfg.FS.PathJoin(testDir, name))
	return 0
}

func (s *shedder) put(key string, times int) {
	for range times {
		check(s.store.Execute(&store.Command{Put: &store.Put{Key: []byte(key), Value: bytes.Repeat([]byte(key), s.size)}}).Err)
		s.disk.Applied()
	}
}

func (s *shedder) checkpoint() { check(s.disk.Checkpoint(raft.LevelFloor)(io.Discard)) }

func (s *shedder) first() *store.KeyValue {
	return &must(s.store.Range(&store.Range{Key: []byte("a")})).KVs[0]
}

// sheds applies enough commands for shedding to end, and reports whether "a" has left memory.
func (s *shedder) sheds() bool {
	s.put("b", 64)
	return s.first().OnDisk()
}

// Goal: a value stays in memory if only Pebble's cache has another intact copy. Method: overwrite the head of its
// block or the value, for each way in which it is read.
func TestShed_LooksPastPebblesCache(t *testing.T) {
	for name, c := range map[string]struct{ size, files int }{"batch": {4000, 1000}, "large": {40_000, 1000}, "few files": {4000, FilesMin}} {
		for _, offset := range []int64{0, 100} {
			s := newShedder(t, c.size, c.files)
			overwrite(s.cfg.FS, s.blob, offset)
			if s.checkpoint(); s.sheds() || len(s.disk.Woken()) == 0 {
				t.Errorf("%s: the damage at %d was missed", name, offset)
			}
		}
	}
}

// Goal: the files of the values to be shed are compared with the disk, and no others.
func TestShed_LooksPastTheKernelsCache(t *testing.T) {
	s := newShedder(t, 4000, FilesMin)
	if s.checkpoint(); !s.sheds() || !slices.Equal(s.uncached, []string{s.blob}) {
		t.Errorf("shed: %v; %q were compared, want %s", s.first().OnDisk(), s.uncached, s.blob)
	}
}

// Goal: a fault that fails no request wakes the Repairer, and stops shedding at once. Method: a batch meets damage
// after the check.
func TestShed_StopsAtTheFaultOfABatch(t *testing.T) {
	s := newShedder(t, 4000, 1000)
	if s.checkpoint(); len(s.disk.Woken()) > 0 {
		t.Fatal("the Mender was woken before the damage")
	}
	overwrite(s.cfg.FS, s.blob, 0)
	if s.GetMany([]store.ValueID{s.first().ValueID()}); len(s.disk.Woken()) == 0 {
		t.Error("the Mender was not woken")
	}
	if s.sheds() {
		t.Error("the value was shed")
	}
}
