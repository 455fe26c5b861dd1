package secondary

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/config"
	"veche/internal/elect/etcdclient"
	"veche/internal/elect/gate"
	"veche/internal/elect/sharedport"
	"veche/internal/rules/sharing"
	"veche/internal/sys/secure"
	"veche/internal/sys/sleep"
	"veche/wal"
)

// A Process is one of those that have the settings of a candidate. One goroutine calls Meet, Client, Follow and Close,
// in this order. Any goroutine may call the other methods after Client.
type Process struct {
	cfg   *config.Config
	log   *slog.Logger
	gate  *gate.Gate
	port  *port
	addr  string       // at which the primary is dialed
	keys  *secure.Keys // nil without TLS
	trust sharing.Trust
	holds atomic.Bool // it has taken the port from another process

	met bool // it has verified a primary

	mu       sync.Mutex         // guards: the rest
	client   *etcdclient.Client // nil before Client
	followed sharing.Report     // the latest with the verdict Follow
	named    time.Time          // when that has arrived
	unready  string             // of the latest report
	heard    time.Time          // when that has arrived
}

// New returns a process that has no port yet. cfg must be checked, and be the one with which the candidate is started.
func New(cfg *config.Config, deploy *gate.Gate, log *slog.Logger) *Process {
	return &Process{cfg: cfg, log: log, gate: deploy, port: portOf(cfg), trust: sharing.Trust{Settings: sharedport.Settings(cfg), Ephemeral: cfg.Ephemeral != nil}}
}

// Meet returns once this process has the port, and is then the first, or has verified the primary.
func (p *Process) Meet(ctx context.Context) (first bool, err error) {
	if p.port.take() {
		return true, nil
	}
	if p.addr, p.keys = p.port.address(), secure.FromContext(ctx); p.keys == nil {
		if p.keys, err = p.cfg.OpenOwnKeys(p.log); err != nil {
			return false, err
		}
	}
	began := time.Now()
	for starting, silent, warned := began, began, false; ; {
		err := p.hear(ctx, func() bool { return false })
		if err == nil {
			return false, nil
		}
		if !pause(ctx, began) {
			return false, ctx.Err()
		}
		if errors.Is(err, errSilent) || errors.Is(err, errLeaving) { // a last voter may wait for longer than strangerMax
			silent = time.Now()
		} else if errors.Is(err, errRestored) { // the primary's wait has no limit either
			starting, silent = time.Now(), time.Now()
		}
		switch {
		case p.port.take():
			return true, nil
		case time.Since(starting) > startMax, time.Since(silent) > strangerMax:
			return false, cli.Usagef("%s is in use by a process that this one cannot share it with: %v. Give both the same settings, stop the other one, or choose another port", p.port.Text, err)
		case time.Since(began) > warnAfter && !warned:
			warned = true
			p.log.Warn("waiting for the process that holds the peer port; if that lasts, stop that process or give "+
				"both the same settings", "peer", p.addr, "why", err)
		}
	}
}

// Follow keeps the client at the voters that the primaries name, until ctx ends or this process cannot go on.
// If it gets the port, it calls hold, which must start the candidate.
func (p *Process) Follow(ctx context.Context, hold func() error) error {
	var tasks sync.WaitGroup
	defer tasks.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if p.keys != nil {
		tasks.Go(func() { p.keys.Watch(ctx) })
	}
	if p.trust.Ephemeral {
		tasks.Go(func() { p.trackVoters(ctx) })
	}
	for heard, warned := time.Now(), false; ; {
		err := p.hear(ctx, func() bool { heard, warned = time.Now(), false; return true })
		if errors.Is(err, errReplaced) {
			return err
		}
		if !p.holds.Load() && ctx.Err() == nil && p.port.take() {
			if err := p.succeed(hold); err != nil {
				return err
			}
			heard = time.Now()
		} else if time.Since(heard) > strangerMax && !warned && ctx.Err() == nil {
			warned = true
			p.log.Warn("a process with other settings has taken the peer port, so this process goes on with the "+
				"voters that it knew before; give both the same settings", "peer", p.addr, "why", err)
		}
		if !pause(ctx, heard) {
			return ctx.Err()
		}
	}
}

// succeed runs the candidate in this process, which has got the port.
func (p *Process) succeed(hold func() error) error {
	known := false
	if !p.trust.Ephemeral {
		var err error
		if _, known, err = wal.ReadIdentity(wal.OS(), p.cfg.DataDir); err != nil {
			return err
		}
	}
	if !p.trust.MayHold(known) {
		return fmt.Errorf("the process that ran the voter has ended, and its data directory %s is gone or empty; a "+
			"voter without it might bootstrap a second cluster", p.cfg.DataDir)
	}
	if p.trust.Ephemeral {
		p.cfg.Ephemeral.Witness.Later = true
	}
	p.holds.Store(true)
	p.log.Info("taking over the peer port, since the process that held it has ended", "peer", p.addr)
	return hold()
}

// Ready reports whether the candidate is ready, as the primary has said a moment ago, and otherwise why not.
func (p *Process) Ready() (ready bool, why string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.heard) > silenceMax {
		return false, "the process that holds the peer port " + p.addr + " does not answer"
	}
	return p.unready == "", p.unready
}

// Close frees the port. The candidate must have left.
func (p *Process) Close() { p.port.close() }

// pause waits before an attempt is repeated that has failed since a time. It reports false if ctx has ended.
func pause(ctx context.Context, since time.Time) bool {
	return sleep.For(ctx, min(max(time.Since(since)/8, pauseMin), pauseMax))
}
