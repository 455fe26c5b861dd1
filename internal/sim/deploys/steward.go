package deploys

import (
	"cmp"
	"slices"

	"veche/internal/rules/election"
	"veche/internal/rules/founding/diskless"
	"veche/internal/rules/founding/roster"
	"veche/internal/rules/founding/successor"
	"veche/internal/rules/leases"
	"veche/internal/state/store"
	"veche/raft"
)

const (
	// name is the one election.
	name = "job"
	// jobMax is after how long a job resigns at the latest.
	jobMax = 3 * second
)

// steward runs an election.Steward with a command, and is its client of the voters.
type steward struct {
	c      *candidate
	rules  *election.Steward
	alarm  Time
	job    *job   // nil unless one runs
	closed func() // is called once it has finished; nil before close
	lost   map[int64]bool

	identity election.Identity
	voters   []string
	current  string
	watched  *member // nil while the queue is being read
	reading  bool
	seen     int64 // the revision of the latest queue
}

// job is the command of a term.
type job struct {
	token, lease int64
	killAt       Time // on the candidate's clock
}

func newSteward(c *candidate) *steward {
	s := &steward{c: c, lost: map[int64]bool{}, rules: election.NewSteward(c.now(), election.Config{TTL: c.w.ttl, Grace: c.w.ttl / 10, Command: true})}
	c.w.failed(s.rules.Campaign(name, c.rules.Name))
	c.after(0, s.step)
	s.probe()
	return s
}

// masters reports whether the steward's job may act. That of a paused candidate may, since it can run again at any moment.
func (s *steward) masters() bool { return s.job != nil && s.c.now() < s.job.killAt }

func (s *steward) step() {
	c, w := s.c, s.c.w
	s.rules.SetCluster(s.identity.Cluster)
	out := s.rules.Step(c.now())
	for _, n := range out.Notices {
		switch n.Kind {
		case election.Elected:
			w.checkTerm(c, n.Token)
			s.job = &job{n.Token, n.Lease, s.rules.KillAt()}
			s.endJob(w.upTo(jobMax))
		case election.Stopped:
			s.endJob(w.upTo(w.ttl / 10))
		case election.LeaseLost:
			s.lost[n.Lease] = true
		default:
		}
	}
	if s.masters() && !s.lost[s.job.lease] {
		s.job.killAt = max(s.job.killAt, s.rules.KillAt())
	}
	for _, r := range out.Requests {
		s.send(r)
	}
	c.wakeAt(&s.alarm, out.Wake, s.step)
	if s.rules.Finished() {
		s.finish()
	}
}

func (s *steward) endJob(after Time) {
	j := s.job
	s.c.after(after, func() {
		if j != nil && s.job == j {
			s.job = nil
			s.rules.Done(name, j.token)
			s.step()
		}
	})
}

// close ends the job and leaves the queue. It calls then once that is done, or has taken too long.
func (s *steward) close(then func()) {
	s.closed = then
	s.rules.Close()
	s.c.after(s.c.w.ttl/2, s.finish)
	s.step()
}

func (s *steward) finish() {
	if then := s.closed; then != nil {
		s.closed = nil
		s.c.after(0, then)
	}
}

// follow is etcdclient.Client.SetVoters.
func (s *steward) follow(v *diskless.View) {
	if s.identity.Cluster, s.voters = successor.Number(v.Cluster), v.Voters(); s.watched != nil && !slices.Contains(s.voters, s.watched.c.addr) {
		s.unwatched(s.watched)
	}
}

// operation is what a steward asks of a member, which calls answer unless it fails.
type operation func(m *member, answer func(result any))

// call repeats an operation at one voter after the other, until an answer counts or wanted reports false.
func (s *steward) call(op operation, wanted func() bool, done func(result any, from *member, sent Time, repeated bool)) {
	c, w, attempts, answered, addr := s.c, s.c.w, 0, false, s.current
	var attempt func()
	attempt = func() {
		if answered || !wanted() {
			return
		}
		if at := slices.Index(s.voters, addr); at >= 0 && attempts > 0 {
			addr = s.voters[(at+1)%len(s.voters)]
		} else if at < 0 && s.voters != nil {
			addr = oneOf(w, s.voters...)
		}
		attempts++
		c.after(min(w.ttl/10*Time(attempts/3+1), second), attempt)
		to, sent, least := w.at(addr), c.now(), s.identity.Revision
		if to == nil || to.w != w || to.member == nil || !to.member.opened { // the client verifies each connection's cluster
			return
		}
		m := to.member
		w.carry(c, to, func() {
			if !m.covered() {
				return
			}
			op(m, func(result any) {
				h := m.header(least)
				w.carry(to, c, func() {
					if !answered && s.identity.Check(c.now(), h) == election.Accepted {
						answered, s.current = true, to.addr
						done(result, m, sent, attempts > 1)
					}
				})
			})
		})
	}
	attempt()
}

func (m *member) header(least int64) election.Header {
	return election.Header{Cluster: successor.Number(m.status.Cluster), Revision: int64(m.store.Revision()), Least: least}
}

