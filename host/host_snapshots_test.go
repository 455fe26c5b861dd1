package host

import (
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"veche/internal/dev/testenv"
	"veche/wal"
)

// compacting is a state machine that only the command "compact" makes smaller.
type compacting struct{ tally }

func (*compacting) Shrinks(command []byte) bool { return string(command) == "compact" }

// plodding is a state machine whose snapshot is written in 100 steps of a millisecond. It reports how long that took.
type plodding struct {
	tally
	took chan time.Duration
}

func (p *plodding) Snapshot() func(io.Writer) error {
	return func(w io.Writer) (err error) {
		began := time.Now()
		for step := 0; step < 100 && err == nil; step++ {
			time.Sleep(time.Millisecond)
			_, err = w.Write([]byte{0})
		}
		p.took <- time.Since(began)
		return err
	}
}

// Goal: a snapshot leaves most of the time to requests, unless the log grows meanwhile and will need it.
func TestHost_SnapshotRestsUntilItIsNeeded(t *testing.T) {
	const every = 100_000
	for meanwhile, want := range map[int]time.Duration{every / 8: 500, every / 2: 100} {
		synctest.Test(t, func(t *testing.T) {
			machine := &plodding{took: make(chan time.Duration, 1)}
			v := newTown(t, 1, func(c *Config) { c.StateMachine, c.SnapshotBytes = machine, every })
			v.startAll()
			for _, bytes := range []int{every, meanwhile} {
				_, err := v.seats[0].h.Propose(timeLimit(t), make([]byte, bytes))
				testenv.Check(t, err)
			}
			if took := <-machine.took; took != want*time.Millisecond {
				t.Errorf("beside %d bytes of commands, the snapshot took %v", meanwhile, took)
			}
		})
	}
}

// A full log takes the renewals of leases, but they are no reason to try a failed snapshot again.
func TestHost_FailedSnapshotWaitsForWhatShrinks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := timeLimit(t)
		v := newTown(t, 1, func(c *Config) {
			c.StateMachine, c.SnapshotBytes = &compacting{}, 10_000
			c.Raft.MakesRoom = func([]byte) bool { return true }
		})
		var attempts atomic.Int64
		var room atomic.Bool
		fs := wal.NewMemFS()
		fs.Fail = func(op wal.Op, name string, _ int64) error {
			if room.Load() || op != wal.OpWrite || !strings.Contains(name, ".snap") {
				return nil
			}
			attempts.Add(1)
			return wal.ErrNoSpace
		}
		v.seats[0].fs = fs
		v.startAll()
		h := v.seats[0].h
		propose := func(command string) {
			if _, err := h.Propose(ctx, []byte(command)); err != nil {
				t.Fatal(err)
			}
			<-time.After(100 * time.Millisecond)
		}
		propose(strings.Repeat("x", 10_000))
		first := attempts.Load()
		for range 20 {
			propose("renew")
		}
		if n := attempts.Load(); n != first || !h.Status().SnapshotFailed {
			t.Fatalf("%d writes of snapshots have failed, %d of them before the renewals", n, first)
		}
		room.Store(true)
		if propose("compact"); h.Status().Snapshot == 0 {
			t.Error("no snapshot follows the command that makes room for it")
		}
	})
}

// Goal: if a snapshot does not fit on the disk, commands continue, and the next one that
// fits is saved. Method: a disk that refuses snapshots for a while.
func TestHost_SnapshotThatDoesNotFitIsMadeLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := timeLimit(t)
		var full atomic.Bool
		refused := make(chan struct{}, 1)
		v := newTown(t, 1, func(c *Config) { c.SnapshotBytes = 1000 })
		fs := wal.NewMemFS()
		fs.Fail = func(op wal.Op, name string, _ int64) error {
			if full.Load() && op == wal.OpWrite && strings.HasSuffix(name, ".snap.tmp") {
				select {
				case refused <- struct{}{}:
				default:
				}
				return wal.ErrNoSpace
			}
			return nil
		}
		v.seats[0].fs = fs
		full.Store(true)
		v.startAll()
		h := v.seats[0].h
		propose := func(k int) {
			if _, err := h.Propose(ctx, fmt.Append(nil, "x", k)); err != nil {
				t.Fatal(err)
			}
		}
		k := 0
		for waiting := true; waiting; k++ {
			propose(k)
			synctest.Wait()
			select {
			case <-refused:
				waiting = false
			default:
			}
		}
		if s := h.Status(); s.Snapshot != 0 {
			t.Fatalf("there is a snapshot at %d, and none was saved", s.Snapshot)
		}
		full.Store(false)
		for ; h.Status().Snapshot == 0; k++ {
			propose(k)
			<-time.After(10 * time.Millisecond)
		}
		v.stop(v.seats[0])
		v.start(v.seats[0])
		h = v.seats[0].h
		if err := h.Read(ctx, func(sm StateMachine) {
			if n := len(sm.(*tally).list); n != k {
				t.Errorf("%d commands after the restart, want %d", n, k)
			}
		}); err != nil {
			t.Fatal(err)
		}
	})
}

// Goal: the log stays small beside a small state, but a large state is not written again after
// every few commands. Method: with a state that keeps all commands, see when the next snapshot is
// due.
func TestSnapshots_AreAsRareAsTheStateIsLarge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newTown(t, 1, func(c *Config) { c.SnapshotBytesMin, c.SnapshotBytes = 1000, 1<<20 })
		v.startAll()
		ctx := timeLimit(t)
		h := v.leader(ctx).h
		for h.Status().Snapshot < 200 {
			if _, err := h.Propose(ctx, make([]byte, 100)); err != nil {
				t.Fatal(err)
			}
			<-time.After(time.Millisecond)
		}
		v.stop(v.seats[0])
		v.start(v.seats[0])
		again := v.seats[0].h
		v.stop(v.seats[0])
		if n, later := h.core.SnapshotEvery(), again.core.SnapshotEvery(); n < 19_000 || n != later {
			t.Errorf("the next snapshot is due after %d bytes, and after a restart after %d", n, later)
		}
	})
}
