package terms

import (
	"io"
	"strconv"

	"veche/internal/consensus/replica"
	"veche/internal/rules/founding"
	"veche/internal/rules/founding/successor"
	"veche/internal/rules/leases"
	"veche/internal/state/store"
	"veche/raft"
	"veche/wal"
)

const (
	group = 1
	// redial is the pause between two dials of a member, and rest how long a lone founder listens.
	redial, rest = 500 * millisecond, 1000 * millisecond
)

// server is a process with the real loop, log and store. It does in turn what the goroutines of
// packages host and daemon do side by side.
type server struct {
	*process // its own, or that of its steward
	c        *cluster
	m        *machine
	self     raft.Member
	steward  *steward // nil unless it is a voter
	decision founding.Decision
	stopped  bool
	began    Time
	alarm    Time

	log      *wal.Log
	loop     *replica.Loop
	group    *replica.Group
	keeper   *replica.Keeper
	effects  replica.Effects
	unsynced []wal.Record
	syncing  bool
	turning  bool // a turn is planned

	status  raft.Status         // as of the latest change of role, standing or members
	peers   map[raft.NodeID]int // the machines of those who have sent a message
	store   *store.Store
	opened  bool
	held    []func() // writes that wait until it is opened
	shown   store.Revision
	clients []*client // that watch

	expirer   leases.Expirer
	warding   bool // its command is under way
	wardAlarm Time
	slowUntil Time                 // until when its commands are held up
	knows     map[store.Lease]bool // the tenants' leases that the store has had
}

// start starts a process on a machine, with its command line.
func (c *cluster) start(m *machine, p *process, st *steward) {
	s := &server{process: p, c: c, m: m, steward: st, began: c.w.now, loop: replica.NewLoop(), peers: map[raft.NodeID]int{}, store: store.New(), knows: map[store.Lease]bool{}}
	var err error
	if s.log, err = wal.Open(m.disk, m.dir, m.identity(), c.logOptions(m)); c.w.failed(err) {
		return
	}
	s.self, s.keeper = raft.Member{ID: m.id, Incarnation: s.log.Incarnation()}, replica.NewKeeper(s.log)
	disk := s.log.Restored(group)
	var snapshot io.Reader
	if disk.Snapshot.Index > 0 {
		if snapshot, err = s.log.OpenSnapshot(group, disk.Snapshot.Index); c.w.failed(err) {
			return
		}
	}
	cfg := raft.Config{Group: group, Self: m.id, Boot: s.log.Boot(), LastBoot: s.log.LastBoot(), Incarnation: s.self.Incarnation,
		Initial: m.list.Clone(), QuickStart: true, Seed: c.w.rand.Uint64(),
		Hear: func(note string) string { return s.expirer.Hear(note, s.millis()) }}
	if m.invited != nil {
		cfg.Initial, cfg.Cluster = m.invited.Config.Clone(), m.invited.Cluster
	}
	// No start is refused: a claimed machine is held, and the operator says veche found only once.
	s.decision = founding.Decide(m.mode(), founding.Read(&disk, s.self, cfg.Initial, cfg.Cluster))
	cfg.Found, s.opened = s.decision.Action == founding.FoundAlone, !m.mode().Opens()
	if s.decision.Wary || m.dates && !cfg.Found { // package host lets several founders rest, too
		cfg.FoundingRest = raft.Duration(rest)
	}
	s.group, err = s.loop.Add(replica.GroupConfig{Raft: cfg, SnapshotBytes: 4 << 10}, disk, snapshot, s, raft.Time(s.now()))
	if c.w.failed(err) {
		return
	}
	m.server, s.status = s, s.group.Core().Status()
	s.turn()
	s.dial()
	s.open()
}

// after calls do after a time, unless the server has ended.
func (s *server) after(d Time, do func()) {
	s.run(s.w.now+d, func() {
		if !s.stopped {
			do()
		}
	})
}

// stop ends the server. A voter's steward then ends its terms and exits.
func (s *server) stop(powerCut bool) {
	if s.stopped {
		return
	}
	s.stopped, s.m.server = true, nil
	if powerCut {
		s.m.disk.Crash(func(int) bool { return s.w.rand.IntN(2) == 0 })
	} else {
		s.m.disk.Kill()
		for _, m := range s.c.machines {
			s.c.carry(s.m, m, func(peer *server) { peer.loop.PeerDown(s.self.ID, s.log.Boot(), false); peer.turn() })
		}
	}
	for _, k := range s.clients {
		k.steward.run(s.w.now+s.w.delay(), func() { k.rewatch(s) })
	}
	if s.steward != nil {
		s.steward.fail()
	}
}

