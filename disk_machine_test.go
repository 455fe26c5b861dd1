package veche

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"veche/host"
	"veche/internal/consensus/replica"
	"veche/internal/dev/testenv"
	"veche/wal"
)

// pages is what a ledger stores.
type pages struct {
	Words []string
	At    Position
}

// ledger is a DiskStateMachine that appends the first word of each command, and ignores those that
// begin with "-". It outlives its members. Only SetApplied syncs, and Restore is not atomic.
type ledger struct {
	mu sync.Mutex // guards: all below
	pages
	synced                      pages
	applies, restores, captures int
	unreleased                  int                // captures whose function was not called
	step                        func(string) error // may be nil; an error ends the call there
}

func (l *ledger) with(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
}

func (l *ledger) at(step string) error {
	if l.step == nil {
		return nil
	}
	return l.step(step)
}

func (l *ledger) Apply(e Entry) (_ any, err error) {
	l.with(func() {
		word, _, _ := strings.Cut(string(e.Data), " ")
		if l.applies++; e.Index <= l.At.Index {
			panic(fmt.Sprintf("%s has the index %d, and the ledger is at %d", word, e.Index, l.At.Index))
		}
		if err = l.at("apply " + word); err == nil && word[0] != '-' {
			l.Words, l.At.Index = append(slices.Clip(l.Words), word), e.Index
		}
	})
	return nil, err
}

func (l *ledger) Snapshot() func(io.Writer) error {
	var p pages
	l.with(func() { p, l.captures, l.unreleased = l.pages, l.captures+1, l.unreleased+1 })
	return func(w io.Writer) error {
		l.with(func() { l.unreleased-- })
		return json.NewEncoder(w).Encode(p)
	}
}

func (l *ledger) Restore(r io.Reader) error {
	var p pages
	if err := json.NewDecoder(r).Decode(&p); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.restores++
	for _, half := range []pages{l.pages, {p.Words, l.At}, p} {
		l.pages, l.synced = half, half
		if err := l.at("restore"); err != nil {
			return err
		}
	}
	return nil
}

func (l *ledger) Applied() (p Position, _ error) {
	l.with(func() { p = l.At })
	return p, nil
}

func (l *ledger) SetApplied(p Position) (err error) {
	l.with(func() {
		if err = l.at("set"); err == nil {
			l.At = p
			l.synced = l.pages
			err = l.at("set")
		}
	})
	return err
}

// inMemory is a ledger as a plain StateMachine, with the same snapshots.
type inMemory struct{ StateMachine }

// ledgers is a cluster whose members have a ledger each, and disks that can fail.
type ledgers struct {
	*cluster
	dir  string
	cfg  Config
	l    map[string]*ledger
	want []string

	mu   sync.Mutex // guards: fail
	fail func(member string, op wal.Op, file string) error
}

func withLedgers(t *testing.T, names string, f func(*testing.T, *ledgers)) {
	bed.Virtual(t, names, func(t *testing.T, c *cluster) {
		w := &ledgers{cluster: c, dir: "data", cfg: Config{Found: len(c.Peers) == 1}, l: map[string]*ledger{}}
		for name := range strings.FieldsSeq(names) {
			w.disk(name).Fail = func(op wal.Op, file string, _ int64) error {
				w.mu.Lock()
				fail := w.fail
				w.mu.Unlock()
				if fail == nil {
					return nil
				}
				return fail(name, op, file)
			}
			w.l[name] = &ledger{}
			w.open(name)
		}
		w.add("a", "first")
		f(t, w)
	})
}

func (w *ledgers) disk(name string) *wal.MemFS { return w.Member(name).Disk().(*wal.MemFS) }

func (w *ledgers) failWith(f func(member string, op wal.Op, file string) error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.fail = f
}

// noRoomFor has members find no room for the files whose names contain part.
func (w *ledgers) noRoomFor(part string, names ...string) {
	w.failWith(func(member string, op wal.Op, file string) error {
		if op == wal.OpCreate && strings.Contains(file, part) && slices.Contains(names, member) {
			return wal.ErrNoSpace
		}
		return nil
	})
}

// tryOpen closes a member and opens it with a machine. The counts of its ledger begin again.
func (w *ledgers) tryOpen(name string, sm StateMachine) (err error) {
	w.Close(name)
	l := w.l[name]
	l.with(func() { l.applies, l.restores, l.captures = 0, 0, 0 })
	_, err = w.TryOpen(w.dir, name, w.Peers, sm, w.cfg)
	return err
}

