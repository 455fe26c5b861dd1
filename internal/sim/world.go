package sim

import (
	"veche/raft"
)

// Options configure a world. The zero value of a field means its default.
type Options struct {
	Seed  uint64
	Nodes int           // 5
	Run   raft.Duration // 60 s of faults and load, before the liveness phase

	// Plan, unless nil, replaces the plan that the seed draws: a plan of the past that
	// means the same however plans are drawn today.
	Plan *Plan

	// Without excludes classes of faults.
	Without []Class

	// Only, unless nil, restricts the faults of the seed's plan to those with these
	// numbers. Clients, unless 0, is the number of clients instead of the one that the seed
	// draws. Both make a failing seed smaller.
	Only    []int
	Clients int

	// Story makes a world without randomness: no clients, no faults, the same latency for
	// every message and every disk. A story controls it.
	Story bool

	// Spares is how many servers a story may add. A seed has sparesMax.
	Spares int

	// Lab is the rules of Raft to leave out, in a build with the tag lab.
	Lab Lab

	// Trial makes a story's world for an experiment, unless it is nil.
	Trial *Trial

	// Settings of stories, which do not draw them from the seed:
	Slow           bool // without fast detection
	Leases         bool // reads by lease
	TrailBytes     int
	MaxAppendBytes int
	SnapshotBytes  int
	ChunkBytes     int // of a snapshot in transit; 0 as in a server
	SegmentBytes   int64

	// Watch, unless nil, is called with each record of the trace as it is made, and must
	// not keep it.
	Watch func(*Record)
}

// World is a cluster, its network, its disks and its clients, in one thread and in virtual
// time. The same Options make the same world, event for event.
type World struct {
	opt      Options
	now      raft.Time
	seq      uint64
	step     uint64
	queue    heap
	rand     Rand // for the world as a whole
	net      network
	nodes    []node
	witness  *witness
	load     workload
	holders  holders
	watchers []watcher
	storm    storm
	armed    armedPoints
	lanes    lanes
	calendar calendar
	rollout  rollout
	timing   timing
	spill    spill
	trace    trace
	free     [][]byte      // buffers of messages that have arrived
	script   script        // the messages that a story holds, drops and doubles
	shown    *raft.Message // used by Flights
	flight   Flight

	// The same for all nodes of a seed:
	initial          raft.Configuration
	syncMin, syncMax raft.Duration
	applyMax         raft.Duration
	turnDelay        raft.Duration // messages that arrive within it share a turn
	drift            int64         // the greatest drift of clocks, in millionths
	bent             bool          // a story has changed the speed of a clock
	leases           bool          // reads by lease
	maxDrift         int           // that leases allow for; 0 for the core's default
	torn             bool          // power cuts tear sectors
	upgrades         bool          // there are programs of two levels
	slow             bool          // without fast detection
	snapshotBytes    int
	logBytes         int   // raft.Config.MaxLogBytes
	logFactors       []int // by node, for those with more memory; tests set it
	logMemory        int   // of the applied log in memory; 0 for all
	trailBytes       int   // of the log before a snapshot that are kept
	segmentBytes     int64
	appendBytes      int
	inflight         int
	uncommitted      int // bytes that a leader accepts before they are committed

	askedAt raft.Time // the time of the last requested change of the membership
	changed uint64    // completed changes of the membership
	ruined  bool      // the disks of a majority are lost for good

	turns    int // at this moment, to detect endless turns
	turnsAt  raft.Time
	messages uint64
}

const group = raft.GroupID(1)

// New returns a new world. Its nodes are started with empty disks, unless it is a story's,
// which starts them by commands.
func New(opt Options) *World {
	if opt.Nodes == 0 {
		opt.Nodes = 5
	}
	opt.Nodes = min(opt.Nodes, nodesMax)
	if opt.Trial != nil {
		opt.Story, opt.Lab = true, opt.Trial.Lab
	}
	if opt.Run == 0 {
		opt.Run = 60 * raft.Second
	}
	w := &World{opt: opt, rand: NewRand(opt.Seed, streamWorld), askedAt: -raft.Time(raft.Second)}
	w.trace.watch = opt.Watch
	w.net.begin(opt.Seed, opt.Nodes)
	w.nodes = make([]node, w.size())
	for i := range opt.Nodes {
		id := raft.NodeID(i + 1)
		w.initial.Members = append(w.initial.Members, raft.Member{ID: id, Name: name(i), PeerAddr: name(i) + ":2380"})
		w.initial.Voters = append(w.initial.Voters, id)
	}
	w.witness = newWitness(len(w.nodes), &w.initial)
	w.witness.lawless, w.witness.story, w.witness.twice = opt.Lab.Lawless(), opt.Story, opt.Lab&noOneVote != 0
	if !weather || opt.Story {
		w.plain()
	} else {
		w.draw()
	}
	for i := range w.nodes {
		w.newNode(i)
	}
	if weather && !opt.Story {
		for i := range opt.Nodes {
			w.at(raft.Time(w.nodes[i].rand.Between(0, int64(50*raft.Millisecond))), event{kind: evRestart, node: i})
		}
		w.prepare()
		for c := range w.load.clients {
			w.at(raft.Time(w.load.clients[c].rand.Between(0, int64(raft.Second))), event{kind: evClient, n: uint64(c)})
		}
	}
	return w
}

