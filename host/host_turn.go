package host

import (
	"sync"
	"time"

	"veche/internal/consensus/replica"
	"veche/raft"
)

// To wake the loop's goroutine costs more than a turn does. So while that sleeps, the writer and a caller of
// Receive may take a turn as its guests. "The loop" is whichever goroutine holds turning.mu.

// turning is the state of the loop between two turns.
type turning struct {
	// mu guards what only the loop uses. The loop's goroutine releases it only while it sleeps, so it is
	// locked before the first turn and after the last.
	mu    sync.Mutex
	out   replica.Effects
	timer *time.Timer
	wake  raft.Time // for which the timer is set, or 0
}

// runLoop takes turns until the Host is to stop. Start has locked turning.mu for it.
func (h *Host) runLoop() {
	t := &h.turning
	t.timer = time.NewTimer(0)
	defer t.timer.Stop()
	for {
		if h.takeTurn(false) {
			continue
		}
		t.mu.Unlock()
		expired := false
		select {
		case <-h.signal:
		case <-t.timer.C:
			expired = true
		case <-h.stop:
		}
		if t.mu.Lock(); expired {
			t.wake = 0
		}
		if h.stopping() {
			h.endLoop(&t.out)
			return
		}
	}
}

// deliverAndTurn is deliver, but takes the turn itself if the loop's goroutine sleeps.
func (h *Host) deliverAndTurn(add func(*replica.Inbox)) {
	if !h.turning.mu.TryLock() {
		h.deliver(add)
		return
	}
	defer h.turning.mu.Unlock()
	h.mu.Lock()
	add(&h.in)
	h.mu.Unlock()
	if !h.stopping() && h.takeTurn(true) {
		signal(h.signal)
	}
}

// takeTurn processes the inbox, and sets the timer. It reports whether another turn must follow at once.
func (h *Host) takeTurn(guest bool) (again bool) {
	t, out := &h.turning, &h.turning.out
	asked := h.takeInbox(guest)
	now, eager := h.clocks.now()
	h.loop.Turn(now, eager, out)
	h.checkProgress(now, out)
	h.counters.turns.Add(1)
	h.noteSoleCommit()
	h.leisure.Store(h.core.SnapshotMayRest())
	// The lease must end before a message is sent that lets another member lead.
	h.renewLease()
	h.publish(now, out.Changed)
	h.watchMachine(now, out)
	h.carryOut(out)
	h.queueRenewal()
	h.limitReplay()
	h.judging.endDiskTests()
	for _, a := range asked {
		close(a)
	}
	if h.moreToDo() {
		return true
	}
	if out.Wake != t.wake || t.wake == 0 {
		t.wake = out.Wake
		t.timer.Reset(max(0, time.Duration(out.Wake-h.now())))
	}
	return false
}

// takeInbox moves the contents of the inbox to the Loop. It returns the channels to close after the turn.
// A guest leaves new requests behind unless one may be canceled, since post is still collecting them for one batch.
func (h *Host) takeInbox(guest bool) (asked []chan struct{}) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if guest && len(h.turns) == 0 {
		h.loop.TakeAllButRequests(&h.in)
	} else {
		h.loop.Take(&h.in)
	}
	asked, h.turns, h.wantApply = h.turns, nil, false
	return asked
}

// moreToDo reports whether the loop must take another turn at once: batches wait for the
// applier, which has finished some since the last turn began.
func (h *Host) moreToDo() bool {
	if !h.loop.Blocked() {
		return false
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.wantApply = true
	return h.in.AnyApplied()
}
