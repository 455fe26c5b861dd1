package veche

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"veche/host"
	"veche/wal"
)

var (
	backupMiB     = flag.Int64("backup-mib", 72, "size of the backup that is restored in bounded memory")
	backupLogMiB  = flag.Int("backup-log-mib", 8, "Config.MaxLogBytes meanwhile; 0 for the default")
	backupMembers = flag.String("backup-members", "a", "the members that restore it")
)

// spools returns the temporary files of a member.
func (w *ledgers) spools(name string) []string {
	names, _ := w.disk(name).List(w.dir)
	return slices.DeleteFunc(names, func(s string) bool { return !strings.HasPrefix(s, "spool-") })
}

// expectClean checks the state of all members, and that they have no temporary files.
func (w *ledgers) expectClean() {
	w.t.Helper()
	for name := range w.Peers() {
		if w.expect(name); len(w.spools(name)) > 0 {
			w.t.Errorf("%s has the files %v", name, w.spools(name))
		}
	}
}

// largeBackup is backup for a state of some MiB, which a command then changes.
func (w *ledgers) largeBackup(mib int) (file []byte, restore func(name string) error) {
	w.add("a", slices.Repeat([]string{strings.Repeat("x", 1<<20)}, mib)...)
	defer w.add("a", "later")
	return w.backup()
}

// shortenLog opens the member a with the shortest log, and empties that.
func (w *ledgers) shortenLog() {
	w.cfg.MaxLogBytes = logBytesMin
	w.open("a")
	for <-time.After(time.Minute); w.nodes["a"].host.Status().LogBytes >= 1<<20; <-time.After(time.Second) {
		w.add("a", large("-"))
	}
}

// Goal: what is not a whole backup changes nothing, and does not reach the log.
func TestRestore_BadInputChangesNothing(t *testing.T) {
	withLedgers(t, "a", func(t *testing.T, w *ledgers) {
		file, _ := w.largeBackup(1)
		last := w.nodes["a"].host.Status().LastIndex
		for _, size := range []int{0, 5, backupHeadBytes, backupHeadBytes + 3, backupHeadBytes + backupPartBytes, len(file) - 1} {
			if err := w.nodes["a"].Restore(t.Context(), bytes.NewReader(file[:size])); err != errNoBackup {
				t.Errorf("%d bytes: %v", size, err)
			}
		}
		if err := w.nodes["a"].Restore(t.Context(), rand.NewChaCha8([32]byte{})); err != errNoBackup {
			t.Errorf("endless noise: %v", err)
		}
		if err := w.nodes["a"].Restore(t.Context(), io.MultiReader(bytes.NewReader(file), iotest.ErrReader(wal.ErrIO))); !errors.Is(err, wal.ErrIO) {
			t.Errorf("a failing reader: %v", err)
		}
		if w.expectClean(); w.nodes["a"].host.Status().LastIndex != last {
			t.Error("the log has grown")
		}
	})
}

// Goal: a member without room for any of the files makes Restore fail, and nothing changes.
func TestRestore_FullDisk(t *testing.T) {
	withLedgers(t, "a b c", func(t *testing.T, w *ledgers) {
		_, restore := w.largeBackup(2)
		for file := range int64(4) { // the copy, the parts, the state before the trial, and rebuildName
			var made atomic.Int64
			w.failWith(func(member string, op wal.Op, name string) error {
				if member == "a" && op == wal.OpCreate && strings.Contains(name, "spool-") && made.Add(1) > file {
					return wal.ErrNoSpace
				}
				return nil
			})
			if err := restore("a"); !errors.Is(err, wal.ErrNoSpace) {
				t.Errorf("file %d: %v", file, err)
			}
			w.expectClean()
		}
		w.noRoomFor("spool-", "c")
		if err := restore("a"); err == nil || !strings.Contains(err.Error(), "member c") || !strings.Contains(err.Error(), "no space") {
			t.Errorf("on another member: %v", err)
		}
		w.expectClean()
		w.failWith(func(member string, op wal.Op, name string) error {
			if member == "a" && op == wal.OpWrite && strings.Contains(name, ".wal") {
				return wal.ErrNoSpace
			}
			return nil
		})
		if err := restore("a"); !errors.Is(err, wal.ErrNoSpace) {
			t.Errorf("in the log: %v", err)
		}
		w.failWith(nil)
		w.open("a")
		_, _ = w.nodes["a"].apply(t.Context(), backupPart(1, 0, nil, partMore)) // as after backupLife
		w.expectClean()
	})
}

