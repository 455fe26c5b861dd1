package engine

import (
	"errors"
	"math"
	"runtime"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// endless is a Reserve that is never used up.
type endless struct{ retries atomic.Int64 }

func (*endless) Refill() {}

func (r *endless) Retry(err error, _ int, again func() error) error {
	for ; errors.Is(err, syscall.ENOSPC); err = again() {
		r.retries.Add(1)
	}
	return err
}

// Goal: all calls that need space draw on the reserve. Method: fail every other one.
func TestEngine_RepeatsWhatFindsTheDiskFull(t *testing.T) {
	var calls atomic.Int64
	disk, reserve := vfs.NewMem(), new(endless)
	cfg := testConfig(errorfs.Wrap(disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
		switch op.Kind {
		case errorfs.OpCreate, errorfs.OpFileWrite, errorfs.OpMkdirAll, errorfs.OpRename, errorfs.OpLock:
			if calls.Add(1)%2 == 1 {
				return syscall.ENOSPC
			}
		default:
		}
		return nil
	})))
	cfg.Reserve = reserve
	e := open(t, cfg)
	if err := errors.Join(fill(e, 0, 100), drop(e, odd), e.Shrink(t.Context()), e.Close()); err != nil || reserve.retries.Load() == 0 {
		t.Fatalf("%v after %d retries", err, reserve.retries.Load())
	}
	mustHave(t, open(t, testConfig(disk)), 100, odd)
}

// Goal: blob files follow the disk, no rewrite begins without room, and little garbage stays on a disk that is
// nearly full. Method: drop a twentieth of the values, and vary the room.
func TestFit_RewritesWithinTheRoom(t *testing.T) {
	const count, working = 400, 96 * valueBytes
	fs := vfs.NewMem()
	cfg := testConfig(fs)
	cfg.Memory, cfg.Reserve = 1<<20, new(endless)
	e := open(t, cfg)
	e.Fit(working, 1<<30)
	gone := func(n int) bool { return n%20 == 0 }
	check(errors.Join(fill(e, 0, count), drop(e, gone), e.Shrink(t.Context())))
	if n := len(named(fs, testDir, blobSuffix)); n < count*valueBytes/(working/4) {
		t.Errorf("there are only %d blob files", n)
	}
	db := e.db.Load()
	for room, want := range map[int64]float64{1 << 30: garbageRatio, working / 2: garbageRatioMin, working / 8: 1} {
		if got := garbageAllowed(db.Metrics(), e.files.blobs.largest(), room); got != want {
			t.Errorf("with room for %d bytes the garbage may be %v, want %v", room, got, want)
		}
	}
	e.Fit(working, 1<<30)
	e.Fit(working, working/2)
	for db.Metrics().BlobFiles.ValueSize > count*valueBytes*0.96 {
		<-time.After(time.Millisecond)
	}
	mustHave(t, e, count, gone)
}

// Goal: the replay of a log takes no space for values that were flushed. Method: put them again after a restart.
func TestPut_AfterARestartWritesOnlyWhatIsMissing(t *testing.T) {
	fs := vfs.NewMem()
	e := open(t, testConfig(fs))
	check(errors.Join(fill(e, 0, 100), drop(e, func(n int) bool { return n == 50 }), e.Flush(), e.Close()))
	e = open(t, testConfig(fs))
	check(fill(e, 0, 110))
	if size := sizeOf(fs, testDir); size > 150*valueBytes {
		t.Errorf("110 values take %d bytes", size)
	}
	mustHave(t, e, 110, func(int) bool { return false })
}

// Goal: no rewrite is allowed without room, whatever Pebble does meanwhile. Method: call Fit without a pause beside
// flushes and compactions. The race detector sees if that reads what they release.
func TestFit_BesideCompactions(t *testing.T) {
	cfg := testConfig(vfs.NewMem())
	cfg.Reserve = new(endless)
	e := open(t, cfg)
	check(errors.Join(fill(e, 0, 10), e.Flush(), e.Close()))
	e = open(t, cfg)
	mustRefuse := func() {
		if e.Fit(1<<20, 1); e.garbage.Load() != math.Float64bits(1) {
			t.Error("a rewrite is allowed without room")
		}
	}
	mustRefuse()
	var done atomic.Bool
	go func() {
		defer done.Store(true)
		for n := 10; n < 200; n++ {
			check(errors.Join(fill(e, n, n+1), e.Shrink(t.Context())))
		}
	}()
	for !done.Load() {
		mustRefuse()
		runtime.Gosched()
	}
}
