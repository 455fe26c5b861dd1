package terms

import (
	"slices"
	"strconv"

	"veche/internal/rules/election"
	"veche/internal/rules/founding"
	"veche/internal/rules/founding/successor"
	"veche/internal/state/store"
	"veche/raft"
	"veche/wal"
)

// layout is how a cluster is deployed.
type layout uint8

const (
	separate layout = iota // servers, and stewards with --endpoints
	listed                 // voters that all have the whole list
	grown                  // a voter with a list of one, and two with --join
	layouts
)

// epoch is the date at which a run begins.
const epoch successor.Date = 1_800_000_000_000_000

// cluster is a service of real servers.
type cluster struct {
	w        *world
	layout   layout
	machines []*machine // one for each application, and then a spare one that all endpoints name

	home    raft.ClusterID // the cluster that the operator means; zero while it is being founded
	moved   Time           // when it became that
	stopped Time           // when all members were last shut down; 0 before
	latest  view           // of home
	first   election.Known // what --cluster-id says
	lastID  raft.NodeID

	backups []backup
	image   []*machine // copies of the machines, to which they can be set back
	busy    bool       // with a disaster

	tenants      []*tenant
	lastLease    store.Lease
	entries      int  // that servers have applied
	stalledUntil Time // no sync ends before
}

// machine is an address, a disk and a command line.
type machine struct {
	at     int
	skew   successor.Date
	cutOff Time    // until when it is out of reach
	server *server // nil unless one runs

	list  raft.Configuration // of the command line; empty with --join
	dates bool               // it is a voter of veche elect

	disk    *wal.MemFS
	dir     string
	id      raft.NodeID
	invited *raft.Status // of the leader that has added it; nil for a founder
	held    bool         // it is not started
	// excusedUntil is until when the terms of its voter are not checked. That is the one case that
	// remains: it has lost its disk, and founded a second cluster while the others were out of reach.
	excusedUntil Time
	second       bool // its disk holds such a cluster
}

func (m *machine) identity() wal.Identity {
	return wal.Identity{Member: m.id, Name: strconv.Itoa(m.at)}
}

// mode returns what the machine's command line says about founding.
func (m *machine) mode() founding.Settings {
	n := len(m.list.Members)
	s := founding.Settings{Found: n == 1, Join: n == 0, Listed: n}
	if m.dates {
		s.Kind = founding.Voter
	}
	return s
}

// listOf returns the configuration that some machines found.
func listOf(ats ...int) (c raft.Configuration) {
	for _, at := range ats {
		c.Members = append(c.Members, raft.Member{ID: raft.NodeID(at + 1), Name: strconv.Itoa(at), PeerAddr: strconv.Itoa(at)})
		c.Voters = append(c.Voters, raft.NodeID(at+1))
	}
	return c
}

// newCluster returns a cluster to which disasters happen.
func (w *world) newCluster() *cluster {
	c := w.foundCluster(layout(w.rand.IntN(int(layouts))))
	c.mend(func() { c.disaster() })
	return c
}

func (w *world) foundCluster(l layout) *cluster {
	c := &cluster{w: w, layout: l, lastID: machines + 1}
	for at := range machines + 1 {
		m := &machine{at: at, dir: "data", skew: successor.Date(w.upTo(skewPercent) / 1000), dates: c.layout != separate}
		switch {
		case at == machines || c.layout == grown && at == 0:
			m.list = listOf(at)
		case c.layout != grown:
			m.list = listOf(0, 1, 2)
		}
		c.machines = append(c.machines, m)
		c.wipe(m)
	}
	c.spare().held = true
	w.service = c
	c.supervise()
	for w.err == nil && c.layout == separate && c.first.Cluster == 0 {
		w.runUntil(w.now + w.cfg.TTL/10)
	}
	return c
}

func (c *cluster) members() []*machine { return c.machines[:machines] }

func (c *cluster) spare() *machine { return c.machines[machines] }

// wipe gives a machine an empty disk. It starts its old command line, which fails with --join.
func (c *cluster) wipe(m *machine) {
	c.powerOff(m)
	m.excusedUntil, m.second = min(m.excusedUntil, c.w.now+c.w.cfg.TTL), false
	m.disk, m.id, m.invited, m.held = wal.NewMemFS(), raft.NodeID(m.at+1), nil, len(m.list.Members) == 0
}

// powerOff stops a machine's server, and holds it. The application of a voter may live on.
func (c *cluster) powerOff(m *machine) {
	if s := m.server; s != nil {
		if s.stop(true); s.steward != nil {
			s.steward.die()
		}
	}
	m.held = true
}

// supervise starts the separate servers that do not run, from time to time.
func (c *cluster) supervise() {
	for _, m := range c.machines {
		if m.server == nil && !m.held && (c.layout == separate || m == c.spare()) {
			c.start(m, &process{w: c.w, clock: c.w.newClock()}, nil)
		}
	}
	c.w.at(c.w.now+c.w.upTo(100), c.supervise)
}