// turn plans a turn of the loop, since the caller may be in the middle of one.
func (s *server) turn() {
	if !s.turning {
		s.turning = true
		s.after(0, s.takeTurn)
	}
}

func (s *server) takeTurn() {
	s.turning = false
	e := &s.effects
	s.loop.Turn(raft.Time(s.now()), 0, e)
	if e.Changed || len(e.Events) > 0 {
		s.group.Core().FillStatus(&s.status)
		s.c.observe(s)
	}
	if e.Changed {
		s.after(s.c.latency(), s.ward)
	}
	s.unsynced = append(s.unsynced, e.Records...)
	s.sync()
	for k := range e.Send {
		s.send(&e.Send[k])
	}
	for _, work := range e.Snapshots {
		s.keeper.Do(work)
		s.loop.Kept(work)
		s.turn()
	}
	for _, b := range e.Apply {
		s.apply(b)
	}
	finish(e.Done)
	for _, event := range e.Events {
		switch event.Kind {
		case raft.EventFault:
			s.w.failf("server %d halts: %s", s.m.at, s.status.Fault)
		case raft.EventRefusedDisk, raft.EventRemoved:
			s.w.result["refused disk"]++
			s.refuse()
		}
	}
	if e.Wake != raft.Never {
		s.wakeBy(&s.alarm, Time(e.Wake), s.turn)
	}
}

func finish(done []replica.Completion) {
	for _, d := range done {
		d.Request.Waiter.Done(d.Result)
	}
}

func (s *server) sync() {
	if s.syncing || len(s.unsynced) == 0 || s.w.failed(s.log.Append(s.unsynced)) {
		return
	}
	upTo := s.unsynced[len(s.unsynced)-1].Write.Seq
	s.syncing, s.unsynced = true, nil
	s.after(max(s.c.latency(), s.c.stalledUntil-s.w.now), func() {
		s.syncing = s.w.failed(s.log.Sync())
		s.loop.Persisted(group, upTo)
		s.turn()
	})
}

func (s *server) apply(b *replica.ApplyBatch) {
	var applied replica.Applied
	if b.Restore == nil {
		s.w.failed(s.group.Applier().Apply(b, &applied))
	} else if file, err := s.log.OpenSnapshot(group, b.Restore.Index); !s.w.failed(err) {
		s.w.failed(s.group.Applier().Restore(b, file, &applied))
		s.w.failed(file.Close())
	}
	if s.loop.Applied(b); b.Urgent() || s.loop.Blocked() {
		s.turn()
	}
	if c := applied.Capture; c != nil && !s.w.failed(c.Save(s.log)) {
		s.loop.Snapshotted(group, c.Base.Index, 0)
		s.turn()
	}
	if s.store.Revision() != s.shown {
		s.shown = s.store.Revision()
		s.c.observe(s)
		for _, k := range s.clients {
			k.push(s)
		}
	}
	finish(applied.Done)
}

// send sends a message to the machine that the configuration names, or that the receiver has sent from.
func (s *server) send(m *raft.Message) {
	at, known := s.peers[m.To]
	if member, ok := s.status.Config.Member(m.To); ok {
		at, known = addressOf(member), true
	}
	if !known {
		return
	}
	data, cluster := raft.AppendMessage(nil, m), s.status.Cluster
	s.c.carry(s.m, s.c.machines[at], func(peer *server) {
		in := make([]raft.Message, 1)
		if !s.w.failed(raft.DecodeMessage(data, &in[0])) && peer.accept(cluster) && in[0].To == peer.self.ID {
			peer.peers[s.self.ID] = s.m.at
			peer.loop.Receive(in)
			peer.turn()
		}
	})
}

func addressOf(m raft.Member) int {
	at, _ := strconv.Atoi(m.PeerAddr) // the simulator has written it
	return at
}