// size returns how many servers there may ever be, including those that are added later.
func (w *World) size() int {
	spares := w.opt.Spares
	if !w.opt.Story {
		spares = sparesMax
	}
	return min(w.opt.Nodes+spares, nodesMax)
}

// plain configures a world without randomness: a latency of a millisecond for messages, and
// half of that for the disk.
func (w *World) plain() {
	w.net.begin(w.opt.Seed, w.size())
	w.net.latencyMin, w.net.latencyMax = wireDefault, wireDefault
	w.syncMin, w.syncMax = syncDefault, syncDefault
	w.slow, w.leases, w.trailBytes = w.opt.Slow, w.opt.Leases, w.opt.TrailBytes
	w.appendBytes, w.snapshotBytes, w.segmentBytes = w.opt.MaxAppendBytes, w.opt.SnapshotBytes, w.opt.SegmentBytes
	if w.segmentBytes == 0 {
		w.segmentBytes = 64 << 10
	}
	w.load.clients = make([]client, clientsMax)
	w.load.ops = make([]Op, 1)
	w.load.stopped = true
	if w.opt.Trial != nil {
		w.try(w.opt.Trial)
	}
}

// draw draws the hardware, the settings and the load from the seed.
func (w *World) draw() {
	r := &w.rand
	w.net.latencyMin = raft.Duration(r.LogBetween(int64(50*raft.Microsecond), int64(4*raft.Millisecond)))
	w.net.latencyMax = w.net.latencyMin + raft.Duration(r.LogBetween(int64(50*raft.Microsecond), int64(8*raft.Millisecond)))
	w.syncMin = raft.Duration(r.LogBetween(int64(20*raft.Microsecond), int64(4*raft.Millisecond)))
	w.syncMax = w.syncMin + raft.Duration(r.LogBetween(int64(20*raft.Microsecond), int64(10*raft.Millisecond)))
	if r.Chance(1, 2) {
		w.applyMax = raft.Duration(r.LogBetween(int64(100*raft.Microsecond), int64(30*raft.Millisecond)))
	}
	if r.Chance(1, 2) {
		w.turnDelay = raft.Duration(r.LogBetween(int64(10*raft.Microsecond), int64(3*raft.Millisecond)))
	}
	w.slow = r.Chance(1, 2)
	w.lanes.rand = NewRand(w.opt.Seed, streamLanes)
	w.leases = w.slow && r.Chance(2, 3) || !w.slow && w.lanes.rand.Chance(2, 3)
	w.maxDrift = int(r.LogBetween(1_000, 100_000))
	if r.Chance(2, 3) {
		w.snapshotBytes = int(r.LogBetween(1<<9, 16<<10))
		w.trailBytes = w.snapshotBytes / 2 // a follower that lacks more than that gets the snapshot
		if w.opt.Seed%4 == 0 {
			w.logBytes = max(2*w.snapshotBytes, 2<<10) // so that slow members fill their logs
		}
	}
	if m := NewRand(w.opt.Seed, streamMemory); m.Chance(2, 3) {
		w.logMemory = int(m.LogBetween(1, 8<<10)) // mostly less than an entry or two
	}
	w.segmentBytes = r.LogBetween(4<<10, 64<<10)
	if r.Chance(1, 2) {
		w.appendBytes = int(r.LogBetween(1, 4<<10))
	}
	if r.Chance(1, 2) {
		w.inflight = int(r.LogBetween(1, 64))
	}
	clients := int(r.Between(5, 10))
	if w.opt.Clients > 0 {
		clients = w.opt.Clients
	}
	w.load.clients = make([]client, min(clients, clientsMax))
	for c := range w.load.clients {
		w.load.clients[c].rand = NewRand(w.opt.Seed, streamClients+uint64(c))
	}
	w.load.ops = make([]Op, 1, 2048)
	w.load.pause = raft.Duration(r.LogBetween(int64(80*raft.Millisecond), int64(600*raft.Millisecond)))
	w.load.patient = raft.Duration(r.LogBetween(int64(300*raft.Millisecond), int64(4*raft.Second)))
	w.load.reads = int(r.Between(10, 60))
	w.load.several = 1
}

// Options returns the options that the world was made with, including defaults.
func (w *World) Options() Options { return w.opt }

