package engine

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"veche/internal/dev/testenv"
	"veche/internal/state/store"
	"veche/internal/state/values"
)

const (
	testDir    = "data/values"
	valueBytes = 1000
)

var quiet = slog.New(slog.DiscardHandler)

var check = testenv.Must

func must[T any](x T, err error) T {
	check(err)
	return x
}

// testConfig has buffers for 27 values.
func testConfig(fs vfs.FS) Config { return Config{Dir: testDir, FS: fs, Memory: 128 << 10, Log: quiet} }

func open(t *testing.T, cfg Config) *Engine {
	t.Helper()
	e, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = e.Close() })
	return e
}

func valueOf(n int) []byte { return bytes.Repeat(fmt.Appendf(nil, "%9d,", n), valueBytes/10) }

func idOf(n int) store.ValueID {
	id := append(binary.BigEndian.AppendUint64(nil, uint64(n)), "key"...)
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(id, valueBytes), xxhash.Sum64(valueOf(n)))
}

// fill puts the values from one number up to another, and flushes them.
func fill(e *Engine, from, to int) error {
	for n := from; n < to; n++ {
		if err := e.Put(idOf(n), valueOf(n)); err != nil {
			return err
		}
	}
	return e.Flush()
}

// drop drops the values with some numbers.
func drop(e *Engine, gone func(n int) bool) error {
	return e.IDs(func(id store.ValueID) error {
		if gone(int(id.Revision())) {
			return e.Drop(id)
		}
		return nil
	})
}

func odd(n int) bool { return n%2 == 1 }

// mustHave checks the values below a number, except for those that may be gone.
func mustHave(t *testing.T, e *Engine, to int, gone func(n int) bool) {
	t.Helper()
	for n := range to {
		if value, err := e.Get(idOf(n)); !bytes.Equal(value, valueOf(n)) && (!gone(n) || !errors.Is(err, values.ErrMissing)) {
			t.Fatalf("value %d is %.20q, %v", n, value, err)
		}
	}
}

// awaitRewrites waits until Pebble has no reason to rewrite a blob file, or has failed.
// It holds the database open, because an Engine closes itself after a failure.
func awaitRewrites(e *Engine) {
	_ = e.use(func(db *pebble.DB) error {
		for ; e.sound.Err() == nil; <-time.After(time.Millisecond) {
			m := db.Metrics()
			if b := m.BlobFiles; m.Compact.NumInProgress == 0 && float64(b.ValueSize)-float64(b.ReferencedValueSize) <= garbageRatio*float64(b.ValueSize) {
				db.TestOnlyWaitForCleaning()
				break
			}
		}
		return nil
	})
}

// named returns the sorted paths of the files in a directory that contain a text.
func named(fs vfs.FS, dir, text string) (paths []string) {
	for _, name := range slices.Sorted(slices.Values(must(fs.List(dir)))) {
		if path := fs.PathJoin(dir, name); strings.Contains(path, text) {
			paths = append(paths, path)
		}
	}
	return paths
}

// sizeOf returns the size of the files in a directory.
func sizeOf(fs vfs.FS, dir string) (sum int64) {
	for _, name := range named(fs, dir, "") {
		if info, err := fs.Stat(name); err == nil {
			sum += info.Size()
		}
	}
	return sum
}

// Goal: the space of dropped values returns without further writes, also if a restart comes in between.
// Method: drop several patterns, twice each, and compare the blob files with what is left.
func TestShrink_ReturnsTheSpace(t *testing.T) {
	const count = 600
	order := rand.New(rand.NewPCG(testenv.Seed(t), 0)).Perm(count)
	for name, gone := range map[string]func(n, round int) bool{
		"all":    func(int, int) bool { return true },
		"middle": func(n, round int) bool { return n > count/5 && n < count/5*(2+round) },
		"random": func(n, round int) bool { return order[n] < count/4*(2+round) },
	} {
		for _, restart := range []bool{false, true} {
			t.Run(fmt.Sprint(name, "/restart=", restart), func(t *testing.T) {
				fs := vfs.NewMem()
				e := open(t, testConfig(fs))
				check(fill(e, 0, count))
				for round := range 2 {
					gone := func(n int) bool { return gone(n, round) }
					check(drop(e, gone))
					if restart {
						check(errors.Join(e.Flush(), e.Close()))
						e = open(t, testConfig(fs))
					}
					check(e.Shrink(t.Context()))
					awaitRewrites(e)
					var left, size int64
					check(e.IDs(func(store.ValueID) error { left += valueBytes; return nil }))
					for _, name := range named(fs, testDir, blobSuffix) {
						size += must(fs.Stat(name)).Size()
					}
					if left > count*valueBytes*0.85 || size < left || size > left*115/100 {
						t.Errorf("round %d: %d bytes of values take %d", round, left, size)
					}
					mustHave(t, e, count, gone)
				}
			})
		}
	}
}