// Goal: a restore that fills the log ends if no snapshot fits, and the cluster takes commands again.
func TestRestore_NoRoomForSnapshots(t *testing.T) {
	withLedgers(t, "a", func(t *testing.T, w *ledgers) {
		_, restore := w.largeBackup(9)
		w.shortenLog()
		w.noRoomFor(".snap", "a")
		if err := restore("a"); !errors.Is(err, host.ErrLogFull) {
			t.Errorf("Restore returns %v", err)
		}
		w.expectClean()
		w.failWith(nil)
		<-time.After(15 * time.Second)
		w.ok(restore("a"))
		w.expectClean()
	})
}

// Goal: a restore waits for a slow snapshot, and leaves room in the log for other commands.
func TestRestore_WaitsForSnapshots(t *testing.T) {
	withLedgers(t, "a", func(t *testing.T, w *ledgers) {
		_, restore := w.largeBackup(8)
		w.shortenLog()
		slow, restored := make(chan struct{}), make(chan error)
		w.failWith(func(_ string, op wal.Op, name string) error {
			if op == wal.OpCreate && strings.Contains(name, ".snap") {
				<-slow
			}
			return nil
		})
		go func() { restored <- restore("a") }()
		<-time.After(time.Minute)
		if _, err := w.nodes["a"].Propose(t.Context(), []byte(large("-"))); err != nil {
			t.Errorf("another command: %v", err)
		}
		close(slow)
		w.ok(<-restored)
		w.expectClean()
	})
}

// Goal: a member whose copy of the backup is missing or damaged stops, and restores it at its next start.
func TestRestore_BadSpoolStopsTheMember(t *testing.T) {
	for _, damaged := range []bool{false, true} {
		withLedgers(t, "a b c", func(t *testing.T, w *ledgers) {
			file, _ := w.backup()
			w.add("a", "later")
			if !damaged {
				w.noRoomFor("spool-", "c")
			}
			_, err := w.nodes["a"].apply(t.Context(), backupPart(1, 0, file, partMore))
			w.ok(err)
			if w.expect("c"); damaged {
				w.disk("c").Rot("data/"+w.spools("c")[0], int64(bytes.Index(file, []byte("first"))), 1)
			}
			_, err = w.nodes["a"].apply(t.Context(), append(raiseCommand(entryReplace), 1, 0, 0, 0, 0, 0, 0, 0))
			w.ok(err)
			if got, err := w.read("c"); err == nil || !errors.Is(w.nodes["c"].Close(t.Context()), errNotRestored) {
				t.Errorf("c reads %q, %v", got, err)
			}
			w.failWith(nil)
			w.open("c")
			w.want = []string{"first"}
			w.expectClean()
		})
	}
}

// Goal: the parts that have arrived survive in snapshots. Method: in the middle of a restore one
// member restarts, and another gets the leader's snapshot.
func TestRestore_AcrossSnapshots(t *testing.T) {
	withLedgers(t, "a b c", func(t *testing.T, w *ledgers) {
		file, _ := w.backup()
		w.add("a", "later")
		w.close("c")
		propose := func(entry []byte) {
			_, err := w.nodes["a"].apply(t.Context(), entry)
			w.ok(err)
		}
		propose(backupPart(1, 0, file[:50], partMore))
		w.leaveBehind()
		w.open("b")
		w.open("c")
		if w.expect("c"); w.l["c"].restores != 1 {
			t.Fatalf("c has restored %d snapshots", w.l["c"].restores)
		}
		_, restore := w.backup() // which has the part, too
		propose(backupPart(1, 50, file[50:], partMore))
		propose(append(raiseCommand(entryReplace), 1, 0, 0, 0, 0, 0, 0, 0))
		w.want = []string{"first"}
		w.expectClean()
		w.ok(restore("b"))
		w.expectClean()
	})
}

// slowReader takes a second for each read of at most 16 bytes.
type slowReader struct{ io.Reader }

func (r slowReader) Read(p []byte) (int, error) {
	<-time.After(time.Second)
	return r.Reader.Read(p[:min(len(p), 16)])
}

