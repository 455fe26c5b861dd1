package memory

import (
	"bytes"
	"fmt"
	"runtime"
	"testing"

	"veche/internal/consensus/capacity"
	"veche/internal/dev/testenv"
	"veche/internal/state/store"
)

// A shape is a kind of data.
type shape struct {
	name       string
	key, value int
	order      func(i int) int // the number of key i
	lease      store.Lease     // 0, 1, or ownLease
	thinned    bool            // every other key is deleted and compacted, which leaves nodes half empty
}

const (
	ownLease  = -1
	thinEvery = 1000
)

// The store takes at most capacity.StoreMemory for its size, with the shapes of data for which its size is least
// exact: when it is full, after a restart, and when all keys have been deleted. After the compaction of that
// delete, it keeps little more than the keys.
func TestStoreMemory_CoversEveryShape(t *testing.T) {
	testenv.Long(t)
	const quota = 4 << 20
	up, down := func(i int) int { return i }, func(i int) int { return 1<<20 - 1 - i }
	random := func(i int) int { return (i*i + i) / 2 % (1 << 20) * 648_391 % (1 << 20) }
	for _, c := range []shape{
		{"sessions", 60, 200, up, 0, false},
		{"sessions at random", 60, 200, random, 0, false},
		{"sessions with a lease", 60, 200, random, 1, false},
		{"tiny", 5, 1, up, 0, false},
		{"tiny, descending", 5, 1, down, 0, false},
		{"tiny with a lease", 5, 1, up, 1, false},
		{"tiny with a lease, at random", 9, 9, random, 1, false},
		{"tiny with a lease, thinned", 5, 1, up, 1, true},
		{"tiny with a lease each", 5, 1, up, ownLease, false},
		{"history", 5, 1, func(int) int { return 0 }, 0, false},
		{"leases", 0, 0, up, ownLease, false},
		{"leases at random", 0, 0, random, ownLease, false},
		{"long keys with a lease", 1025, 0, up, 1, false},
		{"values that keep their command", 75, store.SmallValueMax, up, 1, false},
		{"rounded up to pages", 33 << 10, 0, up, 0, false},
		{"on disk with a lease", 5, store.SmallValueMax + 1, up, 1, false},
	} {
		before, s := heap(), store.NewOnDisk(nowhere{}, 0)
		c.fill(s, quota)
		full := heap() - before
		versions := (s.Size() - s.LargeSize()) / int64(144+c.key+c.value%(store.SmallValueMax+1))
		var file bytes.Buffer
		if err := s.WriteCheckpoint(&file); err != nil || s.Size()-s.LargeSize() < quota {
			t.Fatalf("%s: %v at a size of %d", c.name, err, s.Size())
		}
		before += int64(file.Cap())
		keys := s.Apply(store.EncodeDeleteRange(nil, &store.DeleteRange{Key: []byte{0}, End: []byte{0}})).Delete.Deleted
		deleted := heap() - before
		compact(s)
		left := heap() - before - capacity.StoreMemory(s.Size())
		s, err := store.RestoreOnDisk(bytes.NewReader(file.Bytes()), nowhere{}, 0)
		restored := heap() - before
		t.Logf("%-31s %.2f when full, %.2f restored, %.2f deleted, %.2f compacted; %d and %d bytes a version", c.name, float64(full)/quota,
			float64(restored)/quota, float64(deleted)/quota, float64(max(left, 0))/quota, full/versions, deleted/versions)
		if err != nil || max(full, restored, deleted) > capacity.StoreMemory(quota) || left > keys*int64(c.key*5/4+48)+quota/32 {
			t.Errorf("%s: it takes too much memory; error: %v", c.name, err)
		}
		runtime.KeepAlive(s)
		runtime.KeepAlive(&file)
	}
}

// fill writes until the part of a store that is in memory has a size.
func (c *shape) fill(s *store.Store, size int64) {
	s.Apply(store.EncodeLeaseGrant(nil, &store.LeaseGrant{ID: 1, TTL: 60}))
	key := func(i int) []byte { return fmt.Appendf(nil, "%0*x", c.key, c.order(i)) }
	for i := 0; s.Size()-s.LargeSize() < size; i++ {
		lease := c.lease
		if lease == ownLease {
			lease = store.Lease(c.order(i) + 2)
			s.Apply(store.EncodeLeaseGrant(nil, &store.LeaseGrant{ID: lease, TTL: 60}))
		}
		if c.key > 0 {
			s.Apply(store.EncodePut(nil, &store.Put{Key: key(i), Value: make([]byte, c.value), Lease: lease}))
		}
		if c.thinned && i%thinEvery == thinEvery-1 {
			for k := i - thinEvery + 1; k < i; k += 2 {
				s.Apply(store.EncodeDeleteRange(nil, &store.DeleteRange{Key: key(k)}))
			}
			compact(s)
		}
	}
}

func compact(s *store.Store) {
	s.Apply(store.EncodeCompact(nil, &store.Compact{Revision: s.Revision()}))
	for s.Sweep(1000) {
	}
}

func heap() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// nowhere is a disk that keeps nothing.
type nowhere struct{}

func (nowhere) Put(store.ValueID, []byte) error   { return nil }
func (nowhere) Get(store.ValueID) ([]byte, error) { return nil, nil }
func (nowhere) Flush() error                      { return nil }