// probe reads the queue from time to time, since a watch can fall silent.
func (s *steward) probe() {
	s.watch()
	s.c.after(s.c.w.ttl/2, s.probe)
}

// watch reads the queue, and then watches it at the member that has answered.
func (s *steward) watch() {
	if s.reading {
		return
	}
	s.reading = true
	read := func(m *member, answer func(any)) {
		m.read("", func(ok bool) {
			if ok {
				answer(nil)
			}
		})
	}
	s.call(read, func() bool { return true }, func(_ any, m *member, _ Time, _ bool) {
		if s.reading, s.watched = false, m; !slices.Contains(m.watchers, s) {
			m.watchers = append(slices.DeleteFunc(m.watchers, func(other *steward) bool { return other.c.ended != 0 }), s)
		}
		m.after(0, func() { m.show(s) })
	})
}

// unwatched reads the queue again, if it was watched at a member.
func (s *steward) unwatched(m *member) {
	if s.watched == m {
		s.watched = nil
		s.watch()
	}
}

// show sends the queue to a steward that watches it here.
func (m *member) show(s *steward) {
	h := m.header(0)
	if s.watched != m || h.Revision <= s.seen {
		return
	}
	var queue []election.Candidate
	for kv := range m.store.LeaseKeys {
		queue = append(queue, election.Candidate{
			Key: string(kv.Key), Value: string(kv.Bytes()), Token: int64(kv.CreateRevision), Lease: int64(kv.Lease),
		})
	}
	slices.SortFunc(queue, func(a, b election.Candidate) int { return cmp.Compare(a.Token, b.Token) })
	m.c.w.carry(m.c, s.c, func() {
		if h.Revision > s.seen && s.identity.Check(s.c.now(), h) == election.Accepted {
			s.seen = h.Revision
			s.rules.Seen(name, h.Revision, queue)
			s.step()
		}
	})
}

// send carries out a request of the rules.
func (s *steward) send(r election.Request) {
	wanted := func() bool { return r.Kind == election.Grant || r.Kind == election.Revoke || !s.lost[r.Lease] }
	s.call(func(m *member, answer func(any)) { m.serve(r, answer) }, wanted, func(result any, _ *member, sent Time, repeated bool) {
		a := result.(election.Answer)
		a.Sent, a.Repeated = sent, repeated
		s.rules.Answered(s.c.now(), a)
		s.step()
	})
}

// serve executes a steward's request, as packages etcdclient and service do between them.
func (m *member) serve(r election.Request, answer func(any)) {
	a := election.Answer{Request: r}
	if r.Kind == election.Grant {
		if ttl := roster.Seconds(m.c.w.ttl / second); m.c.rules.Grants(ttl) < ttl {
			return
		}
		a.Lease = 1 + m.c.w.rand.Int64N(1<<62)
	}
	inLog := func() {
		m.propose(command(a.Request, m.c.w.ttl), func(res *store.Result, _ raft.Term) {
			switch {
			case res == nil:
				return
			case res.Err != nil:
				a.NoLease = res.Err == store.ErrLeaseNotFound
			case r.Kind == election.Renew:
				a.NoLease = res.Lease.TTLs[0] == 0
			case r.Kind == election.Enter:
				a.Token = int64(res.Txn.Responses[len(res.Txn.Responses)-1].Range.KVs[0].CreateRevision)
			}
			answer(a)
		})
	}
	ids := []store.Lease{store.Lease(r.Lease)}
	if r.Kind != election.Renew || !leases.Renewed(m.store, ids[0]) {
		inLog()
		return
	}
	m.read(leases.Renewal(ids), func(ok bool) {
		if ok && leases.Renewed(m.store, ids[0]) {
			answer(a)
		} else if ok {
			inLog()
		}
	})
}

func command(r election.Request, ttl Time) []byte {
	lease, key := store.Lease(r.Lease), []byte(election.Key(name, r.Lease))
	switch get := (store.Op{Range: &store.Range{Key: key}}); r.Kind {
	case election.Grant:
		return store.EncodeLeaseGrantMillis(nil, &store.LeaseGrantMillis{ID: lease, TTL: store.Time(ttl / millisecond)})
	case election.Renew:
		return store.EncodeLeaseKeep(nil, &store.LeaseKeep{IDs: []store.Lease{lease}})
	case election.Revoke:
		return store.EncodeLeaseRevoke(nil, &store.LeaseRevoke{ID: lease})
	case election.Enter:
		return store.EncodeTxn(nil, &store.Txn{Compares: []store.Compare{{Key: key, Target: store.CompareLease, Number: r.Lease}},
			Then: []store.Op{get}, Else: []store.Op{{Put: &store.Put{Key: key, Value: []byte(r.Value), Lease: lease}}, get}})
	default:
		return store.EncodeTxn(nil, &store.Txn{Compares: []store.Compare{{Key: key, Target: store.CompareCreate, Number: r.Token}},
			Then: []store.Op{{DeleteRange: &store.DeleteRange{Key: key}}}})
	}
}
