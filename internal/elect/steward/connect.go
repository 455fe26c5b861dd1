package steward

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"veche/internal/daemon/cli"
	"veche/internal/elect/backend"
	"veche/internal/elect/etcdclient"
	"veche/internal/rules/election"
	"veche/internal/service/lifelane"
	"veche/internal/sys/secure"
)

// connect opens the store, starts the voter or dials the endpoints, and keeps them until the loop has ended.
func (l *loop) connect() {
	timeout := l.cfg.TTL / etcdclient.TimeoutsInTTL
	connected := func(c backend.Client) { l.post(func() { l.client = c; l.job.connected() }) }
	if l.cfg.Store != nil {
		c, closeIt := l.cfg.Store()
		defer closeIt()
		connected(c)
		<-l.ctx.Done()
		return
	}
	if p := l.cfg.Process; p != nil {
		defer p.Close()
		if first, err := p.Meet(l.ctx); err != nil {
			l.failUnlessEnded(l.ctx, err)
			return
		} else if !first {
			l.share(timeout, connected)
			return
		}
	}
	if l.cfg.Ephemeral != nil {
		l.failUnlessEnded(l.ctx, l.roam(timeout, connected))
		return
	}
	if l.cfg.Voter == nil {
		id := election.Identity{Known: l.cfg.Known, Wait: election.Time(l.cfg.TTL), Listed: l.cfg.Listed}
		c, err := etcdclient.Dial(l.ctx, l.cfg.Endpoints, id, timeout, l.cfg.Log)
		if err == nil {
			defer c.Close()
			if keys := secure.FromContext(l.ctx); keys != nil {
				go keys.Watch(l.ctx)
			}
			l.servers = lifelane.ClientPorts(c.Addresses)
			connected(c)
			err = c.Probe(l.ctx, l.cfg.TTL/2)
		}
		l.failUnlessEnded(l.ctx, err)
		return
	}
	voter, conn, err := l.cfg.Voter(l.ctx)
	if err != nil {
		l.failUnlessEnded(l.ctx, voterError(err))
		return
	}
	c := etcdclient.Over("this voter", conn, timeout, l.cfg.Log)
	defer c.Close()
	l.servers = voter
	l.returner, _ = voter.(Returner)
	connected(c)
	l.keepVoter(voter)
}

// keepVoter returns once the voter has failed, or has left after the loop's end.
func (l *loop) keepVoter(voter Voter) {
	l.post(func() { l.leader, _ = voter.(Leader) })
	select {
	case <-voter.Done():
		l.failUnlessEnded(l.ctx, voterError(cmp.Or(voter.Leave(), errors.New("the voter has stopped"))))
	case <-l.ctx.Done():
		if err := voter.Leave(); err != nil {
			l.cfg.Log.Error("the voter has failed while it was stopping; the error says why",
				"err", err)
		}
	}
}

// roam is connect for an ephemeral candidate.
func (l *loop) roam(timeout time.Duration, connected func(backend.Client)) error {
	c, err := etcdclient.AmongVoters(l.ctx, timeout, l.cfg.Log)
	if err != nil {
		return err
	}
	candidate, err := l.cfg.Ephemeral(l.ctx, c.SetVoters)
	if err != nil {
		c.Close()
		return voterError(err)
	}
	defer l.leave(candidate)
	defer c.Close()
	if keys := secure.FromContext(l.ctx); keys != nil {
		go keys.Watch(l.ctx)
	}
	others := func() []string { // its own voter dies with the steward
		return slices.DeleteFunc(c.Addresses(), func(addr string) bool { return addr == candidate.Address() })
	}
	l.post(func() { l.servers = lifelane.ClientPorts(others); l.setCandidate(candidate) })
	connected(c)
	return c.Probe(l.ctx, l.cfg.TTL/2)
}

// setCandidate tells a candidate that has started in this process what it has missed.
func (l *loop) setCandidate(c Candidate) {
	l.candidate, l.leader, l.readiness = c, c, c.Ready
	l.setBroken(l.broken)
	if l.setFit(l.fit); l.retired {
		c.Retire()
	}
}

// retire has an ephemeral candidate hand its vote over while its job ends, in case it is killed before that is done.
func (l *loop) retire() {
	l.noteEnd()
	if l.retired = true; l.candidate != nil {
		l.candidate.Retire()
	}
}

// noteEnd records that the steward is to end, and returns when that was first so. Any goroutine may call it.
func (l *loop) noteEnd() time.Time {
	l.ending.CompareAndSwap(nil, new(time.Now()))
	return *l.ending.Load()
}

// leave ends an ephemeral candidate.
func (l *loop) leave(c Candidate) { c.Leave(l.noteEnd(), l.hasty.Load) }

// voterError replaces the exit codes of veche serve, which would look like a command's.
func voterError(err error) error {
	if e, ok := errors.AsType[*cli.Error](err); ok && e.Code == cli.Usage {
		return err
	}
	return &cli.Error{Code: ExitRefused, Text: err.Error()}
}