func (w *ledgers) open(name string) {
	w.T.Helper()
	succeed(w.T, w.tryOpen(name, w.l[name]))
}

func (w *ledgers) openInMemory(name string) {
	w.T.Helper()
	w.l[name] = &ledger{}
	succeed(w.T, w.tryOpen(name, inMemory{w.l[name]}))
}

func (w *ledgers) add(name string, commands ...string) {
	w.T.Helper()
	for _, c := range commands {
		_, err := w.Nodes[name].Propose(w.T.Context(), []byte(c))
		succeed(w.T, err)
		if word, _, _ := strings.Cut(c, " "); word[0] != '-' {
			w.want = append(w.want, word)
		}
	}
}

// unlessShort returns a size for the tests, or a smaller one for their run under the race detector.
func unlessShort(size, short int) int {
	if testing.Short() {
		return short
	}
	return size
}

// large returns a command that is long enough for a snapshot.
func large(word string) string { return word + " " + strings.Repeat("x", snapshotBytesMin) }

// leaveBehind has the members that run cut their logs.
func (w *ledgers) leaveBehind() {
	w.add("a", slices.Repeat([]string{large("-")}, 2+trailBytes/snapshotBytesMin)...)
	<-time.After(time.Second)
}

func (w *ledgers) read(name string) (words []string, err error) {
	ctx, cancel := context.WithTimeout(w.T.Context(), time.Minute)
	defer cancel()
	err = w.Nodes[name].Read(ctx, func() { words = w.l[name].Words })
	return words, err
}

// expect checks the state of members.
func (w *ledgers) expect(names ...string) {
	w.T.Helper()
	for _, name := range names {
		if got, err := w.read(name); !slices.Equal(got, w.want) || err != nil {
			w.T.Fatalf("%s reads %.20q, %v; want %.20q", name, got, err, w.want)
		}
	}
}

// expectCalls checks the state of a member, and how it got there since it was opened.
func (w *ledgers) expectCalls(name string, applies, restores int) {
	w.T.Helper()
	w.expect(name)
	if l := w.l[name]; l.applies != applies || l.restores != restores {
		w.T.Errorf("%s has applied %d commands and restored %d times, want %d and %d", name, l.applies, l.restores, applies, restores)
	}
}

// backup returns a backup, and a function that restores it on a member.
func (w *ledgers) backup() (file []byte, restore func(name string) error) {
	var b bytes.Buffer
	succeed(w.T, w.Nodes["a"].Snapshot(w.T.Context(), &b))
	words := slices.Clone(w.want)
	return b.Bytes(), func(name string) error {
		err := w.Nodes[name].Restore(w.T.Context(), bytes.NewReader(b.Bytes()))
		if err == nil {
			w.want = slices.Clone(words)
		}
		return err
	}
}

// crashAt cuts a member's power at the given step of its ledger, counting from 0.
func (w *ledgers) crashAt(name string, steps int) (crashed func() bool) {
	l := w.l[name]
	l.with(func() {
		l.step = func(string) error {
			if steps--; steps >= 0 {
				return nil
			}
			w.Member(name).Crash()
			return ErrDisk
		}
	})
	return func() (crashed bool) {
		l.with(func() { l.step, crashed = nil, steps < 0 })
		return crashed
	}
}

// Goal: a start passes a machine exactly what it lacks, and still replays the tokens.
func TestDisk_ReplaysOnlyTheRest(t *testing.T) {
	withLedgers(t, "a b c", func(t *testing.T, w *ledgers) {
		w.add("a", "x", large("-ends-the-snapshot"))
		<-time.After(time.Second)
		w.open("c")
		w.expectCalls("c", 0, 0)

		token := tokenOf(t, w.Nodes["c"])
		w.add("c", "y", "-", "z")
		w.Member("c").Kill()
		w.add("a", "missed", "too")
		w.open("c")
		w.expectCalls("c", 2, 0)
		if next := tokenOf(t, w.Nodes["c"]); next <= token || w.Nodes["c"].machine.Token != next {
			t.Errorf("the token %d follows %d", next, token)
		}

		w.add("c", "synced")
		succeed(t, w.Nodes["c"].Snapshot(t.Context(), io.Discard))
		w.add("c", "lost", "tail")
		w.Close("c")
		w.l["c"].pages = w.l["c"].synced
		w.open("c")
		w.expectCalls("c", 2, 0)

		w.l["c"] = &ledger{}
		w.open("c")
		w.expectCalls("c", 8, 1)
	})
}

