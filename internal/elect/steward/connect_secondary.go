package steward

import (
	"cmp"
	"sync"
	"time"

	"veche/internal/elect/backend"
)

// share is connect for a secondary process: another one runs the candidate, until this one gets its port.
func (l *loop) share(timeout time.Duration, connected func(backend.Client)) {
	p := l.cfg.Process
	c, err := p.Client(l.ctx, timeout)
	if err != nil {
		l.failUnlessEnded(l.ctx, err)
		return
	}
	var tasks sync.WaitGroup
	defer tasks.Wait()
	defer c.Close()
	l.post(func() { l.servers, l.readiness, l.cfg.Value = p, p.Ready, cmp.Or(l.cfg.WorkerValue, l.cfg.Value) })
	connected(c)
	tasks.Go(func() { l.failUnlessEnded(l.ctx, c.Probe(l.ctx, l.cfg.TTL/2)) })
	l.failUnlessEnded(l.ctx, voterError(p.Follow(l.ctx, func() error { return l.hold(&tasks) })))
	<-l.ctx.Done() // the loop needs the client to release its terms
}

// hold starts the voter or the ephemeral candidate in a secondary process, and adds a task that ends it after the loop.
func (l *loop) hold(tasks *sync.WaitGroup) error {
	if l.cfg.Ephemeral == nil {
		voter, _, err := l.cfg.Voter(l.ctx)
		if err == nil {
			tasks.Go(func() { l.keepVoter(voter) })
		}
		return err
	}
	candidate, err := l.cfg.Ephemeral(l.ctx, func(uint64, []string) {}) // its reports name the voters
	if err == nil {
		l.post(func() { l.setCandidate(candidate) })
		tasks.Go(func() { <-l.ctx.Done(); l.leave(candidate) })
	}
	return err
}
