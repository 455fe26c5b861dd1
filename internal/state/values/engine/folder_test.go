package engine

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"veche/internal/dev/testenv"
	"veche/internal/state/store"
	"veche/internal/state/values"
)

const folderValues = 80

// filled returns a disk with folderValues values, in several blob files.
func filled(t *testing.T) *vfs.MemFS {
	fs := vfs.NewCrashableMem()
	e := open(t, testConfig(fs))
	check(errors.Join(fill(e, 0, folderValues/2), fill(e, folderValues/2, folderValues), e.Close()))
	return fs
}

func openFolder(t *testing.T, fs vfs.FS) *Folder {
	t.Helper()
	cfg := testConfig(fs)
	cfg.Notes = fs.PathJoin(testDir, "notes")
	f, err := OpenFolder(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = f.Close() })
	return f
}

// scrub reads every step-th value below a number as a scrub does, and returns those that are not intact.
func scrub(t *testing.T, f *Folder, to, step int) (bad []int) {
	t.Helper()
	f.BeginScrub()
	for n := 0; n < to; {
		switch value, err := f.Get(idOf(n)); {
		case err == values.ErrSearching:
			<-time.After(time.Millisecond)
			continue
		case err != nil && err != values.ErrMissing:
			t.Fatalf("value %d: %v", n, err)
		case !bytes.Equal(value, valueOf(n)):
			bad = append(bad, n)
		}
		n += step
	}
	return bad
}

// mend repairs a Folder with every second value, frees the others, and checks that no damage is left after a
// restart. It returns how many values were damaged.
func mend(t *testing.T, f *Folder, fs vfs.FS, to int) int {
	t.Helper()
	check(f.IDs(func(id store.ValueID) error {
		if odd(int(id.Revision())) {
			return f.Drop(id)
		}
		return nil
	}))
	check(f.Shrink(t.Context()))
	_ = f.use(func(e *Engine) error { awaitRewrites(e); return nil })
	bad := scrub(t, f, to, 2)
	for _, n := range bad {
		check(f.Put(idOf(n), valueOf(n)))
	}
	if again := scrub(t, f, to, 2); len(again) > 0 {
		t.Fatalf("the values %v stay damaged", again)
	}
	if f.EndScrub() {
		check(f.DropSetAside())
	}
	check(errors.Join(f.Flush(), f.Close()))
	if left := named(fs, testDir, asideSuffix); len(left) > 0 {
		t.Errorf("%v are left", left)
	}
	if again := scrub(t, openFolder(t, fs), to, 2); len(again) > 0 {
		t.Fatalf("the values %v are damaged after a restart", again)
	}
	return len(bad)
}

// Goal: no damage of a file ends a Folder, and it costs only the values that are in the damaged bytes. Method: harm
// each kind of file in each way, before or after the start, with a value in the buffer.
func TestFolder_OutlastsDamage(t *testing.T) {
	whole, random := filled(t), rand.New(rand.NewPCG(testenv.Seed(t), 0))
	renewed := 0
	for _, kind := range []string{blobSuffix, ".sst", "/MANIFEST", "/OPTIONS", "marker.manifest", "marker.format"} {
		for _, how := range []string{"flip", "truncate", "remove"} {
			for k, at := range []float64{0, 0, 1, 1, 0.5, 0.5, random.Float64(), random.Float64()} {
				if strings.HasPrefix(kind, "marker") && (how != "remove" || k > 1) {
					continue // they are empty
				}
				fs := whole.CrashClone(vfs.CrashCloneCfg{})
				names := named(fs, testDir, kind)
				name, running := names[random.IntN(len(names))], k%2 == 1 && (kind == blobSuffix || kind == ".sst")
				t.Run(fmt.Sprintf("%s/%s/%.2f/running=%v", fs.PathBase(name), how, at, running), func(t *testing.T) {
					if !running {
						harms[how](fs, name, at)
					}
					f := openFolder(t, fs)
					if check(f.Put(idOf(folderValues), valueOf(folderValues))); running {
						harms[how](fs, name, at)
					}
					most := map[string]int{"flip": 3, "truncate": folderValues / 4, "remove": folderValues / 4}[how] // of a block, or of a file
					if n := mend(t, f, fs, folderValues+1); n > most || n > 0 && kind != blobSuffix {
						t.Errorf("%d values are damaged", n)
					}
					if f.used.Load() {
						renewed++
					}
				})
			}
		}
	}
	if renewed < 50 {
		t.Errorf("only %d Engines were replaced", renewed)
	}
}

