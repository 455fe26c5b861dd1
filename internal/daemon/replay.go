package daemon

import (
	"context"
	"log/slog"
	"time"

	"veche/host"
	"veche/internal/daemon/datadir"
	"veche/raft"
)

// awaitReplay waits until the store is as new as it was before the restart, as far as this server
// can know. last is the last entry on its disk. It returns false if the server is to stop instead.
func (m *Member) awaitReplay(ctx context.Context, last raft.Index) bool {
	progress := time.NewTicker(replayProgressEvery)
	defer progress.Stop()
	for {
		select {
		case <-progress.C:
			m.Log.Info("replaying the log before serving clients", "applied", uint64(m.Host.Status().Applied), "last",
				uint64(last))
		case <-m.Host.Replayed():
			m.awaitTail(ctx, last)
			return ctx.Err() == nil && m.Host.Err() == nil
		case <-m.Host.Done():
			return false
		case <-ctx.Done():
			return false
		}
	}
}

// awaitTail asks the leader about the entries after the disk's commit index, which may have been
// acknowledged just before a crash. The wait is limited, since operators need the status and the
// data of a server most when it has no quorum.
func (m *Member) awaitTail(ctx context.Context, last raft.Index) {
	if s := m.Host.Status(); s.Applied >= last || s.Replaying {
		return // while Replaying, package server answers no read by itself
	}
	ctx, cancel := context.WithTimeout(ctx, min(tailWaitMax, tailWaitMin+2*m.cfg.ElectionTimeout.Max))
	defer cancel()
	err := m.Host.Read(ctx, func(host.StateMachine) {})
	if applied := m.Host.Status().Applied; err != nil && applied < last {
		m.Log.Warn("no leader has confirmed the last entries of the log; serializable reads lack them until one does",
			"applied", uint64(applied), "last", uint64(last), "err", err)
	}
}

// logProgress returns a Progress that logs the beginning of each step, and then a line now and then.
func logProgress(log *slog.Logger) datadir.Progress {
	var current string
	var next time.Time
	return func(step string, done, total int64) {
		if now := time.Now(); step != current || now.After(next) {
			log.Info(step, "bytes", done, "total", total)
			current, next = step, now.Add(replayProgressEvery)
		}
	}
}
