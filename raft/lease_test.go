package raft

import (
	"flag"
	"slices"
	"testing"

	"veche/internal/dev/testenv"
)

var leaseSeed = flag.Uint64("lease-seed", 0, "run this seed of the lease worlds only")

// Goal: reads by lease are never stale, whatever happens: clocks that drift within the
// limit, suspensions, network faults, restarts, transfers and changes of the voters.
// And leases are not so cautious that there are none. Method: thousands of simulated
// seconds with such clocks, and a checker that knows what is committed anywhere.
func TestLease_NoReadIsStaleUnderBentClocks(t *testing.T) {
	if *leaseSeed != 0 {
		if why := newLeaseWorld(*leaseSeed, plantNone).run(); why != "" {
			t.Fatal(why)
		}
		return
	}
	worlds := uint64(800)
	if testing.Short() {
		worlds = 150
	}
	reads, byLease, leaders := 0, 0, 0
	for seed := uint64(1); seed <= worlds; seed++ {
		w := newLeaseWorld(seed, plantNone)
		if why := w.run(); why != "" {
			t.Fatalf("seed %d: %s\nrepeat: go test ./raft -run TestLease_NoRead -lease-seed %d", seed, why, seed)
		}
		reads, byLease, leaders = reads+w.reads, byLease+w.byLease, leaders+w.leaders
	}
	t.Logf("%d worlds, %d leaders, %d reads asked of leaders, %d answered by lease", worlds, leaders, reads, byLease)
	if byLease*5 < reads || uint64(leaders) < 2*worlds {
		t.Fatal("there is hardly a lease, or hardly another leader: this tests nothing")
	}
}

// Goal: the test above detects each known mistake with leases. Method: make the mistake
// in what the servers receive, and look for the first stale read.
func TestLease_PlantedMistakesAreFound(t *testing.T) {
	testenv.Long(t)
	for plant := plantNone + 1; plant < plantsBound; plant++ {
		t.Run(plant.String(), func(t *testing.T) {
			for seed := uint64(1); seed <= 2500; seed++ {
				if why := newLeaseWorld(seed, plant).run(); why != "" {
					t.Logf("found in world %d: %s", seed, why)
					return
				}
			}
			t.Fatal("2,500 worlds found nothing")
		})
	}
}

// Goal: a voter keeps its promise to a leader even in the next term, which it knows
// from another server. Method: a late refusal of a pre-vote raises its term, and then
// that term's candidate asks for its vote.
func TestLease_PromiseOutlivesItsTerm(t *testing.T) {
	c := newCluster(t, 3)
	cfg := c.node(1).cfg
	cfg.LeaseReads = true
	v, err := New(cfg, Restored{Hard: HardState{Term: 3, Standing: Admitted}, Promise: DefaultElectionMin}, 0)
	if err != nil {
		t.Fatal(err)
	}
	out := &Output{}
	receive := func(now Time, m Message) {
		m.Group, m.To = 1, 1
		v.Step(now, Input{Kind: InputReceive, Message: &m}, out)
		for out.Write.Seq != 0 {
			v.Step(now, Input{Kind: InputPersisted, Seq: out.Write.Seq}, out)
		}
	}
	heard := Time(Second)
	receive(heard, Message{Kind: KindHeartbeat, From: 2, Term: 3, Heartbeat: Heartbeat{Session: 1, Sent: 5}})
	if len(out.Send) != 1 || out.Send[0].HeartbeatReply.Promise != cfg.WithDefaults().ElectionMin {
		t.Fatalf("answered %+v", out.Send)
	}
	receive(heard+1, Message{Kind: KindVoteReply, From: 3, Term: 4, VoteReply: VoteReply{Campaign: 7, Pre: true, Reason: ReasonVoted}})
	if v.Term() != 4 {
		t.Fatalf("term %d", v.Term())
	}
	for _, tc := range []struct {
		after Duration
		grant bool
	}{{2, false}, {DefaultElectionMin - 1, false}, {DefaultElectionMin, true}} {
		receive(heard+Time(tc.after), Message{Kind: KindRequestVote, From: 3, Term: 4, RequestVote: RequestVote{Campaign: 8}})
		if len(out.Send) != 1 || out.Send[0].VoteReply.Granted != tc.grant {
			t.Fatalf("%d ns after it promised, it answers %+v", tc.after, out.Send)
		}
	}
}

