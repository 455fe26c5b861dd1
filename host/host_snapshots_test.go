package host

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"veche/internal/dev/testenv"
	"veche/wal"
)

// compacting is a state machine that only the command "compact" makes smaller.
type compacting struct{ tally }

func (*compacting) Shrinks(command []byte) bool { return string(command) == "compact" }

// A full log takes the renewals of leases, but they are no reason to try a failed snapshot again.
func TestHost_FailedSnapshotWaitsForWhatShrinks(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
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
