package engine

import (
	"bytes"
	"errors"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"veche/internal/state/store"
	"veche/internal/state/values"
)

// batchValues fit into one blob file.
const batchValues = 16

// openOneBlob returns an Engine with an empty cache, and the open file that has its batchValues.
func openOneBlob(t *testing.T, cfg Config) (*Engine, *checkedBlob) {
	t.Helper()
	cfg.Memory, cfg.faults = 1<<20, &faults{known: map[string]struct{}{}}
	e := open(t, cfg)
	check(fill(e, 0, batchValues))
	mustAgree(t, e, batchValues)
	e.cache.Reserve(int(cfg.Memory))()
	return e, e.files.lent.find(blobNumber(cfg.FS.PathBase(named(cfg.FS, testDir, blobSuffix)[0])))
}

func overwrite(fs vfs.FS, name string, offset int64) {
	f := must(fs.OpenReadWrite(name, vfs.WriteCategoryUnspecified))
	must(f.WriteAt([]byte("damaged!"), offset))
	check(f.Close())
}

// tally counts what a batch returns for the values below a number.
func tally(e *Engine, to int) (right, wrong int) {
	var ids []store.ValueID
	for n := range to {
		ids = append(ids, idOf(n))
	}
	for n, value := range e.GetMany(ids) {
		if bytes.Equal(value, valueOf(n)) {
			right++
		} else if value != nil {
			wrong++
		}
	}
	return right, wrong
}

// Goal: batches report a damaged index, and read it only once. Method: count the reads at its offset.
func TestGetMany_ReadsADamagedIndexOnce(t *testing.T) {
	var index atomic.Pointer[checkedBlob]
	var reads atomic.Int64
	cfg := batchConfig()
	cfg.FS = errorfs.Wrap(cfg.FS, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if f := index.Load(); f != nil && op.Kind == errorfs.OpFileReadAt && op.Path == f.name && op.Offset == f.index {
			reads.Add(1)
		}
		return nil
	}))
	e, f := openOneBlob(t, cfg)
	overwrite(cfg.FS, f.name, f.index+8)
	index.Store(f)
	for range 2 {
		if right, wrong := tally(e, batchValues); right+wrong != 0 || reads.Load() != 1 || f.faults.count != 1 {
			t.Fatalf("%d values, %d reads of the index, %d faults", right+wrong, reads.Load(), f.faults.count)
		}
	}
}

// Goal: a batch reports a damaged block, and returns the values of the others. Method: overwrite a value, which only
// its id can tell, or the head of its block.
func TestGetMany_ReportsADamagedBlock(t *testing.T) {
	for offset, changed := range map[int64]int{valueBytes / 2: 1, 0: 0} {
		cfg := batchConfig()
		e, f := openOneBlob(t, cfg)
		overwrite(cfg.FS, f.name, offset)
		if right, wrong := tally(e, batchValues); right == 0 || right == batchValues || wrong != changed || f.faults.count != 1 {
			t.Errorf("at %d: %d right values, %d wrong ones, %d faults", offset, right, wrong, f.faults.count)
		}
	}
}

// Goal: a batch returns nothing from a damaged table, and Get tells why.
func TestGetMany_LeavesOutADamagedTable(t *testing.T) {
	cfg := batchConfig()
	e, _ := openOneBlob(t, cfg)
	overwrite(cfg.FS, named(cfg.FS, testDir, ".sst")[0], 8)
	right, wrong := tally(e, batchValues)
	if _, err := e.Get(idOf(0)); right+wrong != 0 || !errors.Is(err, values.ErrDamaged) {
		t.Errorf("%d values, and then %v", right+wrong, err)
	}
}

// Goal: no batch returns a wrong value while files are rewritten and closed. Method: run batches without a pause,
// and count their values between the steps.
func TestGetMany_RunsBesideShrinkAndClose(t *testing.T) {
	const count = 100
	e := open(t, batchConfig())
	check(fill(e, 0, count))
	var batches sync.WaitGroup
	var ended atomic.Bool
	defer batches.Wait()
	defer ended.Store(true)
	found := make(chan int)
	batches.Go(func() {
		for !ended.Load() {
			right, wrong := tally(e, count)
			if wrong > 0 {
				t.Errorf("%d values are wrong", wrong)
			}
			select {
			case found <- right:
			default:
				runtime.Gosched()
			}
		}
	})
	mustFind := func(want int) {
		t.Helper()
		<-found // this batch may have begun earlier
		if got := <-found; got != want {
			t.Fatalf("a batch has %d values, want %d", got, want)
		}
	}
	mustHave(t, e, count, odd) // opens the files
	mustFind(count)
	check(errors.Join(drop(e, odd), e.Shrink(t.Context())))
	if awaitRewrites(e); e.db.Load().Metrics().Compact.BlobFileRewriteCount == 0 {
		t.Fatal("no file was rewritten")
	}
	mustHave(t, e, count, odd)
	mustFind(count / 2)
	check(e.Close())
	mustFind(0)
}

// Goal: a batch does not look for a dropped value in the file that has replaced its own. Method: hold the batch in its
// first read of a table, while values are dropped and their file is rewritten.
func TestGetMany_OutlastsARewrite(t *testing.T) {
	const count = 100
	var holds atomic.Bool
	held, release, ended := make(chan struct{}), make(chan struct{}), make(chan struct{})
	cfg := batchConfig()
	cfg.Memory = 1 << 20
	cfg.FS = errorfs.Wrap(cfg.FS, errorfs.InjectorFunc(func(op errorfs.Op) error {
		readsTable := op.Kind == errorfs.OpFileReadAt && strings.HasSuffix(op.Path, ".sst")
		if readsTable && bytes.Contains(debug.Stack(), []byte(".GetMany(")) && holds.CompareAndSwap(true, false) {
			close(held)
			<-release
		}
		return nil
	}))
	e := open(t, cfg)
	check(fill(e, 0, count))
	mustHave(t, e, count, odd)
	e.cache.Reserve(int(cfg.Memory))()
	defer func() { <-ended }()
	defer close(release)
	holds.Store(true)
	go func() {
		defer close(ended)
		if _, wrong := tally(e, count); wrong > 0 {
			t.Errorf("%d values are wrong", wrong)
		}
	}()
	select {
	case <-held:
	case <-ended:
		t.Fatal("the batch has read no table")
	}
	for n := 1; n < count; n += 2 { // a scan would wait for the batch's read
		check(e.Drop(idOf(n)))
	}
	check(e.Shrink(t.Context()))
	if awaitRewrites(e); e.db.Load().Metrics().Compact.BlobFileRewriteCount == 0 {
		t.Fatal("no file was rewritten")
	}
	mustHave(t, e, count, odd) // opens the new file
}
