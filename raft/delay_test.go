package raft

import (
	"slices"
	"testing"
)

// farCluster is a cluster with leases whose messages take longer.
type farCluster struct {
	*cluster
	way    func(m *Message) Duration // added to the time of a message
	late   []*lateMessage
	lapses int // milliseconds in which no server had a lease
}

type lateMessage struct {
	Message
	dueAt Time
}

func newFarCluster(t *testing.T, limit Duration) *farCluster { return newFarClusterOf(t, 3, limit) }

func newFarClusterOf(t *testing.T, voters int, limit Duration) *farCluster {
	c := &farCluster{cluster: newCluster(t, voters)}
	for _, n := range c.nodes {
		n.cfg.LeaseReads, n.cfg.TimeoutLimit = true, limit
	}
	c.setTrip(0)
	c.drop = func(m *Message) bool {
		way := c.way(m)
		if way > 0 {
			c.late = append(c.late, &lateMessage{*m, c.now + Time(way)})
		}
		return way > 0
	}
	c.startAll()
	return c
}

func (c *farCluster) setTrip(ms Duration) {
	c.way = func(*Message) Duration { return ms * Millisecond / 2 }
}

// pass advances the time, and fails if two servers have a lease.
func (c *farCluster) pass(ms int) {
	for range ms {
		c.tick()
		waiting := c.late[:0]
		for _, m := range c.late {
			if m.dueAt > c.now {
				waiting = append(waiting, m)
			} else if n := c.node(m.To); n.core != nil && !c.cut[[2]NodeID{m.From, m.To}] {
				c.step(n, Input{Kind: InputReceive, Message: &m.Message})
			}
		}
		c.late = waiting
		leases := 0
		for _, n := range c.nodes {
			if n.core != nil && n.core.LeaseEnd() > c.now {
				leases++
			}
		}
		if leases > 1 {
			c.t.Fatalf("two leases at %d ms", c.now/Time(Millisecond))
		}
		c.lapses += 1 - leases
	}
}

// timeouts fails unless the election timeout of every running server is within a range.
func (c *farCluster) timeouts(least, most Duration, but ...NodeID) {
	c.t.Helper()
	for _, n := range c.nodes {
		if n.core == nil || slices.Contains(but, n.id) {
			continue
		}
		if got := n.core.Status().ElectionMin; got < least*Millisecond || got > most*Millisecond {
			c.t.Fatalf("server %d has a timeout of %d ms, want %d to %d", n.id, got/Millisecond, least, most)
		}
	}
}

// Servers that are far apart from their first start on get a leader whose lease lasts, and
// return to the configured timeout when they are near.
func TestDelay_TimeoutFollowsTheRoundTrip(t *testing.T) {
	for _, trip := range []Duration{70, 160, 320, 900} {
		c := newFarCluster(t, DefaultTimeoutLimit)
		c.setTrip(trip)
		c.pass(10_000 + 10*int(trip))
		c.lapses = 0
		c.pass(30_000)
		if c.lapses > 0 {
			t.Fatalf("round trip %d ms: no lease for %d ms", trip, c.lapses)
		}
		c.timeouts(2*trip, 6*trip+100)
		c.setTrip(0)
		c.pass(25_000)
		if c.timeouts(150, 150); c.lapses > 0 {
			t.Fatalf("round trip %d ms: no lease for %d ms while the timeout shrank", trip, c.lapses)
		}
	}
}

// The timeout suits a far voter although a near majority answers, so the lease survives the loss
// of the near one, and the next leader keeps the timeout.
func TestDelay_OneFarVoter(t *testing.T) {
	c := newFarCluster(t, DefaultTimeoutLimit)
	leader := c.elect()
	near := leader.id%3 + 1
	far := near%3 + 1
	c.way = func(m *Message) Duration {
		if m.From == far || m.To == far {
			return 150 * Millisecond
		}
		return 0
	}
	c.pass(5000)
	c.lapses = 0
	c.crash(near)
	if c.pass(3000); c.lapses > 0 {
		t.Fatalf("no lease for %d ms", c.lapses)
	}
	c.start(near)
	c.pass(1000)
	c.step(leader, Input{Kind: InputTransfer, Peer: near})
	if c.pass(100); c.node(near).core.Role() != Leader {
		t.Fatal("the transfer has failed")
	}
	c.timeouts(600, 1500)
}