// Goal: whichever bit of a block's head flips, Pebble is not misled when it rewrites the file. A flip in a value
// costs that value alone, and no other file is touched.
func TestFolder_OutlastsEachBitOfABlock(t *testing.T) {
	whole := filled(t)
	name := named(whole, testDir, blobSuffix)[0]
	intact := must(io.ReadAll(must(whole.Open(name))))
	h, ok := parseHead(intact)
	if !ok || h.count < 3 || !bytes.HasPrefix(intact[h.dataAt():], valueOf(0)) {
		t.Fatalf("the file begins with %+v: % x", h, intact[:32])
	}
	step := 1
	if testing.Short() {
		step = 7
	}
	for bit := 8 * h.dataAt(); bit >= 0; bit -= step {
		fs := whole.CrashClone(vfs.CrashCloneCfg{})
		file := must(fs.OpenReadWrite(name, vfs.WriteCategoryUnspecified))
		must(file.WriteAt([]byte{intact[bit/8] ^ 1<<(bit%8)}, int64(bit/8)))
		check(file.Close())
		f := openFolder(t, fs)
		if n := mend(t, f, fs, folderValues); n > h.count || bit == 8*h.dataAt() && (n != 1 || f.used.Load() || f.Faults() != 1) {
			t.Errorf("bit %d costs %d values, with %d faults", bit, n, f.Faults())
		}
	}
}

// Goal: also in a file that is set aside, a flipped bit costs one value and not its block. Method: flip one, and
// remove a table.
func TestFolder_SearchesADamagedBlock(t *testing.T) {
	fs := filled(t)
	name := named(fs, testDir, blobSuffix)[0]
	intact := must(io.ReadAll(must(fs.Open(name))))
	h, _ := parseHead(intact)
	file := must(fs.OpenReadWrite(name, vfs.WriteCategoryUnspecified))
	must(file.WriteAt([]byte{intact[h.dataAt()] ^ 1}, int64(h.dataAt())))
	check(errors.Join(file.Close(), fs.Remove(named(fs, testDir, ".sst")[0])))
	f := openFolder(t, fs)
	if bad := scrub(t, f, folderValues, 1); len(bad) != 1 || h.count < 2 || !f.used.Load() {
		t.Errorf("the values %v are damaged; the block has %d", bad, h.count)
	}
}

// Goal: a scrub finds a file that was removed while it is open, and saves its values. Method: read all values,
// remove the blob files and a table, scrub, and restart.
func TestFolder_WritesARemovedFileAgain(t *testing.T) {
	fs := filled(t)
	f := openFolder(t, fs)
	scrub(t, f, folderValues, 1)
	for _, name := range append(named(fs, testDir, blobSuffix), named(fs, testDir, ".sst")[0]) {
		check(fs.Remove(name))
	}
	if bad := scrub(t, f, folderValues, 1); len(bad) > 0 || f.Faults() == 0 {
		t.Fatalf("the values %v are damaged, with %d faults", bad, f.Faults())
	}
	if n := mend(t, f, fs, folderValues); n > 0 {
		t.Errorf("%d values are damaged", n)
	}
}

// Goal: notes outlast a restart and a torn write. Method: append a part of a record between two whole ones.
func TestFolder_KeepsNotes(t *testing.T) {
	fs := filled(t)
	f := openFolder(t, fs)
	f.AppendNote([]byte("1111"))
	f.AppendNote([]byte("2"))
	f.AppendNote([]byte("3333"))
	f.SyncNotes()
	f = openFolder(t, fs.CrashClone(vfs.CrashCloneCfg{}))
	if got := string(f.ReadNotes()); got != "11113333" {
		t.Errorf("it has %q", got)
	}
	if f.ReplaceNotes([]byte("3333")); string(f.ReadNotes()) != "3333" {
		t.Errorf("after their replacement it has %q", f.ReadNotes())
	}
}

