package veche

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"veche/host"
	"veche/internal/dev/testenv"
	"veche/wal"
)

// spools returns the temporary files of a member.
func (w *ledgers) spools(name string) []string {
	names, _ := w.disk(name).List(w.dir)
	return slices.DeleteFunc(names, func(s string) bool { return !strings.HasPrefix(s, "spool-") })
}

// expectClean checks the state of all members, and that they have no temporary files.
func (w *ledgers) expectClean() {
	w.T.Helper()
	for name := range w.Peers {
		if w.expect(name); len(w.spools(name)) > 0 {
			w.T.Errorf("%s has the files %v", name, w.spools(name))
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
	for <-time.After(time.Minute); w.Nodes["a"].host.Status().LogBytes >= 1<<20; <-time.After(time.Second) {
		w.add("a", large("-"))
	}
}

// Goal: what is not a whole backup changes nothing, and does not reach the log.
func TestRestore_BadInputChangesNothing(t *testing.T) {
	withLedgers(t, "a", func(t *testing.T, w *ledgers) {
		file, _ := w.largeBackup(1)
		last := w.Nodes["a"].host.Status().LastIndex
		for _, size := range []int{0, 5, backupHeadBytes, backupHeadBytes + 3, backupHeadBytes + backupPartBytes, len(file) - 1} {
			if err := w.Nodes["a"].Restore(t.Context(), bytes.NewReader(file[:size])); err != errNoBackup {
				t.Errorf("%d bytes: %v", size, err)
			}
		}
		if err := w.Nodes["a"].Restore(t.Context(), rand.NewChaCha8([32]byte{})); err != errNoBackup {
			t.Errorf("endless noise: %v", err)
		}
		if err := w.Nodes["a"].Restore(t.Context(), io.MultiReader(bytes.NewReader(file), iotest.ErrReader(wal.ErrIO))); !errors.Is(err, wal.ErrIO) {
			t.Errorf("a failing reader: %v", err)
		}
		if w.expectClean(); w.Nodes["a"].host.Status().LastIndex != last {
			t.Error("the log has grown")
		}
	})
}

// Goal: a member without room for any of the files makes Restore fail, and nothing changes.
func TestRestore_FullDisk(t *testing.T) {
	testenv.Long(t)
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
		_, _ = w.Nodes["a"].apply(t.Context(), backupPart(1, 0, nil, partMore)) // as after backupLife
		w.expectClean()
	})
}

// Goal: a restore that fills the log ends if no snapshot fits, and the cluster takes commands again.
func TestRestore_NoRoomForSnapshots(t *testing.T) {
	testenv.Long(t)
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
		succeed(t, restore("a"))
		w.expectClean()
	})
}

// Goal: a restore waits for a slow snapshot, and leaves room in the log for other commands.
func TestRestore_WaitsForSnapshots(t *testing.T) {
	testenv.Long(t)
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
		if _, err := w.Nodes["a"].Propose(t.Context(), []byte(large("-"))); err != nil {
			t.Errorf("another command: %v", err)
		}
		close(slow)
		succeed(t, <-restored)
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
			_, err := w.Nodes["a"].apply(t.Context(), backupPart(1, 0, file, partMore))
			succeed(t, err)
			if w.expect("c"); damaged {
				w.disk("c").Rot("data/"+w.spools("c")[0], int64(bytes.Index(file, []byte("first"))), 1)
			}
			_, err = w.Nodes["a"].apply(t.Context(), append(raiseCommand(entryReplace), 1, 0, 0, 0, 0, 0, 0, 0))
			succeed(t, err)
			if got, err := w.read("c"); err == nil || !errors.Is(w.Nodes["c"].Close(t.Context()), errNotRestored) {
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
		w.Close("c")
		propose := func(entry []byte) {
			_, err := w.Nodes["a"].apply(t.Context(), entry)
			succeed(t, err)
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
		succeed(t, restore("b"))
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
		file, _ := w.backup()
		succeed(t, w.Nodes["a"].Restore(t.Context(), slowReader{bytes.NewReader(file)}))
		if w.Close("a"); strings.Count(w.Logs(), "reading a backup") < 3 || !strings.Contains(w.Logs(), "the backup is restored") {
			t.Error("the log lacks the progress or the end")
		}
	})
}
