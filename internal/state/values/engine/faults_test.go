package engine

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"veche/internal/dev/testenv"
	"veche/internal/state/values"
)

// changes reports whether an operation needs space or makes something durable.
func changes(op errorfs.Op) bool {
	return op.Kind.ReadOrWrite() == errorfs.OpIsWrite && !slices.Contains([]errorfs.OpKind{errorfs.OpRemove, errorfs.OpFilePreallocate, errorfs.OpFileClose}, op.Kind)
}

// life makes an Engine, fills it, opens it again, and frees the odd values. It returns how many values
// were flushed before the first error.
func life(t *testing.T, cfg Config) (flushed int, err error) {
	for range 2 {
		e, err := Open(cfg)
		if err != nil {
			return flushed, err
		}
		if err = fill(e, flushed, flushed+40); err == nil {
			flushed += 40
			err = drop(e, odd)
		}
		if err == nil {
			err = e.Shrink(t.Context())
		}
		if err == nil {
			awaitRewrites(e)
		} else if again := fill(e, 1000, 1100); again == nil {
			t.Errorf("writes succeed after %v", err)
		}
		if err = errors.Join(err, e.Close()); err != nil {
			return flushed, err
		}
	}
	return flushed, nil
}

// Goal: whichever change of a file fails, the Engine returns that error, stops writing, logs nothing, and loses
// nothing that was flushed. Method: fail each change of its life in turn; then open what is left, as it is or
// after a power cut.
func TestEngine_SurvivesEachFailedWrite(t *testing.T) {
	hit, step := map[string]int{}, int64(1)
	if testing.Short() {
		step = 7
	}
	for k, failed := step, true; failed; k += step {
		disk, cause := vfs.NewCrashableMem(), []error{syscall.ENOSPC, syscall.EIO}[k%2]
		var count atomic.Int64
		var path string
		cfg := testConfig(errorfs.Wrap(disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
			if changes(op) && count.Add(1) == k {
				path = op.Path
				return cause
			}
			return nil
		})))
		var log bytes.Buffer
		cfg.Log = slog.New(slog.NewTextHandler(&log, nil))
		flushed, err := life(t, cfg)
		if failed = count.Load() >= k; failed != errors.Is(err, cause) || errors.Is(err, values.ErrDamaged) || count.Load() > k+20 || log.Len() > 0 {
			t.Fatalf("change %d of %d, of %s, fails with %v: the error is %v, and the log %q", k, count.Load(), path, cause, err, &log)
		}
		hit[strings.Trim(disk.PathBase(path), "0123456789-.")]++
		for _, fs := range []vfs.FS{disk.CrashClone(vfs.CrashCloneCfg{}), disk} {
			e := open(t, testConfig(fs))
			mustHave(t, e, flushed, odd)
			check(errors.Join(fill(e, 0, 1), e.Close()))
		}
	}
	for _, kind := range []string{"data", "values", "MANIFEST", "sst", "blob", "marker.flushed"} {
		if hit[kind] == 0 && step == 1 {
			t.Errorf("no change of %s has failed, only %v", kind, hit)
		}
	}
}

// Goal: Pebble does not keep repeating a failed flush. Method: fill the disk, and wait until the Engine has
// closed by itself.
func TestEngine_ClosesAfterAFailure(t *testing.T) {
	var full atomic.Bool
	e := open(t, testConfig(errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if full.Load() && changes(op) {
			return syscall.ENOSPC
		}
		return nil
	}))))
	check(fill(e, 0, 10))
	full.Store(true)
	if err := fill(e, 10, 20); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("a full disk gives %v", err)
	}
	var err error
	for <-e.Failed(); err == nil; <-time.After(time.Millisecond) {
		_, err = e.Get(idOf(0))
	}
	if !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("Get gives %v", err)
	}
}

// harms are ways to damage a file, at a position.
var harms = map[string]func(fs vfs.FS, name string, at float64){
	"flip": func(fs vfs.FS, name string, at float64) {
		f := must(fs.OpenReadWrite(name, vfs.WriteCategoryUnspecified))
		defer f.Close()
		b, off := []byte{0}, int64(at*float64(must(f.Stat()).Size()-1))
		must(f.ReadAt(b, off))
		must(f.WriteAt([]byte{^b[0]}, off))
	},
	"truncate": func(fs vfs.FS, name string, at float64) {
		old := must(fs.Open(name))
		b := must(io.ReadAll(old))
		f := must(fs.Create(name, vfs.WriteCategoryUnspecified))
		must(f.Write(b[:int(at*float64(len(b)-1))]))
		check(errors.Join(old.Close(), f.Close()))
	},
	"remove": func(fs vfs.FS, name string, _ float64) { check(fs.Remove(name)) },
}

