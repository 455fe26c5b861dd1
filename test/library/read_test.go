package library

import (
	"context"
	"io"
	"log/slog"
	"testing"
	"time"

	"veche"
)

// Goal: Read and Snapshot rely on no clock, unless Config.LeaseReads is set. Method: the leader's
// machine is paused with its clock while the others go on, and is asked before its network is back.
func TestRead_AfterAPauseThatStopsTheClock(t *testing.T) {
	for _, byLease := range []bool{false, true} {
		virtual(t, func(t *testing.T, w *trio) {
			for name := range w.Peers() {
				w.openWith(t, "data", name, w.Peers(), &register{}, veche.Config{LeaseReads: byLease})
			}
			propose(t, w.n["a"], "old")
			<-time.After(time.Second)
			leader, other := w.n["a"].Leader(), "a"
			if leader == other {
				other = "b"
			}
			paused := w.Member(leader)
			paused.Cut()
			paused.Freeze()
			paused.SetClockRate(0)
			propose(t, w.n[other], "new")
			paused.SetClockRate(1)
			paused.Thaw()

			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			saved := make(chan error)
			go func() { saved <- w.n[leader].Snapshot(ctx, io.Discard) }()
			read, backup := w.n[leader].Read(ctx, func() {}), <-saved
			if (read == nil) != byLease || (backup == nil) != byLease {
				t.Errorf("with LeaseReads %v, Read of the old state returns %v, and Snapshot %v", byLease, read, backup)
			}
		})
	}
}

// openWith opens a member in a directory of its machine, with settings.
func (w *trio) openWith(t *testing.T, dir, name string, peers map[string]string, sm veche.StateMachine, cfg veche.Config) *veche.Node {
	t.Helper()
	cfg.Test, cfg.Logger = w.Member(name), slog.New(slog.NewTextHandler(&w.log, nil))
	n, err := veche.Open(dir, name, peers, sm, cfg)
	if err != nil {
		t.Fatal(err)
	}
	w.n[name] = n
	return n
}

// propose proposes a command that must succeed, and returns its value.
func propose(t *testing.T, n *veche.Node, command string) any {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	value, err := n.Propose(ctx, []byte(command))
	if err != nil {
		t.Fatal(err)
	}
	return value
}