func (c *cluster) date(m *machine) successor.Date {
	return epoch + m.skew + successor.Date(c.w.now/1000)
}

func (c *cluster) logOptions(m *machine) wal.Options {
	return wal.Options{SegmentBytes: 16 << 10, Boot: raft.Boot(c.date(m) / 1000), Random: func() uint64 { return c.w.rand.Uint64() | 1 }}
}

// latency returns how long a sync or a message between servers takes.
func (c *cluster) latency() Time {
	if c.w.chance(200) {
		return Time(c.w.rand.Int64N(int64(100 * millisecond)))
	}
	return Time(c.w.rand.Int64N(int64(2 * millisecond)))
}

// carry has the server of a machine do something a moment later, if it can be reached.
func (c *cluster) carry(from, to *machine, do func(*server)) {
	if s := to.server; s != nil && c.w.now >= max(from.cutOff, to.cutOff) {
		s.after(c.latency(), func() { do(s) })
	}
}

// observe notes the cluster that a server belongs to, and what it has applied.
func (c *cluster) observe(s *server) {
	switch id := s.status.Cluster; {
	case id == raft.ClusterID{} || s.m == c.spare():
	case c.home == raft.ClusterID{}:
		c.moveHome(id)
	case id == c.home && int64(s.store.Revision()) > c.latest.revision:
		c.latest = viewOf(s.store)
		if ahead := successor.Date(c.latest.revision) - c.date(s.m); ahead > successor.Date(c.w.cfg.TTL/1000) {
			c.w.failf("the revision is %d µs ahead of the date, so the next cluster's tokens could fall", ahead)
		}
		c.w.checkTerms()
	case id != c.home && s.m.mode().Lone() && !s.m.second && s.m.invited == nil && c.w.now >= s.began+rest:
		c.w.result["second cluster"]++
		s.m.excusedUntil, s.m.second = election.Never, true
	}
}

func (c *cluster) moveHome(id raft.ClusterID) {
	c.moved, c.w.replaced = c.w.now, max(c.w.replaced, c.latest.revision)
	if c.stopped != 0 {
		c.w.replacedUntil = c.stopped + c.w.cfg.TTL
	}
	if c.home, c.latest = id, (view{}); c.first.Cluster == 0 {
		c.first.Cluster = successor.Number(id)
	}
}

// leader returns the server that leads the highest term of the cluster, or nil.
func (c *cluster) leader() (leader *server) {
	for _, m := range c.members() {
		if s := m.server; s != nil && s.status.Cluster == c.home && s.status.Role == raft.Leader && (leader == nil || s.status.Term > leader.status.Term) {
			leader = s
		}
	}
	return leader
}

// attach implements service, as do the next methods.
func (c *cluster) attach(st *steward) {
	app := st.link.app
	k := &client{c: c, steward: st, verified: map[*server]uint64{}}
	st.client, st.observes = k, true
	if m := c.machines[app.machine]; c.layout == separate {
		k.endpoints = slices.Clone(c.machines)
		c.w.rand.Shuffle(len(k.endpoints), func(i, j int) { k.endpoints[i], k.endpoints[j] = k.endpoints[j], k.endpoints[i] })
		if k.identity.Known = app.known; app.known.Cluster == 0 {
			k.identity.Known = c.first
		}
	} else {
		if k.endpoints = []*machine{m}; m.server != nil {
			m.server.kill() // its predecessor
		}
		if m.held {
			st.run(c.w.now+c.w.cfg.TTL/2, st.die)
			return
		}
		c.start(m, &st.process, st)
	}
	k.identity.Endpoints, k.identity.Wait = len(k.endpoints), c.w.cfg.TTL
	k.fresh.TTL = c.w.cfg.TTL
	k.watch()
	k.probe()
	k.checkView()
}

func (c *cluster) detach(st *steward) {
	if s := c.machines[st.link.app.machine].server; s != nil && s.steward == st {
		s.stop(c.w.rand.IntN(3) == 0)
	}
}

func (c *cluster) send(st *steward, r election.Request) { st.client.send(r) }

func (c *cluster) read(*steward, string) {} // its stewards observe all queues

func (c *cluster) queue(name string) []election.Candidate { return c.latest.queues[name] }

func (c *cluster) excused(j *job) bool {
	return c.layout != separate && c.w.now < c.machines[j.link.app.machine].excusedUntil
}

// fault hits a server.
func (c *cluster) fault() {
	m := c.members()[c.w.rand.IntN(machines)]
	switch s, kind := m.server, c.w.rand.IntN(4); {
	case kind == 0:
		m.cutOff = max(m.cutOff, c.w.now+c.w.upTo(200))
	case s == nil:
	case kind == 1:
		s.until = c.w.now + c.w.upTo(150)
	case kind == 2 || s.steward != nil:
		s.kill()
	default:
		s.stop(true)
	}
}
