//go:build linux

package engine

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	bolt "go.etcd.io/bbolt"

	"veche/internal/dev/testenv"
)

// A candidate is a way to keep values on disk.
type candidate interface {
	put(id, value []byte)
	drop(ids [][]byte) // also makes all durable, and frees the space if it can
	get(id []byte) []byte
	close()
}

// BenchmarkCandidates compares bbolt, Pebble with values in its tables, and the Engine, with values of 1 KiB.
// Every key is written twice in random order, and a random half of the first versions is dropped. The ids
// begin with the revision or with the key. The latter is also the order of a restore.
//
// Each case runs once, whatever -benchtime is. Times are those of the processor, except for that of the
// slowest put. make bench-engines runs the full sizes.
func BenchmarkCandidates(b *testing.B) {
	for _, keys := range testenv.Pick([]int{1000}, []int{100_000, 1_000_000}) {
		for _, name := range []string{"bbolt/revision", "pebble/revision", "pebble/key", "separated/revision", "separated/key"} {
			var results map[string]float64
			b.Run(fmt.Sprintf("%d/%s", keys, name), func(b *testing.B) {
				if results == nil {
					results = compare(b, filepath.Dir(name), filepath.Base(name), keys)
				}
				for unit, x := range results {
					b.ReportMetric(x, unit)
				}
			})
		}
	}
}

func compare(b *testing.B, name, order string, keys int) map[string]float64 {
	dir, results := b.TempDir(), map[string]float64{"ns/op": 0}
	c := openCandidate(name, dir)
	defer func() { c.close() }()
	id := func(key int, rev uint64) []byte {
		if order == "key" {
			return binary.BigEndian.AppendUint64(fmt.Appendf(nil, "/keys/%010d", key), rev)
		}
		return fmt.Appendf(binary.BigEndian.AppendUint64(nil, rev), "/keys/%010d", key)
	}
	measure := func(unit string, n int, f func()) {
		cpu, _ := used()
		f()
		after, _ := used()
		results[unit] = float64((after - cpu).Microseconds()) / float64(n)
	}
	source, value, revs, rev := rand.NewChaCha8([32]byte{}), make([]byte, 1024), make([]uint64, keys), uint64(0)
	random := rand.New(source)
	var old [][]byte
	_, before := used()
	measure("µs/put", 2*keys, func() {
		for _, key := range append(random.Perm(keys), random.Perm(keys)...) {
			if revs[key] != 0 {
				old = append(old, id(key, revs[key]))
			}
			rev++
			revs[key] = rev
			_, _ = source.Read(value)
			began := time.Now()
			c.put(id(key, rev), value)
			results["ms/slowest-put"] = max(results["ms/slowest-put"], time.Since(began).Seconds()*1000)
		}
	})
	_, put := used()
	old = old[:len(old)/2]
	slices.SortFunc(old, slices.Compare) // as a collection finds them
	measure("µs/drop", len(old), func() { c.drop(old) })
	_, dropped := used()
	results["written/byte"] = float64(put-before) / float64(2*keys*len(value))
	results["written/dropped-byte"] = float64(dropped-put) / float64(len(old)*len(value))
	results["space/byte"] = float64(sizeOf(vfs.Default, dir)) / float64((2*keys-len(old))*len(value))
	read := func(key int) {
		if len(c.get(id(key, revs[key]))) != len(value) {
			b.Fatal("a value is missing")
		}
	}
	measure("µs/get", keys/2, func() {
		for range keys / 2 {
			read(random.IntN(keys))
		}
	})
	c.close()
	measure("µs/open", 1, func() { c = openCandidate(name, dir) })
	return results
}

// used returns the processor time of the process, and the bytes that it has written.
func used() (time.Duration, int64) {
	var u syscall.Rusage
	check(syscall.Getrusage(syscall.RUSAGE_SELF, &u))
	return time.Duration(u.Utime.Nano() + u.Stime.Nano()), int64(u.Oublock) * 512
}

func openCandidate(name, dir string) candidate {
	if name == "bbolt" {
		db, err := bolt.Open(filepath.Join(dir, "db"), 0o600, &bolt.Options{NoFreelistSync: true, FreelistType: bolt.FreelistMapType, InitialMmapSize: 8 << 30, PageSize: 16 << 10})
		check(err)
		c := &boltCandidate{db: db}
		c.begin()
		return c
	}
	cfg := Config{Dir: dir, Memory: 64 << 20, Files: 1024, Log: quiet}
	if name == "separated" {
		return separated{must(Open(cfg))}
	}
	o := &pebble.Options{DisableWAL: true, FormatMajorVersion: pebble.FormatNewest, CacheSize: cfg.Memory, MemTableSize: uint64(cfg.bufferBytes())}
	o.Logger, o.TargetFileSizes[0] = logger{&Engine{cfg: cfg, working: context.Background()}}, 16<<20
	o.ApplyCompressionSettings(noCompression)
	return inTables{must(pebble.Open(dir, o))}
}

type separated struct{ e *Engine }

func (c separated) put(id, value []byte) { check(c.e.Put(id, value)) }
func (c separated) get(id []byte) []byte { return must(c.e.Get(id)) }
func (c separated) close()               { check(c.e.Close()) }

func (c separated) drop(ids [][]byte) {
	for _, id := range ids {
		check(c.e.Drop(id))
	}
	check(c.e.Shrink(context.Background()))
	awaitRewrites(c.e)
}

type inTables struct{ db *pebble.DB }

func (c inTables) put(id, value []byte) { check(c.db.Set(id, value, pebble.NoSync)) }
func (c inTables) close()               { check(c.db.Close()) }

func (c inTables) get(id []byte) []byte {
	value, held, err := c.db.Get(id)
	check(err)
	defer held.Close()
	return slices.Clone(value)
}

func (c inTables) drop(ids [][]byte) {
	for _, id := range ids {
		check(c.db.Delete(id, pebble.NoSync))
	}
	check(c.db.Compact(context.Background(), nil, []byte{0xff}, true))
	c.db.TestOnlyWaitForCleaning()
}

// boltCandidate commits as much at once as Pebble flushes, and fills its pages, since the ids grow. Pages of
// 4 KiB would hold only three values. It can reuse the space of dropped values, but not return it.
type boltCandidate struct {
	db      *bolt.DB
	bucket  *bolt.Bucket
	changes int
}

func (c *boltCandidate) begin() {
	c.bucket = must(must(c.db.Begin(true)).CreateBucketIfNotExists([]byte("values")))
	c.bucket.FillPercent = 1
}

func (c *boltCandidate) commit() {
	check(c.bucket.Tx().Commit())
	c.begin()
}

func (c *boltCandidate) changed(err error) {
	check(err)
	if c.changes++; c.changes%14_000 == 0 {
		c.commit()
	}
}

func (c *boltCandidate) put(id, value []byte) { c.changed(c.bucket.Put(id, slices.Clone(value))) }
func (c *boltCandidate) get(id []byte) []byte { return slices.Clone(c.bucket.Get(id)) }

func (c *boltCandidate) drop(ids [][]byte) {
	for _, id := range ids {
		c.changed(c.bucket.Delete(id))
	}
	c.commit()
}

func (c *boltCandidate) close() {
	check(c.bucket.Tx().Rollback())
	check(c.db.Close())
}
