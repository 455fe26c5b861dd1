package daemon

import (
	"context"
	"log/slog"

	"veche/internal/daemon/config"
	"veche/raft"
)

// The test bed imports this package, so tests that run servers are in package daemon_test. This file has what they see of the inside.

var (
	Certs      = certs
	MustRefuse = mustRefuse
)

// StartAndLeave starts a server, which leaves at once. It returns its name, and whether it has founded a cluster.
func StartAndLeave(ctx context.Context, settings *config.Config, log *slog.Logger) (name string, founded bool, err error) {
	cfg := NewSetup(settings)
	m, err := StartMember(ctx, cfg, log, unextended)
	if err == nil {
		err = m.Leave()
	}
	return cfg.Name, cfg.Found, err
}

// CheckImported returns the error of a server that finds an imported snapshot on its disk.
func CheckImported(ctx context.Context, settings *config.Config, disk *raft.Restored) error {
	return NewSetup(settings).checkImported(ctx, disk)
}