// dial dials all members from time to time, as a transport does whether or not there are messages.
func (s *server) dial() {
	for _, member := range s.status.Config.Members {
		if cluster := s.status.Cluster; member.ID != s.self.ID {
			s.c.carry(s.m, s.c.machines[addressOf(member)], func(peer *server) { peer.accept(cluster) })
		}
	}
	s.after(redial, s.dial)
}

// accept reports whether a server of a cluster may send messages. A lone founder gives way to it.
func (s *server) accept(theirs raft.ClusterID) bool {
	mine, none := s.status.Cluster, raft.ClusterID{}
	if theirs == mine || theirs == none {
		return true
	}
	s.m.excusedUntil = min(s.m.excusedUntil, s.w.now+s.w.cfg.TTL)
	switch {
	case mine == none && s.decision.Wary:
		s.w.result["sought"]++
		s.refuse()
	case founding.GivesWay(s.m.mode(), s.self, &s.status):
		s.w.result["gave way"]++
		s.refuse()
	}
	return mine == none && !s.stopped
}

// refuse stops the server until an operator has replaced it.
func (s *server) refuse() {
	s.m.held = true
	s.stop(false)
}

// waiter is a function that receives the result of a request.
type waiter func(replica.Result)

func (f waiter) Done(r replica.Result) { f(r) }

// submit proposes a command, or reads if that is nil. done gets nil if that has failed.
func (s *server) submit(command []byte, done func(*store.Result)) {
	r := &replica.Request{Command: command, Waiter: waiter(func(r replica.Result) {
		res, _ := r.Value.(store.Result)
		if r.Err != nil {
			done(nil)
		} else {
			done(&res)
		}
	})}
	if command == nil {
		s.loop.Read(group, r)
	} else {
		s.loop.Propose(group, r)
	}
	s.turn()
}

// write is submit for clients, who wait until the cluster is opened.
func (s *server) write(command []byte, done func(*store.Result)) {
	s.whenOpened(func() { s.submit(command, done) })
}

func (s *server) whenOpened(do func()) {
	if s.opened {
		do()
	} else {
		s.held = append(s.held, do)
	}
}

// open raises the revision of a new cluster to the date, or waits for the voter that does.
func (s *server) open() {
	if s.opened {
		return
	}
	again := func() { s.after(5*millisecond, s.open) }
	var propose func(commands [][]byte)
	propose = func(commands [][]byte) {
		if len(commands) == 0 {
			again()
			return
		}
		if s.w.chance(8) { // the window is too short for the other faults to hit it
			s.w.result["opener killed"]++
			s.after(s.c.latency(), s.kill)
		}
		s.submit(commands[0], func(res *store.Result) {
			if res == nil {
				commands = commands[:1]
			}
			propose(commands[1:])
		})
	}
	s.submit(nil, func(res *store.Result) {
		unopened, opener := successor.Unopened(s.store)
		config := s.group.Core().Status().Config
		switch claim := successor.Claim(s.self.ID, opener, &config); {
		case res != nil && !unopened:
			s.opened = true
			for _, write := range s.held {
				write()
			}
		case res != nil && claim != nil:
			if opener != "" && opener != s.self.ID.String() {
				s.w.result["opener left behind"]++
			}
			s.submit(claim, func(res *store.Result) {
				if res == nil {
					again()
				} else {
					propose(successor.Opening(s.self.ID, &res.Txn, s.c.date(s.m)))
				}
			})
		default:
			again()
		}
	})
}

// kill kills the process.
func (s *server) kill() {
	if s.steward != nil {
		s.steward.die()
	}
	s.stop(false)
}

// Apply implements replica.StateMachine, as do the next three.
func (s *server) Apply(e replica.Entry) any {
	res := s.store.Apply(e.Data)
	if res.Err == nil && leases.Concerns(res.Kind) && s.expirer.Applied(s.store, e.Data, e.Term, s.millis()) {
		s.after(0, s.ward)
	}
	s.c.entries++
	s.c.noteLeases(s)
	return res
}

func (s *server) Digest() uint64 { return s.store.Digest() }

func (s *server) Snapshot() func(io.Writer) error { return s.store.Clone().WriteSnapshot }

func (s *server) Restore(r io.Reader) (err error) {
	if s.store, err = store.Restore(r); err == nil {
		s.expirer.Restored(s.store)
		s.after(0, s.ward)
	}
	return err
}
