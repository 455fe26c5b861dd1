package steward

import (
	"context"
	"time"

	"veche/internal/rules/election"
)

// Leader is a voter in this process, as far as it may be Raft's leader.
type Leader interface {
	// Leadership must not wait.
	Leadership() election.Leadership
	// TransferLeadership transfers leadership to a voter, unless that could take too long for a lease with the TTL.
	TransferLeadership(ctx context.Context, to uint64, ttl time.Duration) error
}

// transferLeadership keeps Raft's leadership off the machine of a master; see election.Transfer.
func (l *loop) transferLeadership(now election.Time) {
	leader := l.leader
	if leader == nil {
		return
	}
	to := l.transfer.Step(now, l.rules, leader.Leadership())
	if to == 0 {
		return
	}
	go func() {
		err := leader.TransferLeadership(l.ctx, to, l.cfg.TTL)
		l.post(func() {
			if l.transfer.Tried(l.now()); err != nil {
				l.cfg.Log.Info("Raft's leader stays on the master's machine, so a failover after its loss takes a "+
					"little longer", "why", err)
			} else {
				l.cfg.Log.Info("moved Raft's leadership off the master's machine, which speeds up a failover")
			}
		})
	}()
}