// Goal: positions survive the jumps of Entry.Index, and a start repeats no restore of a backup.
func TestDisk_AfterRestoreAndRecover(t *testing.T) {
	withLedgers(t, "a", func(t *testing.T, w *ledgers) {
		_, restore := w.backup()
		w.add("a", "dropped")
		old := w.l["a"].pages
		succeed(t, restore("a"))
		w.open("a")
		w.expectCalls("a", 0, 0)
		w.add("a", "x")
		w.Close("a")
		<-time.After(time.Second)
		succeed(t, Recover("data", Config{Test: w.Member("a"), Logger: slog.New(slog.DiscardHandler)}))
		w.open("a")
		w.add("a", "y")
		w.expectCalls("a", 1, 0)
		w.open("a")
		w.expectCalls("a", 0, 0)

		index := w.l["a"].At.Index
		w.l["a"] = &ledger{pages: old}
		w.open("a")
		if w.expectCalls("a", 2, 1); w.l["a"].At.Index != index {
			t.Errorf("the last command has the index %d, and had %d", w.l["a"].At.Index, index)
		}
	})
}

// copyDir copies the directory of the member a.
func (w *ledgers) copyDir(dir string) {
	disk := w.disk("a")
	names, _ := disk.List(w.dir)
	succeed(w.T, disk.MkdirAll(dir))
	for _, name := range names {
		from, _ := disk.Open(w.dir + "/" + name)
		to, _ := disk.Create(dir + "/" + name)
		_, err := io.Copy(io.NewOffsetWriter(to, 0), io.NewSectionReader(from, 0, 1<<30))
		succeed(w.T, err)
	}
}

// Goal: Open refuses data that the log did not make, and leaves them alone. Method: an empty directory,
// another cluster's, and two earlier copies, before and after each has got a longer log.
func TestDisk_RefusesOtherData(t *testing.T) {
	withLedgers(t, "a", func(t *testing.T, w *ledgers) {
		w.Close("a")
		w.copyDir("closed")
		w.open("a")
		<-time.After(time.Second)
		w.copyDir("running")
		w.add("a", "x")
		own, want := w.l["a"], w.want
		for dir, why := range map[string]error{"empty": errOtherLog, "closed": errOtherLog, "running": errAhead} {
			for range 2 {
				w.dir = dir
				if err := w.tryOpen("a", own); !errors.Is(err, why) {
					t.Errorf("%s: %v", dir, err)
				}
				w.l["a"] = &ledger{}
				w.open("a")
				w.add("a", "1", "2", "3", "4", "5", "6")
			}
		}
		w.dir, w.l["a"], w.want = "data", own, want
		if err := w.tryOpen("a", &ledger{pages: pages{At: Position{Index: 2}}}); !errors.Is(err, errOtherLog) {
			t.Errorf("data from no log: %v", err)
		}
		for range unlessShort(runsMax+1, 1) {
			w.open("a")
		}
		w.expectCalls("a", 0, 0)
	})
}

// Goal: a power cut cannot leave a machine ahead of its log. Method: one member's log is not synced
// while the others commit.
func TestDisk_WaitsForItsLog(t *testing.T) {
	withLedgers(t, "a b c", func(t *testing.T, w *ledgers) {
		succeed(t, w.Nodes["a"].Transfer(t.Context(), "a"))
		w.expect("c")
		cut := make(chan struct{})
		w.failWith(func(member string, op wal.Op, _ string) error {
			if member == "c" && op == wal.OpSync {
				<-cut
			}
			return nil
		})
		w.add("a", "x", "y")
		<-time.After(100 * time.Millisecond)
		w.Member("c").Crash()
		close(cut)
		w.open("c")
		w.expectCalls("c", 2, 0)
	})
}

