package steward

import (
	"context"
	"time"

	"veche/internal/rules/election"
)

// Leader is a voter in this process, as far as it may be Raft's leader.
type Leader interface {
	// Reign must not wait.
	Reign() election.Reign
	// StepAside transfers leadership to a voter, unless that could take too long for a lease with the TTL.
	StepAside(ctx context.Context, to uint64, ttl time.Duration) error
}

// stepAside keeps Raft's leadership off the machine of a master; see election.Aside.
func (l *loop) stepAside(now election.Time) {
	leader := l.leader
	if leader == nil {
		return
	}
	to := l.aside.Step(now, l.rules, leader.Reign())
	if to == 0 {
		return
	}
	go func() {
		err := leader.StepAside(l.ctx, to, l.cfg.TTL)
		l.post(func() {
			if l.aside.Tried(l.now()); err != nil {
				l.cfg.Log.Info("Raft's leadership stays on the master's machine", "why", err)
			} else {
				l.cfg.Log.Info("moved Raft's leadership off the master's machine")
			}
		})
	}()
}