// Goal: a slow source is waited for, and progress is logged.
func TestRestore_LogsProgress(t *testing.T) {
	withLedgers(t, "a", func(t *testing.T, w *ledgers) {
		var log bytes.Buffer
		w.cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
		w.open("a")
		file, _ := w.backup()
		w.ok(w.nodes["a"].Restore(t.Context(), slowReader{bytes.NewReader(file)}))
		if w.close("a"); strings.Count(log.String(), "reading a backup") < 3 || !strings.Contains(log.String(), "the backup is restored") {
			t.Errorf("the log is\n%s", &log)
		}
	})
}

// heapMeter keeps the largest live heap that it has seen.
type heapMeter struct {
	mu   sync.Mutex // guards: peak
	peak int64
}

func (h *heapMeter) look() int64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	runtime.GC()
	var s runtime.MemStats
	runtime.ReadMemStats(&s)
	h.peak = max(h.peak, int64(s.HeapAlloc))
	return h.peak
}

// blank is a state of so many zeros. It measures the heap whenever it is saved or restored.
type blank struct {
	size  int64
	heap  *heapMeter
	saved atomic.Int64
}

func (b *blank) Apply(Entry) (any, error) { return b.size, nil }

func (b *blank) Snapshot() func(io.Writer) error {
	b.heap.look()
	b.saved.Add(1)
	size := b.size
	return func(w io.Writer) (err error) {
		zeros := make([]byte, 64<<10)
		for ; size > 0 && err == nil; size -= int64(len(zeros)) {
			_, err = w.Write(zeros)
		}
		return err
	}
}

func (b *blank) Restore(r io.Reader) (err error) {
	b.heap.look()
	b.size, err = io.Copy(io.Discard, r)
	return err
}

// Goal: the memory of a restore depends on the limit of the log, and not on the backup or the state.
// Method: real files; the live heap is measured at each snapshot and each Restore, also of a start
// from a snapshot that has most of the backup.
func TestRestore_InBoundedMemory(t *testing.T) {
	names, dir, size, heap := strings.Fields(*backupMembers), t.TempDir(), *backupMiB<<20, new(heapMeter)
	size /= int64(unlessShort(1, 6))
	runtime.GC() // a second one empties the pools of earlier tests
	peers, before := freePeers(t, names...), heap.look()
	cfg := Config{Found: len(names) == 1, MaxLogBytes: *backupLogMiB << 20, Logger: quiet().Logger}
	if len(names) == 1 {
		peers[names[0]] = "127.0.0.1:0" // founds at once
	}
	ok := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	nodes, machines := make([]*Node, len(names)), make([]*blank, len(names))
	open := func(k int, size int64) {
		machines[k] = &blank{size: size, heap: heap}
		n, err := Open(filepath.Join(dir, names[k]), names[k], peers, machines[k], cfg)
		ok(err)
		nodes[k] = n
	}
	for k := range names {
		open(k, size)
		defer func() {
			if nodes[k] != nil {
				_ = nodes[k].Close(context.Background())
			}
		}()
	}
	r, w := io.Pipe()
	defer r.Close()
	go func() { w.CloseWithError(nodes[0].Snapshot(t.Context(), w)) }()
	file := bufio.NewReader(r)
	_, err := file.Peek(1) // the state is captured
	ok(err)
	for k, n := range nodes {
		ok(n.Read(t.Context(), func() { machines[k].size = min(size/3, 24<<20) }))
	}
	ok(nodes[0].Restore(t.Context(), file))
	saved := machines[0].saved.Load()
	ok(nodes[0].Close(t.Context()))
	nodes[0] = nil // with its log
	open(0, 0)
	for k, n := range nodes {
		if got, err := n.Propose(t.Context(), nil); got != size || err != nil {
			t.Errorf("%s has %v bytes, %v", names[k], got, err)
		}
	}
	log := min(int64(nodes[0].host.Status().LogBytesMax), max(int64(cfg.snapshotBytes(nil))*5/4, size/8)+trailBytes)
	used, allowed := (heap.look()-before)>>20, int64(len(names))*(2*log>>20+8)
	report := fmt.Sprintf("a backup of %d MiB took %d MiB of heap, of %d allowed, and %d captures", size>>20, used, allowed, saved)
	if t.Log(report); used > allowed || saved < 3 {
		t.Fail()
	}
}
