package service

import (
	"context"
	"errors"
	"slices"
	"time"

	"veche/host"
	"veche/internal/consensus/capacity"
	"veche/internal/state/store"
	"veche/raft"
)

// propose replicates a command of the actor of ctx, and returns the store's result and the term in
// which it was committed. The store checks the rights.
//
// While authentication is disabled the command names no actor, so that older members can apply it.
// If it is enabled meanwhile, the store refuses the command as anonymous, and it is sent again.
func (s *Service) propose(ctx context.Context, command []byte) (*store.Result, raft.Term, error) {
	return s.write(ctx, command, capacity.Growth{})
}

// write is propose for a command that may grow the store by some bytes.
func (s *Service) write(ctx context.Context, command []byte, growth capacity.Growth) (*store.Result, raft.Term, error) {
	if len(command) > s.cfg.RequestBytes {
		return nil, 0, host.ErrTooLarge
	}
	return s.replicateAs(ctx, command, growth)
}

// proposeOwn is propose for a command of this server itself, to which the limit for requests does not apply.
func (s *Service) proposeOwn(command []byte) (*store.Result, raft.Term, error) {
	return s.replicateAs(s.cfg.Running, command, capacity.Growth{})
}

// replicateAs replicates a command with the actor of ctx.
func (s *Service) replicateAs(
	ctx context.Context, command []byte, growth capacity.Growth,
) (*store.Result, raft.Term, error) {
	who := actorOf(ctx)
	if !s.Auth().Enabled && !who.Guest {
		res, term, err := s.replicate(ctx, command, growth)
		if err != store.ErrUserEmpty {
			return res, term, err
		}
	}
	if err := s.permit(ctx, who, store.Rights.Identified); err != nil { // strangers write nothing to the log
		return nil, 0, err
	}
	return s.replicate(ctx, store.EncodeAs(who, command), growth)
}

// growthOf returns the most by which a command makes the store larger, as this member has it.
func (s *Service) growthOf(c store.Command) capacity.Growth {
	if !c.KeepsValues() {
		return capacity.Growth{Bytes: c.Growth(), Leased: isLeased(c)}
	}
	return s.growthWithKept(c)
}

// isLeased reports whether all that a command adds ends with a client lease.
func isLeased(c store.Command) bool {
	return c.Tree == nil && !putsForGood(store.Op{Put: c.Put, Txn: c.Txn})
}

// putsForGood reports whether an operation has a put without a client lease.
func putsForGood(o store.Op) bool {
	if o.Txn != nil {
		return slices.ContainsFunc(o.Txn.Then, putsForGood) || slices.ContainsFunc(o.Txn.Else, putsForGood)
	}
	return o.Put != nil && o.Put.Lease == 0
}

func (s *Service) growthWithKept(c store.Command) (g capacity.Growth) {
	s.View(func(st *store.Store) {
		size, large := st.GrowthOf(&c)
		g = capacity.GrowthOf(c.Growth(), size, large)
	})
	if s.disk == nil {
		return capacity.Growth{Bytes: g.Bytes + g.Kept}
	}
	return g
}

// replicate is write for a command that names its actor, if it needs one.
func (s *Service) replicate(ctx context.Context, command []byte, growth capacity.Growth) (*store.Result, raft.Term, error) {
	s.pending.Add(1)
	defer s.pending.Add(-1)
	var hold requestHold
	defer hold.release()
	var res host.Result
	err := s.runRequest(ctx, false, func(ctx context.Context) (err error) {
		res, err = s.proposeWhenRoom(ctx, command, growth, &hold)
		return err
	})
	if err != nil {
		s.proposalsFailed.Add(1)
		return nil, 0, err
	}
	answer := res.Value.(*store.Result) // Machine.Apply returns nothing else
	if answer.Err != nil {
		return nil, 0, answer.Err
	}
	if err := s.sortResult(ctx, answer); err != nil {
		return nil, 0, err
	}
	return answer, res.Term, s.load(context.WithoutCancel(ctx), answer, &hold)
}

// proposeWhenRoom is the one loop in which a write waits: for the writes before it, for a renewal of the
// quota, for garbage to be freed, or for the snapshot that shortens a full log. Nothing has changed if
// it returns store.ErrNoSpace, host.ErrOverloaded or host.ErrLogFull.
func (s *Service) proposeWhenRoom(ctx context.Context, command []byte, growth capacity.Growth, hold *requestHold) (res host.Result, err error) {
	if err := s.deletable(command); err != nil {
		return res, err
	}
	for pause, current := roomPauseMin, false; ; pause = min(2*pause, roomPauseMax) {
		freed, why := s.room.freed, host.ErrOverloaded
		switch s.admit(growth, current) {
		case capacity.Refuse:
			return res, store.ErrNoSpace
		case capacity.Accept:
			hold.take(s.disk)
			res, err = s.cfg.Node.Propose(ctx, command)
			refused := err == nil && growth.Bytes != 0 && res.Value.(*store.Result).Err == store.ErrNoSpace // others were quicker
			s.release(growth, err == nil && !refused)
			if errors.Is(err, host.ErrLogFull) && s.awaitsLog() {
				freed, why = nil, err
			} else if !refused {
				return res, err
			}
			hold.release() // it would keep the garbage that it may wait for
			current = true
		case capacity.Wait:
			if !current { // an acknowledged compaction may have made room; this also waits for a leader
				if err := s.cfg.Node.Read(ctx, func(host.StateMachine) {}); err != nil {
					return res, err
				}
				current = true
				continue
			}
		}
		if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) < 2*pause {
			return res, why // the outcome of an attempt that is cut short would be unknown
		}
		select {
		case <-freed:
		case <-time.After(pause):
		case <-ctx.Done():
			return res, why
		}
	}
}

// admit is capacity.Member.Admit under the limits of the present leader.
func (s *Service) admit(growth capacity.Growth, current bool) capacity.Action {
	if growth.Bytes == 0 {
		return capacity.Accept
	}
	r, leader, now := s.room, s.cfg.Node.Brief().Leader, raft.Time(0)
	if current {
		s.learn()
		now = r.now()
	}
	m := r.lock()
	defer r.mu.Unlock()
	action := m.Admit(growth, leader, current, now)
	if action == capacity.Wait {
		r.wakeIfDue()
	}
	return action
}

func (s *Service) release(growth capacity.Growth, applied bool) {
	if growth.Bytes != 0 {
		s.room.with(func(m *capacity.Member) { m.Release(growth, applied) })
		notify(s.room.freed)
	}
}

// awaitsLog reports whether a write waits for room in the log. Fast clients fill a small log before its
// snapshot is saved.
func (s *Service) awaitsLog() (waits bool) {
	if !s.State().SnapshotFailed {
		s.room.with(func(m *capacity.Member) { waits = m.Memory != 0 && m.Waits(capacity.LogTimeout, s.room.now()) })
	}
	return waits
}