// Now returns the simulated time since the world began.
func (w *World) Now() raft.Time { return w.now }

// Broken returns the first broken promise, or nil. If rules are left out it is the first
// that is shown to readers: see AllBroken for the others.
func (w *World) Broken() *Broken {
	for k := range w.witness.found {
		if b := &w.witness.found[k]; !w.witness.lawless || b.Invariant.Shown() {
			return b
		}
	}
	return nil
}

// AllBroken returns each broken promise once, in the order in which they broke. There is
// more than one only in a story, or if rules are left out.
func (w *World) AllBroken() []Broken { return w.witness.found }

// Steps returns how many events have happened.
func (w *World) Steps() uint64 { return w.step }

// Hash returns a digest of everything that has happened, which is the same for two runs of
// one seed.
func (w *World) Hash() uint64 { return w.trace.hash }

// Tail returns the last n records of the trace, the oldest first.
func (w *World) Tail(n int) []Record { return w.trace.tail(n) }

// History returns all operations of all clients, in the order of their calls.
func (w *World) History() []Op { return w.load.ops[1:] }

// Faults returns the number of faults of each class; for those that affect messages at
// random, the number of messages.
func (w *World) Faults() [Classes]uint64 {
	c := [Classes]uint64(w.storm.counts[:])
	copy(c[:], w.net.hits[:])
	return c
}

func (w *World) at(t raft.Time, e event) {
	w.seq++
	e.at, e.seq = max(t, w.now), w.seq
	w.queue.push(e)
}

func (w *World) record(r *Record) {
	r.At, r.Step = w.now, w.step
	w.trace.add(r)
}

func (w *World) note(text string)  { w.record(&Record{Kind: RecordNote, Note: text}) }
func (w *World) fault(text string) { w.record(&Record{Kind: RecordFault, Note: text}) }

// Step processes the next event. It reports whether there was one and no promise is broken;
// if rules are left out, a broken promise stops nothing.
func (w *World) Step() bool {
	if w.witness.broken != nil || w.queue.len() == 0 {
		return false
	}
	e := w.queue.pop()
	if e.at > w.now {
		w.now = e.at
	}
	w.step++
	w.happen(&e)
	return w.witness.broken == nil
}

// RunUntil processes all events up to and including t. It reports whether all promises are
// kept. In a world that has stopped only time passes.
func (w *World) RunUntil(t raft.Time) bool {
	for w.witness.broken == nil && w.queue.next() <= t {
		if !w.Step() {
			return false
		}
	}
	w.now = max(w.now, t)
	return w.witness.broken == nil
}

func (w *World) happen(e *event) {
	n := &w.nodes[e.node]
	alive := n.up && n.run == e.run
	switch e.kind {
	case evDeliver:
		w.deliver(e)
	case evWake:
		if alive {
			w.wakeUp(e)
		}
	case evTurn:
		if alive {
			n.turnPlanned = false
			w.turn(e.node)
		}
	case evSynced:
		if alive {
			w.syncEnded(e)
		}
	case evApplied:
		if alive {
			w.applyNext(e.node)
		}
	case evKept:
		if alive {
			w.kept(e)
		}
	case evSnapshot:
		if alive {
			w.snapshotSaved(e)
		}
	case evPeerDown:
		if alive && !w.net.cut[e.peer].has(e.node) {
			w.peerDown(e)
		}
	case evRestart:
		if !n.up && n.run == e.run {
			w.Start(e.node)
		}
	case evResume:
		if alive && n.paused {
			w.resume(e.node)
		}
	case evExpire:
		w.expire(e.n)
	default:
		if weather {
			w.seedEvent(e)
		}
	}
}

// leader returns the index of the node that leads the highest term, or -1.
func (w *World) leader() int {
	best := -1
	for i := range w.nodes {
		if w.nodes[i].up && w.witness.leads[i] > 0 && (best < 0 || w.witness.leads[i] > w.witness.leads[best]) {
			best = i
		}
	}
	return best
}

// Run runs the whole seed: the time of faults, then the liveness phase. It returns the
// first broken promise, or nil.
func (w *World) Run() *Broken {
	if w.RunUntil(raft.Time(w.opt.Run)) {
		w.settle()
	}
	return w.Broken()
}

// Counts are numbers of what has happened in a world.
type Counts struct {
	Messages, Terms, Committed, Done, Refused, Unknown uint64
	Leased, Expired                                    uint64 // reads by lease, and those whose lease had ended
	Changed                                            uint64 // changes of the membership
	Clients                                            int
}

// Counts returns what has happened so far.
func (w *World) Counts() Counts {
	return Counts{w.messages, uint64(len(w.witness.leaders)), uint64(w.witness.commit()), w.load.done, w.load.refused, w.load.unknown, w.load.leased, w.load.expired, w.changed, len(w.load.clients)}
}