// Goal: the bound on disk is sufficient for restarts, and necessary. Method: a lease
// rests on one voter, which starts again with another timeout when the leader is cut off.
func TestLease_RestartWithAnotherTimeout(t *testing.T) {
	const old = 400
	configure := func(n *node, ms Duration) {
		n.cfg.LeaseReads, n.cfg.ElectionMin, n.cfg.ElectionMax, n.cfg.Heartbeat = true, ms*Millisecond, 2*ms*Millisecond, 10*Millisecond
	}
	for _, tc := range []struct {
		timeout Duration // ms
		down    int      // ms
		two     bool     // the disk loses its bound
	}{{old, 0, false}, {2 * old, 0, false}, {50, old, false}, {150, 0, false}, {150, 0, true}} {
		c := newCluster(t, 3)
		for _, n := range c.nodes {
			configure(n, old)
		}
		c.startAll()
		c.pass(5 * old)
		leader := c.elect()
		voter := c.node(leader.id%3 + 1)
		other := voter.id%3 + 1
		c.cut[[2]NodeID{leader.id, other}] = true
		c.pass(3 * old)
		c.isolate(leader.id)
		c.crash(voter.id)
		c.pass(tc.down)
		if configure(voter, tc.timeout); tc.two {
			voter.disk.Promise = 0
		}
		c.start(voter.id)
		next := func() bool { return max(voter.core.LeaseEnd(), c.node(other).core.LeaseEnd()) > c.now }
		for ms := 0; ms < 20*old && !next(); ms++ {
			c.tick()
		}
		if two := leader.core.LeaseEnd() > c.now; !next() || two != tc.two {
			t.Errorf("%+v: a new leader has a lease: %v; the old one has: %v", tc, next(), two)
		}
	}
}

// Goal: a server that would not keep a promise makes none: without lease reads, or with a
// damaged disk.
func TestLease_PromisesAreMadeByWhoKeepsThem(t *testing.T) {
	for _, tc := range []struct {
		name    string
		cfg     func(*Config)
		damaged bool
		want    Duration
	}{
		{"lease reads", func(c *Config) {}, false, 150 * Millisecond},
		{"without fast detection", func(c *Config) { c.NoFastDetection = true }, false, 150 * Millisecond},
		{"another timeout", func(c *Config) { c.ElectionMin, c.ElectionMax = 400*Millisecond, 500*Millisecond }, false, 400 * Millisecond},
		{"no lease reads", func(c *Config) { c.LeaseReads = false }, false, 0},
		{"no lease reads nor fast detection", func(c *Config) { c.LeaseReads, c.NoFastDetection = false, true }, false, 150 * Millisecond},
		{"automatic timing", func(c *Config) { c.LeaseReads, c.NoFastDetection, c.AutoTiming = false, true, true }, false, 150 * Millisecond},
		{"damaged disk", func(c *Config) {}, true, 0},
	} {
		cfg := newCluster(t, 3).node(1).cfg
		cfg.LeaseReads = true
		tc.cfg(&cfg)
		d := Restored{Hard: HardState{Term: 1, Standing: Admitted}, Promise: cfg.WithDefaults().ElectionMin}
		if d.Damaged = tc.damaged; d.Damaged {
			d.Hard.Standing = Damaged
		}
		v, err := New(cfg, d, 0)
		if err != nil {
			t.Fatal(err)
		}
		out, next := &Output{}, &Output{}
		v.Step(1, Input{Kind: InputReceive, Message: &Message{Group: 1, To: 1, From: 2, Term: 1, Kind: KindHeartbeat}}, out)
		v.Step(1, Input{Kind: InputPersisted, Seq: v.disk.issued}, next)
		replies := append(out.Send, next.Send...)
		replies = slices.DeleteFunc(replies, func(m Message) bool { return m.Kind != KindHeartbeatReply })
		if len(replies) != 1 || replies[0].HeartbeatReply.Promise != tc.want {
			t.Errorf("%s: answered %+v, want a promise of %d", tc.name, replies, tc.want)
		}
	}
}

// Goal: only the death of the process that a voter has answered ends its promise: not closed
// connections, nor the death of another server or of an earlier process. Method: report each
// of them to a voter, and ask for its vote.
func TestLease_OnlyADeathEndsAPromise(t *testing.T) {
	for _, tc := range []struct {
		name  string
		down  Input
		never bool // NoFastDetection
		grant bool
	}{
		{"closed connections", Input{Peer: 2, Boot: 5}, false, false},
		{"an earlier process", Input{Peer: 2, Boot: 4, Died: true}, false, false},
		{"another server", Input{Peer: 3, Boot: 5, Died: true}, false, false},
		{"the leader's process", Input{Peer: 2, Boot: 5, Died: true}, false, true},
		{"the leader's process, without fast detection", Input{Peer: 2, Boot: 5, Died: true}, true, false},
	} {
		cfg := newCluster(t, 3).node(1).cfg
		cfg.LeaseReads, cfg.NoFastDetection = true, tc.never
		v, err := New(cfg, Restored{Hard: HardState{Term: 1, Standing: Admitted}}, 0)
		if err != nil {
			t.Fatal(err)
		}
		out := &Output{}
		v.Step(1, Input{Kind: InputReceive, Message: &Message{Group: 1, To: 1, From: 2, Boot: 5, Term: 1, Kind: KindHeartbeat}}, out)
		tc.down.Kind = InputPeerDown
		v.Step(2, tc.down, out)
		v.Step(3, Input{Kind: InputReceive, Message: &Message{Group: 1, To: 1, From: 3, Term: 1, Kind: KindRequestVote,
			RequestVote: RequestVote{Campaign: 8, Pre: true}}}, out)
		if len(out.Send) != 1 || out.Send[0].VoteReply.Granted != tc.grant {
			t.Errorf("%s: answered %+v", tc.name, out.Send)
		}
	}
}

