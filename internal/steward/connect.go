package steward

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"veche/internal/daemon/cli"
	"veche/internal/rules/election"
	"veche/internal/service/lifelane"
	"veche/internal/steward/etcdclient"
	"veche/secure"
)

// connect starts the voter or dials the endpoints, and keeps them until the loop has ended.
func (l *loop) connect() {
	patience := l.cfg.TTL / etcdclient.PatiencesInTTL
	connected := func(c *etcdclient.Client) { l.post(func() { l.client = c; l.job.connected() }) }
	if l.cfg.Ephemeral != nil {
		l.failUnlessEnded(l.ctx, l.roam(patience, connected))
		return
	}
	if l.cfg.Voter == nil {
		id := election.Identity{Known: l.cfg.Known, Wait: election.Time(l.cfg.TTL)}
		c, err := etcdclient.Dial(l.ctx, l.cfg.Endpoints, id, patience, l.cfg.Log)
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
	c := etcdclient.Over("this voter", conn, patience, l.cfg.Log)
	defer c.Close()
	l.servers = voter
	l.post(func() { l.leader, _ = voter.(Leader) })
	connected(c)
	select {
	case <-voter.Done():
		l.failUnlessEnded(l.ctx, voterError(cmp.Or(voter.Leave(), errors.New("the voter has stopped"))))
	case <-l.ctx.Done():
		if err := voter.Leave(); err != nil {
			l.cfg.Log.Error("the voter has failed", "err", err)
		}
	}
}

// roam is connect for an ephemeral candidate.
func (l *loop) roam(patience time.Duration, connected func(*etcdclient.Client)) error {
	c, err := etcdclient.AmongVoters(l.ctx, patience, l.cfg.Log)
	if err != nil {
		return err
	}
	candidate, err := l.cfg.Ephemeral(l.ctx, c.SetVoters)
	if err != nil {
		c.Close()
		return voterError(err)
	}
	defer candidate.Leave()
	defer c.Close()
	if keys := secure.FromContext(l.ctx); keys != nil {
		go keys.Watch(l.ctx)
	}
	others := func() []string { // its own voter dies with the steward
		return slices.DeleteFunc(c.Addresses(), func(addr string) bool { return addr == candidate.Address() })
	}
	l.post(func() { l.candidate, l.servers = candidate, lifelane.ClientPorts(others); l.setFit(l.fit) })
	l.post(func() { l.leader = candidate })
	connected(c)
	return c.Probe(l.ctx, l.cfg.TTL/2)
}

// retire has an ephemeral candidate hand its vote over while its job ends, in case it is killed before that is done.
func (l *loop) retire() {
	if l.candidate != nil {
		l.candidate.Retire()
	}
}

// voterError replaces the exit codes of veche serve, which would look like a command's.
func voterError(err error) error {
	if e, ok := errors.AsType[*cli.Error](err); ok && e.Code == cli.Usage {
		return err
	}
	return &cli.Error{Code: ExitRefused, Text: err.Error()}
}
