package terms

import (
	"slices"

	"veche/internal/rules/election"
)

// model is a service without servers: leases, queues and watches.
type model struct {
	w         *world
	clock     clock
	revision  int64
	lastLease int64
	leases    map[int64]Time // when each ends, on the service's clock
	queues    map[string][]election.Candidate
	watchers  []*steward
	intruded  map[int64]bool // the tokens of masters that another client has deleted
}

func (w *world) newModel() *model {
	return &model{w: w, clock: w.newClock(), leases: map[int64]Time{}, queues: map[string][]election.Candidate{}, intruded: map[int64]bool{}}
}

// attach implements service, as do the next methods.
func (s *model) attach(st *steward) {
	s.watchers = append(s.watchers, st)
	st.observes = s.w.rand.IntN(2) == 0
}

func (s *model) detach(*steward) {}

func (s *model) queue(name string) []election.Candidate { return s.queues[name] }

func (s *model) excused(j *job) bool { return s.intruded[j.Token] }

func (s *model) read(st *steward, name string) {
	if v := (view{s.revision, map[string][]election.Candidate{name: s.queues[name]}}); st.watched[name] || st.observes {
		st.watch.send(st.way(), func() { st.see(name, v) })
	}
}

func (s *model) send(st *steward, r election.Request) { s.attempt(st, r, false) }

// attempt makes an attempt at a request. An attempt that is given up may take effect much later.
func (s *model) attempt(st *steward, r election.Request, repeated bool) {
	w, sent := s.w, st.now()
	if w.chance(12) {
		w.result["repeated"]++
		w.at(w.now+w.upTo(300), func() { s.execute(r) })
		st.run(w.now+w.upTo(10), func() { s.attempt(st, r, true) })
		return
	}
	w.at(w.now+st.way(), func() {
		a := s.execute(r)
		a.Sent, a.Repeated = sent, repeated
		st.run(w.now+st.way(), func() { st.rules.Answered(st.now(), a); st.step() })
	})
}

// execute carries out a request.
func (s *model) execute(r election.Request) election.Answer {
	a := election.Answer{Request: r}
	_, exists := s.leases[r.Lease]
	key := r.Key()
	switch {
	case r.Kind == election.Grant:
		s.lastLease++
		a.Lease = s.lastLease
		s.renew(a.Lease)
	case !exists:
		a.NoLease = r.Kind != election.Remove && r.Kind != election.Preempt
	case r.Kind == election.Renew:
		s.renew(r.Lease)
	case r.Kind == election.Revoke:
		s.revoke(r.Lease)
	case r.Kind == election.Remove:
		s.remove(r.Election, func(c election.Candidate) bool { return c.Key == key && c.Token == r.Token })
	case r.Kind == election.Preempt:
		s.preempt(r)
	default:
		c := s.enter(r.Election, election.Candidate{Key: key, Value: r.Value, Lease: r.Lease, Version: 1})
		a.Token, a.Rank = c.Token, election.RankOf(c.Key)
	}
	return a
}

func (s *model) renew(lease int64) {
	end := s.clock.read(s.w.now) + s.w.cfg.TTL
	s.leases[lease] = end
	s.w.at(s.clock.when(end), func() {
		if s.leases[lease] == end {
			s.w.result["expiry"]++
			s.revoke(lease)
		}
	})
}

func (s *model) revoke(lease int64) {
	delete(s.leases, lease)
	for _, name := range append(slices.Clip(s.w.names), board) {
		s.remove(name, func(c election.Candidate) bool { return c.Lease == lease })
	}
}

func (s *model) enter(name string, c election.Candidate) election.Candidate {
	start, end := election.KeysOf(name, c.Lease)
	for _, old := range s.queues[name] {
		if start <= old.Key && old.Key < end {
			return old
		}
	}
	c.Token = s.revision + 1
	s.change(name, append(slices.Clone(s.queues[name]), c))
	return c
}

func (s *model) preempt(r election.Request) {
	queue := slices.Clone(s.queues[r.Election])
	if at := slices.IndexFunc(queue, func(c election.Candidate) bool { return c.Key == r.Key() && c.Token == r.Token }); at >= 0 {
		queue[at].Version++
		s.change(r.Election, queue)
	}
}

func (s *model) remove(name string, which func(election.Candidate) bool) {
	if slices.ContainsFunc(s.queues[name], which) {
		s.change(name, slices.DeleteFunc(slices.Clone(s.queues[name]), which))
		s.w.checkTerms()
	}
}

func (s *model) change(name string, queue []election.Candidate) {
	s.revision++
	s.queues[name] = queue
	s.watchers = slices.DeleteFunc(s.watchers, func(st *steward) bool { return st.dead })
	for _, st := range s.watchers {
		s.read(st, name)
	}
}

// fault deletes a key, or revokes its lease, as another client might.
func (s *model) fault() {
	name := s.w.names[s.w.rand.IntN(len(s.w.names))]
	if len(s.queues[name]) == 0 {
		return
	}
	victim, whole := s.queues[name][s.w.rand.IntN(len(s.queues[name]))], s.w.chance(2)
	for _, queue := range s.queues {
		if len(queue) > 0 && (queue[0] == victim || (whole && queue[0].Lease == victim.Lease)) {
			s.intruded[queue[0].Token] = true
		}
	}
	if whole {
		s.revoke(victim.Lease)
	} else {
		s.remove(name, func(c election.Candidate) bool { return c == victim })
	}
}