// Goal: a machine is kept while the leader repairs the log that it is ahead of.
func TestDisk_OutlastsADamagedLog(t *testing.T) {
	withLedgers(t, "a b c", func(t *testing.T, w *ledgers) {
		w.add("c", "rots", "x", "y")
		w.Close("c")
		const segment = "data/0000000000000001.wal"
		f, err := w.disk("c").Open(segment)
		succeed(t, err)
		all, _ := io.ReadAll(io.NewSectionReader(f, 0, 1<<30))
		w.disk("c").Rot(segment, int64(bytes.Index(all, []byte("rots"))), 1)
		w.open("c")
		if w.Nodes["c"].log.Salvaged() == nil {
			t.Fatal("the log is intact")
		}
		w.add("a", "z")
		w.expectCalls("c", 1, 0)
	})
}

// Goal: a scrub repairs the log of a lone member, and the file that says which data belong to it.
func TestDisk_ScrubRepairsItsFiles(t *testing.T) {
	withLedgers(t, "a", func(t *testing.T, w *ledgers) {
		w.add("a", "x", "y")
		for _, name := range []string{runsName, emptyName, "0000000000000001.wal"} {
			if !w.disk("a").Rot("data/"+name, 1, 1) {
				t.Fatalf("there is no %s", name)
			}
		}
		<-time.After(time.Minute + time.Second)
		w.Close("a")
		w.open("a")
		w.expectCalls("a", 0, 0)
		succeed(t, directory{w.disk("a"), "data"}.read(emptyName, func(io.Reader) error { return nil }))
	})
}

// Goal: a crash at any step of a restore leaves the member with the state of the others. Method: one
// run for each step, until the restore ends without a crash.
func TestDisk_CrashInARestore(t *testing.T) {
	backup := func(proposer string) func(*ledgers, func()) {
		return func(w *ledgers, arm func()) {
			_, restore := w.backup()
			w.add("c", "later")
			arm()
			_ = restore(proposer)
		}
	}
	for name, tc := range map[string]struct {
		steps int
		run   func(w *ledgers, arm func())
	}{
		"its own backup":   {13, backup("c")},
		"another's backup": {5, backup("a")},
		"the leader's snapshot": {5, func(w *ledgers, arm func()) {
			w.expect("c")
			w.Close("c")
			w.add("a", "missed")
			w.leaveBehind()
			arm()
			w.open("c")
		}},
	} {
		for step, again := 0, true; again; step += unlessShort(1, 6) {
			withLedgers(t, "a b c", func(t *testing.T, w *ledgers) {
				var crashed func() bool
				tc.run(w, func() { crashed = w.crashAt("c", step) })
				<-time.After(2 * time.Second)
				if again = crashed(); !again && step < tc.steps {
					t.Errorf("%s: there are only %d steps", name, step)
				}
				w.open("c")
				w.want, _ = w.read("a")
				w.add("a", "last")
				w.expect("a", "b", "c")
				w.open("c")
				w.expectCalls("c", 0, 0)
			})
		}
	}
}

// hesitant is a ledger whose Restore drops its data, waits a second, and hides any error.
type hesitant struct{ *ledger }

func (h hesitant) Restore(r io.Reader) error {
	h.with(func() { h.Words = nil })
	<-time.After(time.Second)
	_ = h.ledger.Restore(r)
	return nil
}

// Goal: a machine whose Restore was ended by Close is rebuilt, and however often that happens, it counts as no crash.
func TestDisk_CloseInARestore(t *testing.T) {
	withLedgers(t, "a b c", func(t *testing.T, w *ledgers) {
		w.add("c", "kept")
		_, restore := w.backup()
		l := w.Nodes["c"].machine.user.(*ledger)
		w.Close("c")
		succeed(t, restore("a"))
		for range 5 {
			succeed(t, w.tryOpen("c", hesitant{l}))
			<-time.After(800 * time.Millisecond)
			c := w.Nodes["c"]
			if err := c.Close(t.Context()); err != nil || c.machine.halted != ErrStopped {
				t.Fatalf("Close returns %v, and the machine has halted with %v", err, c.machine.halted)
			}
		}
		w.open("c")
		w.expect("a", "c")
	})
}

