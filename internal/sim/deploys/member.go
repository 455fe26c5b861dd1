package deploys

import (
	"errors"
	"io"

	"veche/internal/consensus/replica"
	"veche/internal/rules/founding/diskless"
	"veche/internal/rules/founding/successor"
	"veche/internal/rules/leases"
	"veche/internal/state/store"
	"veche/raft"
)

const group = 1

var errStopped = errors.New("the member has stopped")

// disk is the data of a Seat. It is never read after a crash, so all that was written is there.
type disk struct {
	raft.Restored
	seat        *diskless.Seat
	incarnation raft.Incarnation
	boot        raft.Boot
}

func newDisk(w *world, seat *diskless.Seat) *disk {
	return &disk{seat: seat, incarnation: raft.Incarnation(w.rand.Uint64() | 1)}
}

func (d *disk) write(x *raft.Write) {
	if x.HardChanged {
		d.Hard = x.Hard
	}
	if x.PromiseChanged {
		d.Promise = x.Promise
	}
	if x.Cut != nil {
		d.Cut = *x.Cut
	}
	if len(x.Entries) > 0 {
		d.Entries = append(d.Entries[:x.Entries[0].Index-1], x.Entries...)
	}
	d.Commit = x.Commit
}

// member is the server of a Seat, as package voter assembles it.
type member struct {
	c               *candidate
	seat            *diskless.Seat
	boot            raft.Boot
	stopped, failed bool

	loop    *replica.Loop
	group   *replica.Group
	effects replica.Effects
	status  raft.Status // as of the latest call of state
	alarm   Time
	changed func(error) // waits for a change of members; may be nil

	store    *store.Store
	opened   bool
	shown    store.Revision
	watchers []*steward

	expirer   leases.Expirer
	warding   bool // its command is under way
	wardAlarm Time

	// The rest is for a witness.
	cover         diskless.Time
	fenced, alone bool       // see witness.Node.Fence
	secession     *secession // that was sent, until the member goes on alone; may be nil
}

// A secession is a write of some epoch in the place of a version.
type secession struct {
	replaces string
	epoch    raft.NodeID
}

// covered reports whether the member may serve.
func (m *member) covered() bool { return m.c.millis() < m.cover }

// hears reports whether the member takes a message.
func (m *member) hears(kind raft.MessageKind) bool {
	forwarded := kind == raft.KindPropose || kind == raft.KindReadIndex
	return !m.fenced && (!forwarded || m.covered())
}

func startMember(c *candidate) *member {
	d := c.disk
	d.boot++
	m := &member{c: c, seat: d.seat, boot: d.boot, loop: replica.NewLoop(), store: store.New()}
	cfg := raft.Config{
		Group: group, Self: d.seat.ID, Boot: d.boot, LastBoot: d.boot - 1, Incarnation: d.incarnation, PeerAddr: c.addr, ClientAddr: c.addr,
		Initial: d.seat.Config.Clone(), Cluster: d.seat.Cluster, Found: d.seat.Cluster == raft.ClusterID{} && len(d.seat.Config.Voters) == 1,
		Heartbeat: c.w.heartbeat, ElectionMin: 3 * c.w.heartbeat, ElectionMax: 6 * c.w.heartbeat, TimeoutLimit: raft.Duration(c.w.ttl / 4),
		QuickStart: true, Seed: c.w.rand.Uint64(),
		Hear: func(note string) string { return m.expirer.Hear(note, store.Time(c.millis())) },
	}
	cfg.PairPatience = raft.Duration(c.w.ttl)
	restored := d.Restored
	restored.Entries = append([]raft.Entry(nil), d.Entries...)
	var err error
	if m.group, err = m.loop.Add(replica.GroupConfig{Raft: cfg, NoDigests: true}, restored, nil, m, raft.Time(c.now())); c.w.failed(err) {
		return nil
	}
	if c.w.slowStart == 0 {
		c.w.members[d.seat.ID] = m
	} else {
		m.after(c.w.slowStart, func() { c.w.members[d.seat.ID] = m })
	}
	m.soon()
	m.after(fromMillis(d.seat.Wait), m.open)
	return m
}

