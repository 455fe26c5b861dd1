package service

import (
	"context"
	"sync"
	"time"

	"veche/host"
	"veche/raft"
)

// A plain watch and a wait for a lock outlast a Refusal, as they outlast a stall of etcd. But a member that lacks
// room may apply nothing for days. Its waiters would renew their leases at other members, and block all behind them.
// etcd exits when its disk is full. So they end too, once the others have gone on without this member for pauseMax.

// leftBehind measures for how long the others have gone on during the present pause.
type leftBehind struct {
	mu     sync.Mutex // guards all below
	missed time.Duration
	seen   time.Time       // when they were last seen to go on; zero if they did not at the latest look
	ctx    context.Context // nil until a client needs it
	end    context.CancelCauseFunc
}

// UntilLeftBehind returns a context for a request that outlasts a Refusal. It ends with the cause host.ErrNoRoom.
func (s *Service) UntilLeftBehind() context.Context {
	b := &s.leftBehind
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.ctx == nil {
		b.ctx, b.end = context.WithCancelCause(context.Background())
	}
	return b.ctx
}

// checkPause ends the contexts of UntilLeftBehind if that is due.
func (s *Service) checkPause() {
	paused := s.NoRoom()
	goOn := paused && othersGoOn(s.State())
	b, now := &s.leftBehind, time.Now()
	b.mu.Lock()
	defer b.mu.Unlock()
	if !paused {
		b.missed = 0
	}
	if !goOn {
		b.seen = time.Time{}
		return
	}
	if !b.seen.IsZero() {
		b.missed += now.Sub(b.seen)
	}
	if b.seen = now; b.missed >= pauseMax && b.ctx != nil {
		b.end(host.ErrNoRoom)
		b.ctx = nil
	}
}

// othersGoOn reports whether another member leads, and a majority acknowledges its entries.
// A member that waits for a damaged value still does that.
func othersGoOn(st State) bool {
	return st.Leader != 0 && st.Leader != st.Self && st.Config.Majority(func(id raft.NodeID) bool {
		r := st.Rooms[id]
		return !r.Silent && (r.Paused == 0 || r.Damaged)
	})
}