// Goal: no snapshot has commands beyond its index. Method: a member restarts with so much log that a
// snapshot is due in the middle of it; then it sends its snapshot to a machine in memory.
func TestDisk_NoSnapshotWhileAhead(t *testing.T) {
	withLedgers(t, "a b c", func(t *testing.T, w *ledgers) {
		w.expect("c")
		w.Close("c")
		w.noRoomFor(".snap", "a")
		for k := range 8 {
			w.add("a", large(fmt.Sprint(k)))
		}
		// A hand-over could tell a's disk that all is committed, and its replay would not stop in the middle.
		w.failWith(func(string, wal.Op, string) error { return wal.ErrIO })
		w.Close("a", "b")
		w.failWith(nil)
		w.open("a")
		<-time.After(time.Second)
		if l := w.l["a"]; l.unreleased != 0 {
			t.Errorf("%d abandoned captures were not released", l.unreleased)
		}
		if s := w.Nodes["a"].host.Status(); s.Snapshot != 0 || !s.SnapshotFailed {
			t.Errorf("the snapshot is at %d, and one was put off: %v", s.Snapshot, s.SnapshotFailed)
		}
		w.open("b")
		<-time.After(15 * time.Second)
		w.Close("b")
		w.openInMemory("c")
		w.expectCalls("c", 1, 1) // "first" is in its own log
	})
}

// Goal: a member changes from a machine in memory to one on disk, and back and forth.
func TestDisk_ReplacesAMachineInMemory(t *testing.T) {
	withLedgers(t, "a b c", func(t *testing.T, w *ledgers) {
		w.expect("c")
		stale := w.l["c"]
		for name := range w.Peers {
			w.openInMemory(name)
		}
		w.add("c", large("x"))
		<-time.After(time.Second)
		w.add("c", "y")
		for _, name := range []string{"a", "b", "c"} {
			if w.l[name] = (&ledger{}); name == "c" {
				w.l[name] = stale
			}
			w.open(name)
			w.expectCalls(name, 1, 1)
			w.open(name)
			w.expectCalls(name, 0, 0)
		}
	})
}

// Goal: a failing disk stops its member, is no result, and is no reason to skip a command.
// The error of a full disk needs no ErrDisk for that.
func TestDisk_ErrorStopsTheMember(t *testing.T) {
	marked, plain := fmt.Errorf("%w: %w", ErrDisk, errNoRoom), errors.Join(errNoRoom, &fs.PathError{Err: syscall.ENOSPC})
	for failure, failing := range map[error]string{marked: "apply x", errNoRoom: "set", plain: "apply x"} {
		withLedgers(t, "a", func(t *testing.T, w *ledgers) {
			w.Close("a")
			w.l["a"].step = func(step string) error {
				if step == failing {
					return failure
				}
				return nil
			}
			for start := range 5 {
				w.open("a")
				if start == 0 {
					if _, err := w.Nodes["a"].Propose(t.Context(), []byte("x")); !errors.Is(err, ErrUnknown) {
						t.Fatalf("%s: Propose returns %v", failing, err)
					}
				}
				<-w.Nodes["a"].Done()
				if err := w.Nodes["a"].Close(t.Context()); !errors.Is(err, errNoRoom) {
					t.Errorf("%s: the member has stopped with %v", failing, err)
				}
			}
			w.l["a"].step, w.want = nil, append(w.want, "x")
			w.open("a")
			w.expectCalls("a", 1, 0)
		})
	}
}

// Goal: a machine that has applied what the cluster skips is rebuilt, and the others are not.
// Method: a command kills two members; the third applies it, and is down or not when it is skipped.
func TestDisk_SkippedCommand(t *testing.T) {
	for _, down := range []bool{false, true} {
		withLedgers(t, "a b c", func(t *testing.T, w *ledgers) {
			for _, name := range []string{"a", "b"} {
				w.expect(name)
				w.l[name].with(func() {
					w.l[name].step = func(step string) error {
						if step == "apply poison" {
							w.Member(name).Kill()
							return fmt.Errorf("%w: %w", ErrDisk, replica.ErrLikeCrash)
						}
						return nil
					}
				})
			}
			succeed(t, w.Nodes["c"].Transfer(t.Context(), "c"))
			_, err := w.Nodes["c"].Propose(t.Context(), []byte("poison"))
			succeed(t, err)
			held := new(HeldError)
			for _, name := range []string{"a", "b"} {
				for starts := 0; starts == 0 || !errors.As(err, &held); starts++ {
					<-time.After(time.Second)
					w.open(name)
					if _, err = w.read(name); starts > 9 {
						t.Fatalf("%s does not wait: %v", name, err)
					}
				}
			}
			if <-time.After(time.Second); down {
				w.Close("c")
			} else if w.Nodes["c"].Leader() == "c" { // only a member that waits can skip
				succeed(t, w.Nodes["c"].host.Transfer(t.Context(), memberID("a")))
			}
			<-time.After(time.Second)
			succeed(t, w.Nodes[w.Nodes["a"].Leader()].Skip(t.Context(), uint64(held.Index)))
			w.add("a", "x")
			if down {
				w.open("c")
			}
			<-w.Nodes["c"].Done()
			if err := w.Nodes["c"].Close(t.Context()); !errors.Is(err, host.ErrSpoiled) {
				t.Errorf("c has stopped with %v", err)
			}
			w.open("c")
			w.expectCalls("c", 2, 1)
			for _, name := range []string{"a", "c"} {
				w.open(name)
				w.expectCalls(name, 0, 0)
			}
		})
	}
}