// Goal: damage of any file causes ErrDamaged or a value that its id does not match, never a missing one or a panic; and an Open that finds
// it removes nothing. Method: harm each kind of file in each way, before or after Open. Then read all values, or
// first make Pebble rewrite the blob files.
func TestEngine_ReportsDamage(t *testing.T) {
	const count = 80
	whole, random := vfs.NewCrashableMem(), rand.New(rand.NewPCG(testenv.Seed(t), 0))
	e := open(t, testConfig(whole))
	check(errors.Join(fill(e, 0, count/2), fill(e, count/2, count), e.Close()))
	for _, kind := range []string{blobSuffix, ".sst", "/MANIFEST", "marker.manifest", "marker.format"} {
		for how, harm := range harms {
			if strings.HasPrefix(kind, "marker") && how != "remove" {
				continue // they are empty
			}
			found := 0
			for k, at := range []float64{0, 0, 0, 0, 1, 1, 1, 1, 0.5, 0.5, 0.5, 0.5, random.Float64(), random.Float64()} {
				fs := whole.CrashClone(vfs.CrashCloneCfg{})
				names := named(fs, testDir, kind)
				name, running, shrink := names[random.IntN(len(names))], k%2 == 1, k%4 >= 2
				if running && kind != blobSuffix && kind != ".sst" {
					continue // only Open reads them
				}
				t.Run(fmt.Sprintf("%s/%s/%.2f/running=%v/shrink=%v", fs.PathBase(name), how, at, running, shrink), func(t *testing.T) {
					switch err := useDamaged(t, fs, count, running, shrink, func() { harm(fs, name, at) }); {
					case errors.Is(err, values.ErrDamaged) && !strings.Contains(fmt.Sprintf("%+v", err), "\n"):
						found++
					case err != nil:
						t.Errorf("the error is %v", err)
					}
				})
			}
			if found < 4 {
				t.Errorf("%s, %s: the damage was found only %d times", kind, how, found)
			}
		}
	}
}

// useDamaged returns the first error of an Engine with count values, which is harmed before or after Open.
func useDamaged(t *testing.T, fs vfs.FS, count int, running, shrink bool, harm func()) error {
	if !running {
		harm()
	}
	before := named(fs, testDir, "")
	e, err := Open(testConfig(fs))
	if err != nil {
		if after := named(fs, testDir, ""); slices.ContainsFunc(before, func(name string) bool { return !slices.Contains(after, name) }) {
			t.Errorf("Open has changed %v to %v", before, after)
		}
		return err
	}
	defer e.Close()
	if running {
		harm()
	}
	if shrink {
		if err := cmp.Or(drop(e, odd), e.Shrink(t.Context())); err != nil {
			return err
		}
		awaitRewrites(e)
	}
	for n := 0; n < count; n += 2 {
		if value, err := e.Get(idOf(n)); err != nil {
			return err
		} else if !bytes.Equal(value, valueOf(n)) {
			return damage("a value has a wrong checksum")
		}
	}
	return context.Cause(e.sound)
}

// Goal: a large damaged block is reported without Pebble's search for the flipped bit, and an intact one is read.
func TestGet_FindsDamageOfALargeValueItself(t *testing.T) {
	fs, large := vfs.NewMem(), bytes.Repeat([]byte("large"), 20_000)
	e := open(t, testConfig(fs))
	check(errors.Join(e.Put(idOf(1), large), e.Flush()))
	if got, err := e.Get(idOf(1)); !bytes.Equal(got, large) {
		t.Fatalf("the intact value has %d bytes: %v", len(got), err)
	}
	check(e.Close())
	f := must(fs.OpenReadWrite(named(fs, testDir, blobSuffix)[0], ""))
	must(f.WriteAt([]byte("X"), 0))
	check(f.Close())
	_, err := open(t, testConfig(fs)).Get(idOf(1))
	if !errors.Is(err, values.ErrDamaged) || !strings.Contains(err.Error(), "has a wrong checksum") {
		t.Errorf("the error is %v", err)
	}
}
