package daemon

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"veche/wal"
)

// A predecessor is an earlier process with the same data directory, which may still be leaving.
// The zero value does not wait for one.
type predecessor struct {
	ctx   context.Context
	until time.Time
	log   *slog.Logger // nil once the wait was logged
}

// predecessor returns how long to wait for ports and the data directory. An embedded server
// waits if the directory was used before, since it outlives its application by a moment, and a
// supervisor restarts that at once.
func (c *Setup) predecessor(ctx context.Context, log *slog.Logger) *predecessor {
	if _, err := os.Lstat(filepath.Join(c.DataDir, "LOCK")); err != nil || !c.Embedded {
		return &predecessor{}
	}
	return &predecessor{ctx: ctx, until: time.Now().Add(predecessorMax), log: log}
}

// await calls open until it finds neither a port nor the directory in use, or the time is over,
// and returns its last error.
func (p *predecessor) await(open func() error) error {
	for {
		err := open()
		if !errors.Is(err, syscall.EADDRINUSE) && !errors.Is(err, wal.ErrLocked) || time.Now().After(p.until) {
			return err
		}
		if p.log != nil {
			p.log.Info("waiting for the previous process to leave the peer port", "err", err, "limit", predecessorMax)
			p.log = nil
		}
		select {
		case <-time.After(predecessorPause):
		case <-p.ctx.Done():
			return err
		}
	}
}
