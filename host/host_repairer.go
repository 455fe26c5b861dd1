package host

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"veche/internal/consensus/replica"
	"veche/raft"
)

const (
	// mendQueue is how many messages may wait for the repairer. The senders repeat those that are dropped.
	mendQueue = 1024
	// mendTimeout ends a proposal of the repairer, which repeats it if it is still needed.
	mendTimeout = 5 * time.Second
)

// A mendable Annex finds and repairs its damage.
type mendable interface {
	NewRepairer() replica.Repairer
	// Woken returns a channel that receives a value when the Repairer has work.
	Woken() <-chan struct{}
	// FileDamaged counts a finding of the scrubber.
	FileDamaged()
}

// mending connects the repairer with the other goroutines of a Host.
type mending struct {
	received chan raft.Message
	retry    chan struct{} // signals that a blocked batch is to be applied again
}

func newMending() mending {
	return mending{make(chan raft.Message, mendQueue), make(chan struct{}, 1)}
}

// pass passes messages to the repairer, without waiting.
func (m *mending) pass(ms []raft.Message) {
	for k := range ms {
		select {
		case m.received <- ms[k]:
		default:
		}
	}
}

// runRepairer lets the annex repair itself until the Host stops.
func (h *Host) runRepairer() {
	annex, ok := h.annex.(mendable)
	if !ok {
		return
	}
	var helpers sync.WaitGroup
	defer helpers.Wait()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	repairer, timer := annex.NewRepairer(), time.NewTimer(0)
	defer timer.Stop()
	for {
		var received []raft.Message
		select {
		case m := <-h.mending.received:
			received = append(received, m)
		case <-annex.Woken():
		case <-timer.C:
		case <-h.stop:
			return
		}
		for range len(h.mending.received) {
			received = append(received, <-h.mending.received)
		}
		if h.directory.deleted.Load() { // a scrub would take each file that is not open for damaged
			timer.Reset(directoryEvery)
			continue
		}
		status := h.latest()
		out := repairer.Mend(replica.MendInput{Now: h.now(), Status: &status.Status, Received: received,
			View: h.betweenEntries})
		h.carryOutMending(ctx, &out, &helpers)
		timer.Reset(time.Duration(out.Wake - h.now()))
	}
}

func (h *Host) carryOutMending(ctx context.Context, out *replica.Mending, helpers *sync.WaitGroup) {
	for _, n := range out.Notes {
		level := slog.LevelWarn
		if n.Grave {
			level = slog.LevelError
		}
		h.log.Log(ctx, level, n.Text, n.Details...)
	}
	if len(out.Send) > 0 {
		h.deliver(func(in *replica.Inbox) { in.Mended(h.group, out.Send) })
	}
	try := func(f func(context.Context)) {
		helpers.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, mendTimeout)
			defer cancel()
			f(ctx)
		})
	}
	for _, command := range out.Commands {
		try(func(ctx context.Context) { _, _ = h.Propose(ctx, command) })
	}
	if i := out.Skip; i != 0 {
		try(func(ctx context.Context) { _, _ = h.Change(ctx, replica.SkipBlocked(i)) })
	}
	if out.Retry {
		signal(h.mending.retry)
	}
	if out.Snapshot {
		signal(h.scrubbing.due)
	}
}

// awaitMending waits until a blocked batch is to be applied again. It reports whether the Host still runs.
func (h *Host) awaitMending() bool {
	select {
	case <-h.mending.retry:
		return true
	case <-h.stop:
		return false
	}
}
