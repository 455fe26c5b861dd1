package daemon

import (
	"context"
	"time"

	"veche/host"
	"veche/internal/daemon/datadir"
)

// readyPause is the time between two looks at whether this member has caught up.
const readyPause = 20 * time.Millisecond

// MeansToVote reports whether this server has joined in order to vote.
func (n *Node) MeansToVote() bool {
	return n.m.cfg.Join != "" && !n.m.cfg.Learner || n.m.cfg.Assigned != nil
}

// noteReady waits until this member has caught up with a leader, so that writes can succeed, or until ctx ends.
func (m *Member) noteReady(ctx context.Context) {
	if !m.cfg.ReadyLine && !datadir.Exists(m.cfg.DataDir, datadir.EtcdKeptName) {
		return
	}
	if !awaitReady(ctx, m.Host) {
		return
	}
	if err := datadir.MarkOutdated(m.cfg.DataDir); err != nil {
		m.Log.Warn("the data directory does not record that the earlier files in it are outdated", "err", err)
	}
	if m.cfg.ReadyLine {
		m.Log.Info("ready to serve client requests") // test containers and scripts wait for these words
	}
}

// A reader is what awaitReady needs of a host.
type reader interface {
	Brief() host.Brief
	Read(context.Context, func(host.StateMachine)) error
	Err() error
}

// awaitReady reports whether a member has caught up before ctx has ended. It may have caught up with its own removal.
func awaitReady(ctx context.Context, h reader) bool {
	for h.Brief().Joining || h.Read(ctx, func(host.StateMachine) {}) != nil {
		select {
		case <-time.After(readyPause):
		case <-ctx.Done():
			return false
		}
	}
	return h.Err() == nil
}
