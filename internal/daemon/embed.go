package daemon

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync/atomic"

	"google.golang.org/grpc"

	"veche/host"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/config"
)

// Embedded is a server inside a program that is its client. It leaves signals, systemd and the
// priority of the process to that program.
type Embedded struct {
	// Conn reaches the server without a socket, with the rights of a member. While the server
	// restarts, calls fail as they would over a network; then Conn connects again.
	Conn *grpc.ClientConn

	member atomic.Pointer[member] // the latest
	stop   context.CancelFunc
	done   chan struct{}
	err    error // set before done is closed
}

// Embed starts a server and returns once it serves, which may be before its cluster has a
// leader. settings must have Embedded set and be checked. ctx limits only the start: the server runs
// until Leave is called or it fails.
func Embed(ctx context.Context, settings *config.Config, log *slog.Logger) (*Embedded, error) {
	settings.LogNotes(log)
	cfg := newSetup(settings)
	m, err := startMember(ctx, cfg, log)
	if err != nil {
		return nil, err
	}
	e := &Embedded{done: make(chan struct{})}
	e.member.Store(m)
	e.Conn, err = cli.DialBy("embedded", func(ctx context.Context, network, addr string) (net.Conn, error) {
		return e.member.Load().dial(ctx, network, addr)
	}, cli.Lasting(ctx)...)
	if err != nil {
		return nil, errors.Join(err, m.leave())
	}
	ctx, e.stop = context.WithCancel(context.WithoutCancel(ctx))
	go func() {
		defer close(e.done)
		e.err = e.run(ctx, cfg, log)
	}()
	return e, nil
}

// run waits for the end of ctx or of the server, which it restarts after host.ErrSpoiled.
func (e *Embedded) run(ctx context.Context, cfg *setup, log *slog.Logger) error {
	for m := e.member.Load(); ; e.member.Store(m) {
		select {
		case <-ctx.Done():
		case <-m.host.Done():
		case err := <-m.served:
			m.served <- err
		}
		err := m.leave()
		if !errors.Is(err, host.ErrSpoiled) || ctx.Err() != nil {
			return err
		}
		if m, err = startMember(ctx, cfg, log); err != nil {
			return err
		}
	}
}

// MissingFounders returns a sentence about the founders that a first start waits for, or "".
func (e *Embedded) MissingFounders() string { return e.member.Load().missingFounders() }

// Done returns a channel that is closed when the server has stopped. Leave then returns why.
func (e *Embedded) Done() <-chan struct{} { return e.done }

// Leave closes Conn, hands leadership over and stops the server. It returns an error if the
// server had to stop or could not close its log, and may be called more than once.
func (e *Embedded) Leave() error {
	_ = e.Conn.Close() // fails only the second time
	e.stop()
	<-e.done
	return e.err
}