// state returns what voter.Seated.State does. Its memory is used again.
func (m *member) state() diskless.Local {
	core, now := m.group.Core(), raft.Time(m.c.now())
	core.FillStatus(&m.status)
	m.status.Confirmed = core.ConfirmedAt(now)
	return diskless.Local{
		Status: m.status, At: now, Opened: m.opened, Revision: int64(m.store.Revision()), Applied: m.group.Applier().Index(),
	}
}

// stop ends the member. Its connections are closed, unless its machine is lost.
func (m *member) stop(lost bool) {
	if m.stopped {
		return
	}
	w := m.c.w
	m.stopped = true
	delete(w.members, m.seat.ID)
	if m.endChange(errStopped); lost {
		return
	}
	for _, c := range w.running {
		if peer := c.member; peer != nil && peer != m {
			w.carry(m.c, c, func() { peer.loop.PeerDown(m.seat.ID, m.boot, false); peer.turn() })
		}
	}
	for _, s := range m.watchers {
		w.carry(m.c, s.c, func() { s.unwatched(m) })
	}
}

// quit stops the member by itself.
func (m *member) quit(failed bool) {
	m.stop(false)
	m.failed = failed
	m.c.wakeUp()
}

// after calls do after a time, unless the member has stopped.
func (m *member) after(d Time, do func()) {
	m.c.after(d, func() {
		if !m.stopped {
			do()
		}
	})
}

// soon plans a turn, since the caller may be in the middle of one.
func (m *member) soon() { m.c.after(0, m.turn) }

func (m *member) turn() {
	if m.stopped {
		return
	}
	c, e := m.c, &m.effects
	m.loop.Turn(raft.Time(c.now()), 0, e)
	for k := range e.Records {
		c.disk.write(&e.Records[k].Write)
	}
	if n := len(e.Records); n > 0 {
		seq := e.Records[n-1].Write.Seq
		m.after(millisecond, func() { m.loop.Persisted(group, seq); m.turn() })
	}
	for k := range e.Send {
		if peer := c.w.members[e.Send[k].To]; peer != nil {
			m.send(peer, &e.Send[k])
		}
	}
	for _, b := range e.Apply {
		m.apply(b)
	}
	for _, d := range e.Done {
		d.Request.Waiter.Done(d.Result)
	}
	for _, event := range e.Events {
		m.note(event)
	}
	if e.Changed {
		m.after(0, m.ward)
	}
	c.wakeAt(&m.alarm, Time(e.Wake), m.turn)
}

// send sends a message. Its memory is used again, since heartbeats take most of a run's time.
func (m *member) send(to *member, message *raft.Message) {
	w := m.c.w
	var in []raft.Message
	if n := len(w.envelopes); n > 0 {
		in, w.envelopes = w.envelopes[n-1], w.envelopes[:n-1]
	}
	in = append(in, *message)
	w.carry(m.c, to.c, func() {
		if to.hears(in[0].Kind) {
			to.loop.Receive(in)
			to.turn()
		}
		w.envelopes = append(w.envelopes, in[:0])
	})
}

func (m *member) note(e raft.Event) {
	switch {
	case e.Kind == raft.EventCommitted:
	case e.Kind == raft.EventFault:
		m.c.w.failf("the member of %s halts: %s", m.c, m.group.Core().Fault())
	case e.Kind == raft.EventRefusedDisk && e.Reason != raft.ReasonNotMember:
		m.c.w.failf("the cluster knows the member of %s with another disk", m.c)
	case e.Kind == raft.EventRefusedDisk || e.Kind == raft.EventRemoved:
		m.quit(false)
	default:
		m.c.wakeUp()
	}
}

func (m *member) apply(b *replica.ApplyBatch) {
	var applied replica.Applied
	m.c.w.failed(m.group.Applier().Apply(b, &applied))
	if m.loop.Applied(b); b.Urgent() || m.loop.Blocked() {
		m.soon()
	}
	if m.store.Revision() != m.shown {
		m.shown = m.store.Revision()
		for _, s := range m.watchers {
			m.show(s)
		}
	}
	for _, d := range applied.Done {
		d.Request.Waiter.Done(d.Result)
	}
}