// Goal: the timeout covers a far follower only if a single loss can make the leader depend on it.
// Otherwise that follower has one of its own.
func TestDelay_CoversTheFastestMajorityAfterALoss(t *testing.T) {
	for name, x := range map[string]struct {
		voters, lost int
		ways         []Duration // of the far followers, in milliseconds
		least, most  Duration
	}{
		"one of three":             {3, 0, []Duration{150}, 600, 1500},
		"one of four":              {4, 0, []Duration{150}, 600, 1500},
		"one of five":              {5, 0, []Duration{150}, 150, 150},
		"two of five":              {5, 0, []Duration{150, 150}, 600, 1500},
		"two of five, one farther": {5, 0, []Duration{150, 900}, 600, 1500},
		"one of five after a loss": {5, 1, []Duration{150}, 600, 1500},
	} {
		t.Run(name, func(t *testing.T) {
			c := newFarClusterOf(t, x.voters, DefaultTimeoutLimit)
			leader := c.elect()
			c.pass(1000)
			follower := func(k int) NodeID { return (leader.id+NodeID(k))%NodeID(x.voters) + 1 }
			ways := map[NodeID]Duration{}
			for k, way := range x.ways {
				ways[follower(k)] = way * Millisecond
			}
			for k := range x.lost {
				c.crash(follower(len(x.ways) + k))
			}
			c.way = func(m *Message) Duration { return ways[m.From] + ways[m.To] }
			c.pass(8000)
			if p := leader.core.peer(follower(0)); p == nil || p.link.steady < 300*Millisecond {
				t.Fatal("the leader has not measured the far follower")
			}
			farthest := follower(len(x.ways) - 1)
			c.timeouts(x.least, x.most, farthest)
			if own := c.node(farthest).core.Status().ElectionMin; own < 4*ways[farthest] {
				t.Errorf("the farthest follower has a timeout of only %d ms", own/Millisecond)
			}
			c.lapses = 0
			c.crash(follower(len(x.ways) + x.lost))
			if c.pass(2000); c.lapses > 0 {
				t.Errorf("no lease for %d ms after the loss of a near follower", c.lapses)
			}
		})
	}
}

// Goal: the timeout covers a far learner that is to vote. Under steady writes it would otherwise never have caught up.
func TestDelay_FarLearnerIsPromoted(t *testing.T) {
	c := newFarCluster(t, DefaultTimeoutLimit)
	leader, far := c.settle(), member(4)
	c.way = func(m *Message) Duration {
		if m.From == far.ID || m.To == far.ID {
			return 150 * Millisecond
		}
		return 0
	}
	far.Promote = true
	c.mustChange(leader, 1, Change{Kind: ChangeAddLearner, Member: far})
	c.join(leader)
	for tag := range uint64(250) {
		c.propose(leader, 100+tag, "x")
		c.pass(20)
	}
	if !leader.core.config().votes(far.ID) {
		t.Error("it does not vote after 5 s")
	}
}

