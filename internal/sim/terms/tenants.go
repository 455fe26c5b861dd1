package terms

import (
	"veche/internal/rules/election"
	"veche/internal/state/store"
)

// Tenants are clients that hold nothing but a lease. Unlike stewards they keep no margin, and renew
// at any moment, so that renewals meet the commands that close and end their leases.

const (
	tenantsAtOnce = 6
	// stormTTLs is the length of the phase in which the leader changes several times in a TTL.
	stormTTLs = 8
	// stormLifeTTLs is how long a lease may outlive its last renewal then. It allows for the time without a leader.
	stormLifeTTLs = 6
)

// tenant is one lease and its client. Its times are on the world's clock, than which no server's is faster.
type tenant struct {
	lease   store.Lease
	ttl     Time
	sure    Time // until when the acknowledged renewals make it last
	last    Time // when the latest renewal was sent
	granted bool // a server has applied the grant
	ended   Time // when a server first applied its end, or 0
	steady  bool // it renews five times in a TTL
	gone    bool // it renews no more
}

// runTenants simulates one seed with tenants on separate servers.
func runTenants(seed uint64) (Result, error) {
	w := newWorld(seed)
	w.cfg.TTL = []Time{500, 1000, 2000}[w.rand.IntN(3)] * millisecond
	c := w.foundCluster(separate)
	for range tenantsAtOnce {
		c.moveIn()
	}
	c.tenantFault()
	w.runUntil(faultTTLs * w.cfg.TTL)
	w.over, w.calm = true, true
	for _, t := range c.tenants {
		t.gone = true
	}
	w.runUntil(w.now + calmTTLs*w.cfg.TTL)
	c.checkRest()
	c.checkStorm()
	return w.result, w.err
}

// moveIn starts a tenant, and another one some time later until the faults stop.
func (c *cluster) moveIn() {
	w := c.w
	t := c.newTenant(false)
	w.at(w.now+w.upTo(600), func() {
		if t.gone = true; !w.over {
			c.moveIn()
		}
	})
}

func (c *cluster) newTenant(steady bool) *tenant {
	c.lastLease++
	t := &tenant{lease: c.lastLease, ttl: c.w.cfg.TTL, steady: steady}
	c.tenants = append(c.tenants, t)
	c.ask(t, func(s *server, done func(exists bool)) {
		s.write(store.EncodeLeaseGrantMillis(nil, &store.LeaseGrantMillis{ID: t.lease, TTL: store.Time(t.ttl / millisecond)}), func(res *store.Result) {
			done(res != nil && res.Err == nil)
		})
	})
	c.planRenewal(t)
	return t
}

// planRenewal has a tenant renew its lease later: often just when the leader is about to close it.
func (c *cluster) planRenewal(t *tenant) {
	w, after := c.w, t.ttl/5
	if !t.steady {
		after = []Time{w.upTo(30), t.ttl/2 + w.upTo(12), w.upTo(110)}[w.rand.IntN(3)]
	}
	w.at(w.now+after, func() {
		if !t.gone && t.ended == 0 {
			c.ask(t, func(s *server, done func(bool)) { s.renew(t.lease, done) })
			c.planRenewal(t)
		}
	})
}

// ask sends a grant or a renewal to any server.
func (c *cluster) ask(t *tenant, request func(s *server, done func(exists bool))) {
	w, sent := c.w, c.w.now
	t.last = sent
	if s := c.members()[w.rand.IntN(machines)].server; s != nil {
		s.after(w.delay(), func() {
			request(s, func(exists bool) {
				if exists {
					t.sure = max(t.sure, sent+t.ttl)
					c.checkTenant(t)
				}
			})
		})
	}
}

// tenantFault hits a server, most often the leader, and plans the next fault.
func (c *cluster) tenantFault() {
	w := c.w
	if w.over {
		return
	}
	w.at(w.now+w.upTo(150), c.tenantFault)
	switch leader, kind := c.leader(), w.rand.IntN(6); {
	case leader == nil || kind == 0:
		c.fault()
	case kind == 1:
		leader.m.cutOff = w.now + w.upTo(200)
	case kind == 2:
		leader.until = w.now + w.upTo(200)
	case kind == 3:
		c.handOver()
	default: // its commands reach the log late, and perhaps through its successor
		leader.slowUntil = w.now + w.upTo(150)
		if w.rand.IntN(2) == 0 {
			w.at(w.now+w.upTo(100), c.handOver)
		}
	}
}

func (c *cluster) handOver() {
	if leader := c.leader(); leader != nil {
		leader.loop.Transfer(group, 0)
		leader.turn()
	}
}

// noteLeases records which leases a server has just granted or ended.
func (c *cluster) noteLeases(s *server) {
	for _, t := range c.tenants {
		if t.ended != 0 {
			continue
		}
		if _, exists := s.store.LeaseStatus(t.lease); exists {
			t.granted, s.knows[t.lease] = true, true
		} else if s.knows[t.lease] {
			t.ended = c.w.now
			c.w.result["lease"]++
			c.checkTenant(t)
		}
	}
}

// checkTenant checks that a lease has not ended early.
func (c *cluster) checkTenant(t *tenant) {
	if t.ended != 0 && t.ended < t.sure {
		c.w.failf("lease %d has ended %d µs early", t.lease, (t.sure-t.ended)/1000)
	}
}

// checkRest checks a cluster without faults: all abandoned leases have ended, a renewed one adds nothing
// to the log and needs no disk, and it ends in time once it is abandoned.
func (c *cluster) checkRest() {
	w := c.w
	for _, t := range c.tenants {
		if t.granted && t.ended == 0 {
			w.failf("lease %d remains long after the last fault", t.lease)
		}
	}
	t := c.newTenant(true)
	w.runUntil(w.now + w.cfg.TTL)
	before := c.entries
	w.runUntil(w.now + 3*w.cfg.TTL)
	c.stalledUntil = w.now + 2*w.cfg.TTL
	if w.runUntil(c.stalledUntil); c.entries != before || t.sure < w.now {
		w.failf("a lease at rest has added %d entries, and is sure for %d ms", c.entries-before, (t.sure-w.now)/election.Millisecond)
	}
	t.gone = true
	if w.runUntil(t.last + t.ttl*1000/slowest + t.ttl/10); t.ended == 0 {
		w.failf("an abandoned lease ends late")
	}
}

// checkStorm checks that elections keep no abandoned lease alive, and end no renewed one.
func (c *cluster) checkStorm() {
	w := c.w
	abandoned, renewed := c.newTenant(true), c.newTenant(true)
	w.runUntil(w.now + w.cfg.TTL)
	abandoned.gone = true
	first, leadership := c.leader().status.Term, w.cfg.TTL*[]Time{1, 2, 4}[w.rand.IntN(3)]/10
	for end := w.now + stormTTLs*w.cfg.TTL; w.now < end && w.err == nil; w.runUntil(w.now + leadership) {
		c.handOver()
	}
	if leader := c.leader(); leader != nil && leader.status.Term >= first+stormTTLs {
		w.result["storm"]++
	}
	if abandoned.ended == 0 || abandoned.ended > abandoned.last+stormLifeTTLs*w.cfg.TTL || renewed.ended != 0 {
		w.failf("in a storm of elections, an abandoned lease ended at %d ms, and a renewed one at %d ms", abandoned.ended/millisecond, renewed.ended/millisecond)
	}
}