// Goal: values that outlive their neighbours do not keep a file each. Method: keep one value of each
// flush, for three times as many flushes as there may be small files.
func TestShrink_MergesSmallFiles(t *testing.T) {
	fs := vfs.NewMem()
	fs.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: 1 << 30, TotalBytes: 1 << 30})
	cfg := testConfig(fs)
	cfg.Memory = 1 << 20
	e := open(t, cfg)
	const flushes, each = 3 * mergeFilesMin, 3
	gone := func(n int) bool { return n%each != 0 }
	for k := range flushes {
		check(fill(e, k*each, (k+1)*each))
		if k%8 == 7 {
			check(drop(e, func(n int) bool { return gone(n) && n < (k-1)*each }))
			check(e.Shrink(t.Context()))
		}
	}
	awaitRewrites(e)
	if n := len(named(fs, testDir, blobSuffix)); n > mergeFilesMin+8 {
		t.Errorf("%d flushes have left %d blob files", flushes, n)
	}
	mustHave(t, e, flushes*each, gone)
}

// Goal: values are written once, whatever the order of their ids. Method: put them in random order, as a
// restore does, and ask Pebble.
func TestPut_InRandomOrderCopiesNoValue(t *testing.T) {
	const count = 1500
	e := open(t, testConfig(vfs.NewMem()))
	for _, n := range rand.New(rand.NewPCG(testenv.Seed(t), 0)).Perm(count) {
		check(e.Put(idOf(n), valueOf(n)))
	}
	check(e.Shrink(t.Context()))
	m := e.db.Load().Metrics()
	if all := m.Levels[len(m.Levels)-1]; all.TableBytesCompacted == 0 || all.BlobBytesCompacted > 0 || m.Compact.BlobFileRewriteCount > 0 {
		t.Errorf("no ids or some values were compacted:\n%s", m)
	}
	mustHave(t, e, count, func(int) bool { return false })
}

// Goal: a scan that has many files open can read values. Method: more overlapping tables than files may be open.
func TestIDs_MayGet(t *testing.T) {
	e := open(t, testConfig(vfs.NewMem()))
	for first := range l0Depth - 1 {
		for n := first; n < 150; n += l0Depth - 1 {
			check(e.Put(idOf(n), valueOf(n)))
		}
		check(e.Flush())
	}
	e.files.readers.limit = l0Depth - 2
	read := 0
	if err := e.IDs(func(id store.ValueID) error { read += len(must(e.Get(id))); return nil }); err != nil || read != 150*valueBytes {
		t.Errorf("%d bytes were read, %v", read, err)
	}
}

// countingFS counts open files.
type countingFS struct {
	vfs.FS
	open, most atomic.Int64
}

type countedFile struct {
	vfs.File
	fs *countingFS
}

func (c *countingFS) count(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	for n, most := c.open.Add(1), c.most.Load(); n > most && !c.most.CompareAndSwap(most, n); {
		most = c.most.Load()
	}
	return countedFile{f, c}, nil
}

func (c *countingFS) Open(name string, _ ...vfs.OpenOption) (vfs.File, error) {
	return c.count(c.FS.Open(name))
}
func (c *countingFS) OpenDir(name string) (vfs.File, error) { return c.count(c.FS.OpenDir(name)) }

func (c *countingFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return c.count(c.FS.Create(name, category))
}

func (f countedFile) Close() error {
	f.fs.open.Add(-1)
	return f.File.Close()
}

// Goal: the Engine keeps to its share of open files. Method: count them while many goroutines read
// from more files than that.
func TestGet_KeepsFewFilesOpen(t *testing.T) {
	const count = 1500
	fs := &countingFS{FS: vfs.NewMem()}
	e := open(t, testConfig(fs))
	check(fill(e, 0, count))
	var readers sync.WaitGroup
	for first := range 50 {
		readers.Go(func() {
			for n := first; n < count; n += 97 {
				must(e.Get(idOf(n)))
			}
		})
	}
	readers.Wait()
	check(e.Close())
	if files := len(named(fs, testDir, blobSuffix)); files <= FilesMin || fs.most.Load() >= FilesMin || fs.open.Load() != 0 {
		t.Errorf("%d files were open at once and %d remain so, with %d blob files", fs.most.Load(), fs.open.Load(), files)
	}
}

// Goal: nothing exists before the first Put, and then only the owner can read it. Method: a real directory.
func TestPut_MakesAPrivateDirectory(t *testing.T) {
	cfg := testConfig(nil)
	cfg.Dir = filepath.Join(t.TempDir(), "values")
	e := open(t, cfg)
	if _, err := e.Get(idOf(1)); !errors.Is(err, values.ErrMissing) || e.Flush() != nil || e.Shrink(t.Context()) != nil || e.InUse() {
		t.Fatalf("an unused Engine gives %v", err)
	}
	if _, err := os.Stat(cfg.Dir); !errors.Is(err, os.ErrNotExist) {
		t.Fatalf("the directory exists: %v", err)
	}
	check(errors.Join(fill(e, 0, 2), e.Close()))
	e = open(t, cfg)
	check(errors.Join(fill(e, 2, 4), e.Close()))
	for _, name := range append(named(vfs.Default, cfg.Dir, ""), cfg.Dir) {
		if mode := must(os.Stat(name)).Mode(); mode&0o077 != 0 {
			t.Errorf("%s has mode %v", name, mode)
		}
	}
	if err := e.Put(idOf(1), valueOf(1)); !errors.Is(err, values.ErrClosed) {
		t.Errorf("after Close, Put gives %v", err)
	}
}