// Neither a pause of one voter nor a leader that hears no answers makes the timeout longer, and
// one late burst of answers raises it only once.
func TestDelay_OutagesAreNoDelays(t *testing.T) {
	c := newFarCluster(t, DefaultTimeoutLimit)
	leader := c.elect()
	holdUntil := func(end Time, held func(*Message) bool) {
		c.way = func(m *Message) Duration {
			if held(m) {
				return Duration(end - c.now)
			}
			return 0
		}
	}
	holdUntil(c.now+3*Time(Second), func(m *Message) bool { return m.From == leader.id%3+1 })
	c.pass(5000)
	c.timeouts(150, 150)

	holdUntil(c.now+Time(Second), func(m *Message) bool { return m.To == leader.id })
	if c.pass(990); c.leader() == nil || c.leader() == leader {
		t.Fatal("the leader that hears nothing was not replaced")
	}
	c.pass(2000)
	c.timeouts(150, 150)

	c.crash(c.leader().id)
	holdUntil(c.now+5*Time(Second), func(m *Message) bool { return m.Kind == KindVoteReply })
	if c.pass(4000); c.leader() != nil {
		t.Fatal("there is a leader without votes")
	}
	c.pass(4000)
	c.timeouts(151, 700) // one step
}

// A timeout that was set stays. The status names a longer one if it is too short, with or
// without a leader.
func TestDelay_FixedTimeoutIsReported(t *testing.T) {
	for trip, fits := range map[Duration]bool{60: true, 120: false, 320: false} {
		c := newFarCluster(t, 0)
		c.setTrip(trip)
		c.pass(8000)
		c.timeouts(150, 150)
		var needed Duration
		for _, n := range c.nodes {
			needed = max(needed, n.core.Status().TimeoutNeeded)
		}
		if fits && (needed != 0 || c.leader() == nil) || !fits && needed < 2*trip*Millisecond {
			t.Errorf("round trip %d ms: the status asks for %d ms", trip, needed/Millisecond)
		}
	}
}

// Without promises, a leader that stays in office is confirmed throughout, even if its timeout
// is hardly longer than a round trip.
func TestDelay_FarLeaderIsConfirmed(t *testing.T) {
	c := newFarCluster(t, 0)
	for _, n := range c.nodes {
		n.cfg.LeaseReads = false
	}
	c.startAll()
	leader := c.elect()
	c.setTrip(120)
	c.pass(2000)
	for range 1000 {
		if c.pass(1); !leader.core.ConfirmedAt(c.now) {
			t.Fatalf("the leader is not confirmed; its role is %v", leader.core.Role())
		}
	}
}

// Followers without a setting adopt a long timeout that was set on their leader, whose heartbeat
// is longer than their own timeout.
func TestDelay_FollowersAdoptALongSetting(t *testing.T) {
	c := newFarCluster(t, DefaultTimeoutLimit)
	n := c.node(c.elect().id%3 + 1)
	n.cfg.ElectionMin, n.cfg.ElectionMax, n.cfg.Heartbeat, n.cfg.TimeoutLimit = 2*Second, 4*Second, 600*Millisecond, 0
	c.start(n.id)
	c.pass(500)
	c.step(c.leader(), Input{Kind: InputTransfer, Peer: n.id})
	c.pass(100)
	c.lapses = 0
	if c.pass(5000); c.leader() != n || c.lapses > 0 {
		t.Fatalf("no lease for %d ms", c.lapses)
	}
	c.timeouts(2000, 2000)
}

// grown returns a near cluster whose timeout has just grown to more than a second.
func grown(t *testing.T) *farCluster {
	c := newFarCluster(t, DefaultTimeoutLimit)
	c.setTrip(900)
	c.pass(20_000)
	c.timeouts(1500, 10_000)
	c.setTrip(0)
	c.pass(1000)
	return c
}

func (c *farCluster) handOn() *node {
	l := c.elect()
	c.step(l, Input{Kind: InputTransfer, Peer: l.id%3 + 1})
	c.pass(100)
	return c.elect()
}

// The timeout shrinks although leadership moves every 8 s, as it does after each call of Lead.
func TestDelay_ShrinksWhileLeadershipMoves(t *testing.T) {
	c := grown(t)
	for range 12 {
		c.handOn()
		c.pass(8000)
	}
	c.timeouts(150, 150)
}