// Goal: a lease ends with the promises of a majority, needs the first commit of the
// term and both majorities during joint consensus, and is void from the start of a
// transfer on. Method: deliver replies to a leader, and check its lease.
func TestLease_EndsWithThePromisesOfAMajority(t *testing.T) {
	c := newCluster(t, 4)
	for _, n := range c.nodes {
		n.cfg.LeaseReads = true
	}
	c.startAll()
	l := c.elect()
	c.pass(200)
	var others []*peer
	for k := range l.core.lead.peers {
		others = append(others, &l.core.lead.peers[k])
	}
	for k, at := range []Time{5000, 7000, 3000} {
		others[k].promised = at
	}
	if end := l.core.leaseEnd(); end != 5000 { // the leader, and two of the three others
		t.Fatalf("a lease of four ends at %d", end)
	}
	now := &l.core.configs[len(l.core.configs)-1].Config
	before := now.Clone()
	now.Voters, now.Outgoing = []NodeID{l.id, others[1].id}, []NodeID{others[0].id, others[1].id, others[2].id}
	slices.Sort(now.Voters)
	if end := l.core.leaseEnd(); end != 5000 {
		t.Fatalf("a joint lease ends at %d", end)
	}
	now.Outgoing = []NodeID{others[2].id}
	if end := l.core.leaseEnd(); end != 3000 {
		t.Fatalf("a joint lease whose old half is server %d ends at %d", others[2].id, end)
	}
	*now = before
	first := l.core.lead.firstOfTerm
	l.core.lead.firstOfTerm = l.core.commit + 1
	if end := l.core.leaseEnd(); end != 0 {
		t.Fatalf("a lease before the first commit ends at %d", end)
	}
	l.core.lead.firstOfTerm = first
	c.isolate(l.id)
	c.step(l, Input{Kind: InputTransfer, Peer: others[0].id})
	if end := l.core.leaseEnd(); end != 0 || l.core.Confirmed() {
		t.Fatalf("a lease during a transfer ends at %d", end)
	}
}

// Goal: after a transfer that was aborted before TimeoutNow, the lease is valid again;
// and a read without a lease needs a round of heartbeats. Method: transfer leadership
// to an isolated server.
func TestLease_ReadsWithAndWithout(t *testing.T) {
	c := newCluster(t, 3)
	for _, n := range c.nodes {
		n.cfg.LeaseReads = true
	}
	c.startAll()
	l := c.elect()
	c.pass(200)
	ask := func(tag uint64) Outcome {
		c.step(l, Input{Kind: InputRead, Tag: tag, Lease: true})
		c.until("the read ends", 500, func() bool { _, ok := l.outcome(tag); return ok })
		o, _ := l.outcome(tag)
		return o
	}
	longest := c.now + Time(DefaultElectionMin)*995/1005
	if o := ask(1); o.Kind != ReadReady || o.Expiry <= l.core.eager || o.Expiry > longest || o.Index != l.core.commit {
		t.Fatalf("answered %+v, at %d with a longest lease until %d", o, l.core.eager, longest)
	}
	f := c.node(l.id%3 + 1)
	c.isolate(f.id)
	c.propose(l, 9, "which it lacks")
	c.step(l, Input{Kind: InputTransfer, Peer: f.id})
	if o := ask(2); o.Kind != ReadReady || o.Expiry != 0 {
		t.Fatalf("during a transfer it answered %+v", o)
	}
	c.pass(400)
	if o := ask(3); o.Kind != ReadReady || o.Expiry == 0 {
		t.Fatalf("after a transfer that was never sent it answered %+v", o)
	}
	c.heal()
	c.pass(400)
	c.step(f, Input{Kind: InputRead, Tag: 4, Lease: true})
	c.until("the read ends", 500, func() bool { _, ok := f.outcome(4); return ok })
	if o, _ := f.outcome(4); o.Kind != ReadReady || o.Expiry != 0 {
		t.Fatalf("a follower has no lease, but answered %+v", o)
	}
}

// Goal: a lease ends before the promises do, even if the request took no time, the leader's clock
// is as slow as allowed and the voters' clocks are as fast. Method: compare the lease with the
// latest promise, whose reply took 2 ms.
func TestLease_AllowsForDelayAndDrift(t *testing.T) {
	c := newCluster(t, 3)
	for _, n := range c.nodes {
		n.cfg.LeaseReads = true
	}
	l := c.startAll().settle()
	var sent Time
	c.drop = func(m *Message) bool {
		if m.Kind == KindHeartbeatReply {
			sent = m.HeartbeatReply.Sent
		}
		return false
	}
	c.pass(200)
	drift := float64(l.core.cfg.MaxDrift) / million
	lease, promise := float64(l.core.leaseEnd()-sent)/(1-drift), float64(l.core.cfg.ElectionMin)/(1+drift)
	if lease > promise || lease < 0.99*promise {
		t.Errorf("the lease can last %.0f ns, and the promises %.0f ns", lease, promise)
	}
}
