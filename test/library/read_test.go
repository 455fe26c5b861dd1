package library

import (
	"context"
	"io"
	"testing"
	"time"

	"veche"
)

// Goal: Read and Snapshot rely on no clock, unless Config.LeaseReads is set. Method: the leader's
// machine is paused with its clock while the others go on, and is asked before its network is back.
func TestRead_AfterAPauseThatStopsTheClock(t *testing.T) {
	for _, byLease := range []bool{false, true} {
		bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
			for name := range w.Peers {
				w.Open(name, &register{}, veche.Config{LeaseReads: byLease})
			}
			propose(t, w.Nodes["a"], "old")
			<-time.After(time.Second)
			leader, other := w.Nodes["a"].Leader(), "a"
			if leader == other {
				other = "b"
			}
			paused := w.Member(leader)
			paused.Cut()
			paused.Freeze()
			paused.SetClockRate(0)
			propose(t, w.Nodes[other], "new")
			paused.SetClockRate(1)
			paused.Thaw()

			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			saved := make(chan error)
			go func() { saved <- w.Nodes[leader].Snapshot(ctx, io.Discard) }()
			read, backup := w.Nodes[leader].Read(ctx, func() {}), <-saved
			if (read == nil) != byLease || (backup == nil) != byLease {
				t.Errorf("with LeaseReads %v, Read of the old state returns %v, and Snapshot %v", byLease, read, backup)
			}
		})
	}
}
