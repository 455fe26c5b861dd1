package engine

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"veche/internal/state/values"
)

// Goal: the loss of the MANIFEST's last flush is found although the record before it has the last sequence
// number. Method: delay the flush of a full buffer until all values are put. Then damage each byte of the
// next record, and of the MANIFEST of the next Engine.
func TestOpen_FindsTheLossOfAnyFlush(t *testing.T) {
	whole, allPut := vfs.NewCrashableMem(), make(chan struct{})
	e := open(t, testConfig(errorfs.Wrap(whole, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if strings.HasSuffix(op.Path, ".sst") {
			<-allPut
		}
		return nil
	}))))
	count := 0
	for ; e.flushing == nil; count++ {
		check(e.Put(idOf(count), valueOf(count)))
	}
	close(allPut)
	check(e.await(e.flushing))
	name := named(whole, testDir, "/MANIFEST")[0]
	size := func() float64 { return float64(len(must(io.ReadAll(must(whole.Open(name)))))) }
	before := size()
	check(errors.Join(e.Flush(), e.Close()))
	after := size()
	if after <= before {
		t.Fatalf("the flush has added no record to %s", name)
	}
	for range 2 {
		for at := before; at < after; at++ {
			for _, how := range []string{"flip", "truncate"} {
				fs := whole.CrashClone(vfs.CrashCloneCfg{})
				harms[how](fs, name, (at+0.5)/(after-1))
				if e, err := Open(testConfig(fs)); !errors.Is(err, values.ErrDamaged) {
					t.Fatalf("%s at byte %v of %v: Open returns %v, %v", how, at, after, e != nil, err)
				}
			}
		}
		e = open(t, testConfig(whole))
		mustHave(t, e, count, func(int) bool { return false })
		check(errors.Join(e.Flush(), e.Close()))
		name = slices.Max(named(whole, testDir, "/MANIFEST"))
		before, after = 0, size()
	}
}

// Goal: a directory opens whose marker has only a sequence number, and a number that is too high is damage.
func TestOpen_ReadsTheMarkerOfAnEarlierRelease(t *testing.T) {
	fs := vfs.NewMem()
	e := open(t, testConfig(fs))
	check(fill(e, 0, 10))
	next := sequence(e.db.Load())
	check(errors.Join(e.marker.Move(fmt.Sprint(next)), e.Close()))
	e = open(t, testConfig(fs))
	mustHave(t, e, 10, odd)
	check(errors.Join(e.marker.Move(fmt.Sprint(next+1)), e.Close()))
	if _, err := Open(testConfig(fs)); !errors.Is(err, values.ErrDamaged) {
		t.Errorf("the error is %v", err)
	}
}

// countedReserve repeats every call that has failed.
type countedReserve struct{ retries atomic.Int64 }

func (r *countedReserve) Retry(_ error, _ int, again func() error) error {
	r.retries.Add(1)
	return again()
}

func (*countedReserve) Refill() {}

// Goal: a write of the MANIFEST that was repeated with the reserve's space is not taken for damage.
func TestOpen_AcceptsRepeatedWritesOfTheManifest(t *testing.T) {
	fs, reserve := vfs.NewMem(), new(countedReserve)
	var writes atomic.Int64
	cfg := testConfig(errorfs.Wrap(fs, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileWrite && strings.Contains(op.Path, manifestPrefix) && writes.Add(1)%2 == 1 {
			return syscall.ENOSPC
		}
		return nil
	})))
	cfg.Reserve = reserve
	e := open(t, cfg)
	if check(errors.Join(fill(e, 0, 10), e.Close())); reserve.retries.Load() == 0 {
		t.Fatal("no write was repeated")
	}
	mustHave(t, open(t, testConfig(fs)), 10, odd)
}
