//go:build linux

package engine

import (
	"context"
	"encoding/binary"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	bolt "go.etcd.io/bbolt"
)

// A candidate is a way to keep values on disk.
type candidate interface {
	put(id, value []byte)
	drop(id []byte)
	get(id []byte) (size int)
	settle() // makes all durable, and frees the space of what was dropped
	close()
}

// BenchmarkCandidates compares the engines with values of 1 KiB. Every key is written twice in random
// order, and the first versions are dropped. Times are those of the processor. It runs only with
// -benchtime 1x, since it takes minutes.
func BenchmarkCandidates(b *testing.B) {
	sizes := []int{100_000, 1_000_000}
	if os.Getenv("VECHE_BENCH") == "" {
		sizes = []int{2000}
	}
	for _, keys := range sizes {
		for _, name := range []string{"bbolt", "pebble", "separated"} {
			for _, order := range []string{"revision", "key"} {
				if name == "bbolt" && order == "key" {
					continue
				}
				b.Run(fmt.Sprintf("%d/%s/%s", keys, name, order), func(b *testing.B) { compare(b, name, order, keys) })
			}
		}
	}
}

func compare(b *testing.B, name, order string, keys int) {
	dir := b.TempDir()
	c := openCandidate(name, dir)
	defer func() { c.close() }()
	id := func(key int, rev uint64) []byte {
		if order == "key" {
			return binary.BigEndian.AppendUint64(fmt.Appendf(nil, "/keys/%010d", key), rev)
		}
		return fmt.Appendf(binary.BigEndian.AppendUint64(nil, rev), "/keys/%010d", key)
	}
	measure := func(unit string, n int, f func()) {
		before, _ := used()
		f()
		after, _ := used()
		b.ReportMetric(float64((after-before).Microseconds())/float64(n), unit)
	}
	random, value, revs, rev := rand.NewChaCha8([32]byte{}), make([]byte, 1024), make([]uint64, keys), uint64(0)
	var old [][]byte
	_, before := used()
	measure("µs/put", 2*keys, func() {
		for range 2 {
			for _, key := range rand.New(random).Perm(keys) {
				if revs[key] != 0 {
					old = append(old, id(key, revs[key]))
				}
				rev++
				revs[key] = rev
				_, _ = random.Read(value)
				c.put(id(key, rev), value)
			}
		}
		for _, id := range old[:len(old)/2] {
			c.drop(id)
		}
		c.settle()
	})
	_, after := used()
	b.ReportMetric(float64(after-before)/float64(2*keys*len(value)), "written/byte")
	b.ReportMetric(float64(sizeOf(dir))/float64(3*keys/2*len(value)), "space/byte")
	read := func(key int) {
		if c.get(id(key, revs[key])) != len(value) {
			b.Fatal("a value is missing")
		}
	}
	measure("µs/get", keys/10, func() {
		for range keys / 10 {
			read(rand.N(keys))
		}
	})
	measure("µs/500keys", 100, func() {
		for range 100 {
			for key, n := rand.N(keys-500), 0; n < 500; n++ {
				read(key + n)
			}
		}
	})
	c.close()
	measure("µs/open", 1, func() { c = openCandidate(name, dir) })
	b.ReportMetric(0, "ns/op")
}

// used returns the processor time of the process, and the bytes that it has written.
func used() (time.Duration, int64) {
	var u syscall.Rusage
	check(syscall.Getrusage(syscall.RUSAGE_SELF, &u))
	return time.Duration(u.Utime.Nano() + u.Stime.Nano()), int64(u.Oublock) * 512
}

func sizeOf(dir string) (sum int64) {
	check(filepath.WalkDir(dir, func(_ string, d fs.DirEntry, _ error) error {
		if info, err := d.Info(); err == nil {
			sum += info.Size()
		}
		return nil
	}))
	return sum
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func openCandidate(name, dir string) candidate {
	if name == "bbolt" {
		db, err := bolt.Open(filepath.Join(dir, "db"), 0o600, &bolt.Options{NoFreelistSync: true, FreelistType: bolt.FreelistMapType, InitialMmapSize: 8 << 30})
		check(err)
		c := &boltCandidate{db: db}
		c.begin()
		return c
	}
	o := options(vfs.Default, 64<<20)
	if name == "pebble" {
		o.Experimental.ValueSeparationPolicy = nil
	}
	db, err := pebble.Open(dir, o)
	check(err)
	return pebbleCandidate{db}
}

type pebbleCandidate struct{ db *pebble.DB }

func (c pebbleCandidate) put(id, value []byte) { check(c.db.Set(id, value, pebble.NoSync)) }
func (c pebbleCandidate) drop(id []byte)       { check(c.db.Delete(id, pebble.NoSync)) }
func (c pebbleCandidate) close()               { check(c.db.Close()) }

func (c pebbleCandidate) get(id []byte) int {
	value, held, err := c.db.Get(id)
	check(err)
	defer held.Close()
	return len(value)
}

func (c pebbleCandidate) settle() {
	check(c.db.Flush())
	check(c.db.Compact(context.Background(), nil, []byte{0xff}, false))
	for quiet := 0; quiet < 5; quiet++ {
		if <-time.After(100 * time.Millisecond); c.db.Metrics().Compact.NumInProgress > 0 {
			quiet = 0
		}
	}
}

// boltCandidate commits after 10,000 changes, as etcd does.
type boltCandidate struct {
	db     *bolt.DB
	bucket *bolt.Bucket
	n      int
}

func (c *boltCandidate) begin() {
	tx, err := c.db.Begin(true)
	check(err)
	c.bucket, err = tx.CreateBucketIfNotExists([]byte("values"))
	check(err)
	c.bucket.FillPercent = 0.9
}

func (c *boltCandidate) changed(err error) {
	check(err)
	if c.n++; c.n%10_000 == 0 {
		c.settle()
	}
}

func (c *boltCandidate) put(id, value []byte) {
	c.changed(c.bucket.Put(id, append([]byte{}, value...)))
}
func (c *boltCandidate) drop(id []byte)    { c.changed(c.bucket.Delete(id)) }
func (c *boltCandidate) get(id []byte) int { return len(c.bucket.Get(id)) }

func (c *boltCandidate) settle() {
	check(c.bucket.Tx().Commit())
	c.begin()
}

func (c *boltCandidate) close() {
	check(c.bucket.Tx().Rollback())
	check(c.db.Close())
}
