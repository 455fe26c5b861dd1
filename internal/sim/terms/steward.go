package terms

import "veche/internal/rules/election"

// steward is the process that runs an election.Steward.
type steward struct {
	process
	rules    *election.Steward
	link     *link
	input    pipe // from the application
	watch    pipe // from the service
	watched  map[string]bool
	observes bool // the application does, so the watches outlast its campaigns
	views    map[string]view
	lost     map[int64]bool // leases
	yields   map[string][]Time
	client   *client // nil with the model
	told     election.Known
	cutOff   Time // until when it does not reach the service
}

func (w *world) startSteward(l *link) *steward {
	s := &steward{process: process{w: w, clock: w.newClock()}, link: l, watched: map[string]bool{}, views: map[string]view{}, lost: map[int64]bool{}}
	s.input.to, s.watch.to = &s.process, &s.process
	cfg := w.cfg
	cfg.YieldGrace = l.app.yieldGrace
	if l.app.onBoard {
		cfg.Board, cfg.Machine = board, l.app.value
	}
	s.rules, s.yields = election.NewSteward(s.now(), cfg), map[string][]Time{}
	w.service.attach(s)
	return s
}

// read has the steward receive a line of its application.
func (s *steward) read(line func(*election.Steward)) {
	s.input.send(s.w.delay(), func() { line(s.rules); s.step() })
}

func (s *steward) step() {
	if s.client != nil {
		s.rules.SetCluster(s.client.identity.Cluster)
		s.tellKnown()
	}
	out := s.rules.Step(s.now())
	for _, n := range out.Notices {
		switch n.Kind {
		case election.Elected, election.Yielding, election.Stopped:
			s.link.write(func() { s.link.notice(n) })
			if n.Kind == election.Yielding || (n.Why == election.Yielded && s.link.app.yieldGrace == 0) {
				s.checkYield(n.Election)
			}
		case election.Watch, election.Unwatch:
			s.watched[n.Election] = n.Kind == election.Watch
			if _, seen := s.views[n.Election]; seen && s.observes {
				s.run(s.w.now, func() { s.see(n.Election, s.views[n.Election]) })
			} else {
				s.w.service.read(s, n.Election)
			}
		case election.LeaseLost:
			s.lost[n.Lease] = true
		case election.Released:
			s.w.result[string(n.Why)]++
		case election.Overdue:
			s.w.result["overdue"]++
		}
	}
	for _, r := range out.Requests {
		if s.w.service.send(s, r); r.Kind == election.Preempt {
			s.w.result["preempt"]++
		}
	}
	s.wake(out.Wake, s.step)
	if s.rules.Finished() {
		s.w.result["finished"]++
		s.die()
	}
}

// fail closes a steward whose voter has stopped. It cannot release anything any more.
func (s *steward) fail() {
	s.run(s.w.now, func() { s.rules.Close(); s.step() })
	s.run(s.w.now+s.w.cfg.TTL, s.die)
}

// end ends the process, and die also lets its application notice.
func (s *steward) end() {
	s.dead = true
	s.w.service.detach(s)
}

func (s *steward) die() {
	s.end()
	s.link.write(s.link.lose)
}

// way returns how long a message to or from the service takes.
func (s *steward) way() Time { return max(0, s.cutOff-s.w.now) + s.w.delay() }

// see records the state of a queue.
func (s *steward) see(name string, v view) {
	if s.views[name] = v; s.watched[name] {
		s.rules.Seen(name, v.revision, v.queues[name])
		s.step()
	}
}

// tellKnown tells the application what its next steward must know.
func (s *steward) tellKnown() {
	if known := s.client.identity.Known; known != s.told {
		s.told = known
		s.link.write(func() { s.link.app.known = known })
	}
}