// waiter is a function that receives the result of a request.
type waiter func(replica.Result)

func (f waiter) Done(r replica.Result) { f(r) }

// propose calls done with the result of a command and its Raft term, or with nil.
func (m *member) propose(command []byte, done func(*store.Result, raft.Term)) {
	m.loop.Propose(group, &replica.Request{Command: command, Waiter: waiter(func(r replica.Result) {
		if res, ok := r.Value.(store.Result); ok && r.Err == nil {
			done(&res, r.Term)
		} else {
			done(nil, 0)
		}
	})})
	m.soon()
}

// read calls done when the store is current, or that has failed.
func (m *member) read(note string, done func(ok bool)) {
	m.loop.Read(group, &replica.Request{Note: note, Waiter: waiter(func(r replica.Result) { done(r.Err == nil) })})
	m.soon()
}

func (m *member) change(term raft.Term, changes []raft.Change, done func(error)) {
	m.changed = done
	ended := waiter(func(r replica.Result) { m.endChange(r.Err) })
	m.loop.Change(group, &replica.Request{Term: term, Waiter: ended}, changes)
	m.soon()
}

func (m *member) endChange(err error) {
	if done := m.changed; done != nil {
		m.changed = nil
		done(err)
	}
}

// open raises the revision of a new cluster to the date and the Seat's floor, or waits for the voter that does.
func (m *member) open() {
	self, again := m.seat.ID, func() { m.after(50*millisecond, m.open) }
	var raise func(commands [][]byte)
	raise = func(commands [][]byte) {
		switch {
		case len(commands) == 0:
			again()
		case m.c.w.strikes(15): // the window is too short for other faults to hit it
			m.c.w.count("opener failed")
			m.after(0, func() { m.quit(true) })
		default:
			m.propose(commands[0], func(res *store.Result, _ raft.Term) {
				if res == nil {
					commands = commands[:1]
				}
				raise(commands[1:])
			})
		}
	}
	m.read("", func(ok bool) {
		unopened, opener := successor.Unopened(m.store)
		config := m.group.Core().Status().Config
		switch claim := successor.Claim(self, opener, &config); {
		case ok && !unopened:
			m.opened = true
			m.c.wakeUp()
			m.after(0, m.ward)
		case ok && claim != nil && opener != "" && opener != self.String():
			m.c.w.failf("%s takes over from the opener %s of its own cluster", m.c, opener)
		case ok && claim != nil:
			m.propose(claim, func(res *store.Result, _ raft.Term) {
				if res == nil {
					again()
				} else {
					raise(successor.Opening(self, &res.Txn, successor.Date(m.seat.Floor)))
				}
			})
		default:
			again()
		}
	})
}

// ward proposes the commands that end leases, one at a time.
func (m *member) ward() {
	if m.warding || !m.opened || m.stopped {
		return
	}
	var leads raft.Term
	if core := m.group.Core(); core.Role() == raft.Leader {
		leads = core.Term()
	}
	command, wait := m.expirer.Next(m.store, leads, store.Time(m.c.millis()))
	if command == nil {
		if wait != leases.Forever {
			m.c.wakeAt(&m.wardAlarm, m.c.now()+Time(max(wait, 1))*millisecond, m.ward)
		}
		return
	}
	m.warding = true
	m.propose(command, func(res *store.Result, term raft.Term) {
		if res != nil && res.Err != nil {
			res = nil
		}
		m.expirer.Done(res, term)
		m.after(millisecond, func() { m.warding = false; m.ward() })
	})
}

// Apply implements replica.StateMachine, as do the next three.
func (m *member) Apply(e replica.Entry) any {
	res := m.store.Apply(e.Data)
	if res.Err == nil && leases.Concerns(res.Kind) &&
		m.expirer.Applied(m.store, e.Data, e.Term, store.Time(m.c.millis())) && m.opened {
		m.after(0, m.ward)
	}
	return res
}

func (m *member) Digest() uint64 { return m.store.Digest() }

func (m *member) Snapshot() func(io.Writer) error { return m.store.Clone().WriteSnapshot }

func (m *member) Restore(io.Reader) error { return errors.New("a run is too short for a snapshot") }