// Goal: a start does not take a backup for restored that an older release proposed in vain.
func TestDisk_RejectedBackupOfAnOlderRelease(t *testing.T) {
	withLedgers(t, "a", func(t *testing.T, w *ledgers) {
		file, _ := w.backup()
		s := spool{err: errNoRoom}
		file = bytes.Replace(file[:len(file)-4], []byte(`{"Words"`), []byte("no JSON"), 1)
		_, _ = s.Write(file)
		file = binary.LittleEndian.AppendUint32(file, s.sum)
		if _, err := w.Nodes["a"].apply(t.Context(), backupPart(1, 0, file, partRestore)); !errors.Is(err, errNotRestored) {
			t.Fatal(err)
		}
		_, _ = w.Nodes["a"].apply(t.Context(), backupPart(1, 0, nil, partMore))
		w.add("a", "x")
		w.open("a")
		if w.expect("a"); w.Nodes["a"].machine.Offset != 0 {
			t.Errorf("the offset is %d", w.Nodes["a"].machine.Offset)
		}
	})
}

// Goal: a large machine on disk is saved as seldom as the log's limit allows, which must hold a command.
func TestDisk_SnapshotsFollowTheLimitOfTheLog(t *testing.T) {
	got := []int{Config{}.snapshotBytes(&list{}), Config{}.snapshotBytes(&ledger{}), Config{MaxLogBytes: 1 << 30}.snapshotBytes(&list{})}
	if !slices.Equal(got, []int{64 << 20, 256 << 20, 512 << 20}) {
		t.Errorf("snapshots are due after %v bytes", got)
	}
	if _, err := (Config{MaxLogBytes: 512}).withDefaults(); err == nil {
		t.Error("a log of 512 bytes is accepted")
	}
}

// Goal: the members agree whatever happens in whichever order. Method: random commands, backups,
// crashes and losses, on machines with and without batches. Some batches are so slow that entries wait for them.
func TestDisk_Random(t *testing.T) {
	t.Run("without batches", func(t *testing.T) { harmLedgers(t, false) })
	t.Run("mixed", func(t *testing.T) { harmLedgers(t, true) })
}

func harmLedgers(t *testing.T, batches bool) {
	random := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	withLedgers(t, "a b c", func(t *testing.T, w *ledgers) {
		open := func(name string) {
			if takes := random.IntN(4); batches && (takes < 3 || name == "a") {
				w.openBulk(name, time.Duration(takes)*time.Millisecond)
			} else {
				w.open(name)
			}
		}
		open("a")
		open("b")
		_, restore := w.backup()
		for k := range unlessShort(100, 10) {
			name, count := []string{"b", "c"}[random.IntN(2)], 0
			if batches {
				count = []int{0, 0, 10, 40}[random.IntN(4)]
			}
			crashed := w.crashAt(name, random.IntN(6+4*count))
			w.burst("a", numbered(k, count)...)
			if count > 0 {
				w.write("a", count, 10*time.Millisecond)
			}
			w.add("a", fmt.Sprint(k), "-")
			switch random.IntN(12) {
			case 0, 1:
				w.add("a", large("large"))
			case 2, 3:
				succeed(t, restore("a"))
			case 4:
				_, restore = w.backup()
			}
			<-time.After(time.Duration(random.IntN(5)) * time.Millisecond)
			if !crashed() {
				continue
			}
			switch w.Close(name); random.IntN(4) {
			case 0:
				w.l[name] = &ledger{}
			case 1, 2:
				w.l[name].pages = w.l[name].synced
			}
			open(name)
			<-time.After(time.Second) // so that a is not left without a majority
			w.expect(name)
		}
		w.expect("a", "b", "c")
	})
}