// Goal: a power cut at any step of the replacement loses no value. Method: remove the tables, and copy the disk
// before each change.
func TestFolder_IsReplacedDespitePowerCuts(t *testing.T) {
	fs := filled(t)
	harms["remove"](fs, named(fs, testDir, ".sst")[0], 0)
	check(syncDir(fs, testDir))
	cuts := make(chan *vfs.MemFS, 4096)
	random := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	var copying sync.Mutex
	f := openFolder(t, errorfs.Wrap(fs, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if changes(op) && op.Kind != errorfs.OpFileWrite {
			copying.Lock()
			defer copying.Unlock()
			cuts <- fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 50 * random.IntN(3), RNG: random})
		}
		return nil
	})))
	if bad := scrub(t, f, folderValues, 1); len(bad) > 0 || !f.EndScrub() {
		t.Fatalf("the values %v are damaged, or some were not moved", bad)
	}
	check(errors.Join(f.DropSetAside(), f.Close()))
	if len(cuts) < 20 {
		t.Fatalf("there were only %d changes", len(cuts))
	}
	for k := range len(cuts) {
		after := openFolder(t, <-cuts)
		if bad := scrub(t, after, folderValues, 1); len(bad) > 0 {
			t.Fatalf("the cut before change %d costs the values %v", k, bad)
		}
		check(after.Close())
	}
}

// Goal: a disk without room for a second copy serves the values from the old files, and keeps those.
func TestFolder_MovesOnlyWithRoom(t *testing.T) {
	fs := filled(t)
	harms["remove"](fs, named(fs, testDir, "/MANIFEST")[0], 0)
	f := openFolder(t, fs)
	f.Fit(1<<20, folderValues*valueBytes/2)
	if bad := scrub(t, f, folderValues, 1); len(bad) > 0 || f.EndScrub() || f.engine.Load().InUse() {
		t.Fatalf("the values %v are damaged, or some were moved", bad)
	}
	f.Fit(1<<20, 2*folderValues*valueBytes)
	if scrub(t, f, folderValues, 1); !f.EndScrub() {
		t.Error("the values are not moved once there is room")
	}
}

// Goal: a sector that cannot be read costs only its values.
func TestFolder_OutlastsABadSector(t *testing.T) {
	fs := filled(t)
	name := named(fs, testDir, blobSuffix)[0]
	f := openFolder(t, badSector{fs, must(io.ReadAll(must(fs.Open(name))))[:64]})
	if bad := scrub(t, f, folderValues, 1); len(bad) == 0 || len(bad) > 2*sectorBytes/valueBytes+2 || !f.used.Load() {
		t.Errorf("the values %v are damaged", bad)
	}
}

// badSector cannot read the third sector of the file that begins with some bytes, whatever its name is.
type badSector struct {
	vfs.FS
	start []byte
}

func (b badSector) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	f, err := b.FS.Open(name, opts...)
	if start := make([]byte, len(b.start)); err == nil {
		if _, _ = f.ReadAt(start, 0); bytes.Equal(start, b.start) {
			return badFile{f}, nil
		}
	}
	return f, err
}

type badFile struct{ vfs.File }

func (f badFile) ReadAt(p []byte, off int64) (int, error) {
	if off < 3*sectorBytes && off+int64(len(p)) > 2*sectorBytes {
		return 0, syscall.EIO
	}
	return f.File.ReadAt(p, off)
}

// Goal: of two values with one length and hash, neither is taken for the other.
func TestDistinct_DropsForgedHashes(t *testing.T) {
	got := distinct([]place{{hash: 2, other: 1}, {hash: 1, other: 5}, {hash: 2, other: 2}, {hash: 1, other: 5, file: 1}, {hash: 3}})
	if len(got) != 2 || got[0].hash != 1 || got[1].hash != 3 {
		t.Errorf("%+v are kept", got)
	}
}
