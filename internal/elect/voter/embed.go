package voter

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc"

	"veche/host"
	"veche/internal/daemon"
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

	looked    chan struct{} // closed once it is known whether the voter has to take its seat again
	look      func()        // closes that
	returning atomic.Bool   // it has to, or had to
}

// Embed starts a server and returns once it serves, which may be before its cluster has a
// leader. settings must have Embedded set and be checked. ctx limits only the start: the server runs
// until Leave is called or it fails.
func Embed(ctx context.Context, settings *config.Config, log *slog.Logger) (*Embedded, error) {
	settings.LogNotes(log)
	cfg := newSetup(settings)
	if log = Lower(log, isRoutine); cfg.isListed() {
		log = Lower(log, func(r slog.Record) bool { return ofRejoin(r) || cfg.isOutdone(r) })
	}
	m, err := startMember(ctx, cfg, log)
	if err != nil {
		return nil, err
	}
	e := &Embedded{done: make(chan struct{}), looked: make(chan struct{})}
	e.look = sync.OnceFunc(func() { close(e.looked) })
	e.member.Store(m)
	e.Conn, err = cli.DialBy("embedded", func(ctx context.Context, network, addr string) (net.Conn, error) {
		return e.member.Load().DialGRPC(ctx, network, addr)
	}, cli.Lasting(ctx)...)
	if err != nil {
		return nil, errors.Join(err, m.Leave())
	}
	ctx, e.stop = context.WithCancel(context.WithoutCancel(ctx))
	go func() {
		defer close(e.done)
		e.err = e.run(ctx, cfg, log)
	}()
	return e, nil
}

// run waits for the end of ctx or of the server, which it restarts after host.ErrSpoiled, or as a new member.
func (e *Embedded) run(ctx context.Context, cfg *setup, log *slog.Logger) error {
	defer e.look()
	for m := e.member.Load(); ; e.member.Store(m) {
		s := newSearch(m)
		makesWay := e.await(ctx, s)
		if ctx.Err() != nil && cfg.isListed() {
			m.letOthersIn()
		}
		makesWay = makesWay || cfg.isListed() && daemon.Refuses(m.Host.Err())
		limit := daemon.DrainMax
		if makesWay {
			limit = seatDrainMax // its requests wait for a leader in vain
			e.returning.Store(true)
			e.look()
			m.readHolding()
		}
		err := m.LeaveWithin(limit)
		switch cfg.Placed = nil; {
		case ctx.Err() != nil && !makesWay:
			return err
		case makesWay:
			if cfg.Placed, err = s.next(ctx); ctx.Err() != nil {
				return nil
			} else if err != nil {
				return err
			}
		case !errors.Is(err, host.ErrSpoiled):
			return err
		}
		cfg = new(*cfg)              // the steward may still be asking the last member
		cfg.Found = cfg.Config.Found // the last start has replaced it by its decision
		if m, err = startMember(ctx, cfg, log); err != nil {
			return err
		}
	}
}

// await returns when ctx or the member has ended.
// It returns true if the member's directory has turned out to be outdated.
func (e *Embedded) await(ctx context.Context, s *search) (makesWay bool) {
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	if m := s.m; m.cfg.isListed() {
		watching.Go(func() {
			defer cancel()
			makesWay = s.watch(ctx, func(outdated bool) {
				if outdated || m.Host.Brief().Joining {
					e.returning.Store(true)
				}
				e.look()
			})
		})
	} else {
		e.look()
	}
	select {
	case <-ctx.Done():
	case <-s.m.Host.Done():
	case err := <-s.m.Served:
		s.m.Served <- err
	}
	cancel()
	watching.Wait()
	return makesWay
}

// Looked returns a channel that is closed once Returning can be relied on.
// That takes at most one question to the others.
func (e *Embedded) Looked() <-chan struct{} { return e.looked }

// Returning reports whether the voter is joining as a new member, and does not have its place yet.
func (e *Embedded) Returning() bool {
	if !e.returning.Load() {
		return false
	}
	m := e.member.Load()
	s := m.Host.Status()
	committed := s.ConfigIndex <= s.Commit && len(s.Config.Outgoing) == 0
	return s.Leader == 0 || s.Err != nil || !committed || s.Brief().Joining
}

// Unready returns why a deploy must not stop the next voter yet, although a majority answers, or "".
func (e *Embedded) Unready(ctx context.Context) string { return e.member.Load().unreadyNow(ctx) }

// MissingFounders returns a sentence about the founders that a first start waits for, or "".
func (e *Embedded) MissingFounders() string { return e.member.Load().MissingFounders() }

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
