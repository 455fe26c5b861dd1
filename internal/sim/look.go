package sim

import (
	"veche/internal/consensus/replica"
	"veche/internal/state/store"
	"veche/raft"
	"veche/wal"
)

// What the interactive model shows of a world. Reading it changes nothing.

// Part is what the operator intends a server to do.
type Part uint8

const (
	PartIn     Part = Part(partIn)     // it should run
	PartUnused Part = Part(partUnused) // it never existed
	PartLost   Part = Part(partLost)   // it was refused because of its disk
	PartGone   Part = Part(partGone)   // it was removed
)

// ServerLook is the current state of a server. Status is that of its core; for a server
// that is down it holds what the disk has: Term, Vote, Standing, LastIndex, Cut, Snapshot
// and Config. Durations count from now; -1 means never.
type ServerLook struct {
	Up, Paused bool
	Part       Part
	Status     raft.Status
	Persisted  raft.Index
	Applied    raft.Index
	Left       raft.Duration   // until the election timeout; -1 for a leader
	Drawn      raft.Duration   // the length of that timeout
	Beat       raft.Duration   // until the next heartbeats; only for a leader
	Lease      raft.Duration   // 0 if there is none
	Heard      raft.Duration   // since the last message of a leader
	Contact    []raft.Duration // since the last reply of each of Status.Peers
	Fetched    float64         // how much of a snapshot has arrived, 0 to 1, or -1
}

// Servers returns the number of servers, including those that may join.
func (w *World) Servers() int { return len(w.nodes) }

// Look fills in the state of a server. It reuses the memory of l.
func (w *World) Look(i int, l *ServerLook) {
	n := &w.nodes[i]
	was := l.Status
	*l = ServerLook{Up: n.up && n.group != nil, Paused: n.paused, Part: Part(n.part), Left: -1, Beat: -1, Heard: -1, Contact: l.Contact[:0], Fetched: -1}
	l.Persisted, l.Applied = w.witness.disk[i].last(), w.witness.applied[i]
	if !l.Up {
		m := w.remains(i)
		l.Persisted, l.Applied = m.last(), 0
		was.Config.Become(m.config().config)
		l.Status = raft.Status{Self: raft.NodeID(i + 1), Term: m.hard.Term, Vote: m.hard.Vote, Standing: m.hard.Standing,
			LastIndex: m.last(), Cut: n.cut, Snapshot: n.saved, Config: was.Config, Peers: was.Peers[:0], Ballots: was.Ballots[:0]}
		return
	}
	l.Status = was
	n.group.Core().FillStatus(&l.Status)
	s, now := &l.Status, n.clock(w.now)
	if s.Role == raft.Leader {
		l.Beat = raft.Duration(max(s.Deadline-now, 0))
		l.Lease = raft.Duration(max(s.Lease-now, 0))
	} else {
		l.Left, l.Drawn = raft.Duration(max(s.Deadline-now, 0)), s.TimeoutDrawn
		if n.draws.armed {
			l.Left, l.Drawn = raft.Duration(max(n.draws.target-w.now, 0)), n.draws.want
		}
	}
	if s.LeaderHeard != 0 {
		l.Heard = raft.Duration(max(now-s.LeaderHeard, 0))
	}
	for k := range s.Peers {
		since := raft.Duration(-1)
		if at := s.Peers[k].LastContact; at != 0 {
			since = raft.Duration(max(now-at, 0))
		}
		l.Contact = append(l.Contact, since)
	}
	if f := n.group.Receiving(now); f != nil {
		if l.Fetched = 0; f.Total > 0 {
			l.Fetched = float64(f.Bytes) / float64(f.Total)
		}
	}
}

// remains is what a server that is down will find on its disk.
type remains struct {
	disk *wal.MemFS // with run, what it was read from
	run  uint32
	log  image
}

// remains returns the log with which a server that is down will start. That may be more than it
// has synced: what a killed process has written stays, and a power cut may spare some of it.
func (w *World) remains(i int) *image {
	n, synced := &w.nodes[i], &w.witness.disk[i]
	if len(w.witness.pending[i]) == 0 {
		return synced
	}
	if n.remains == nil || n.remains.disk != n.disk || n.remains.run != n.run {
		n.remains = &remains{n.disk, n.run, synced.clone()}
		if log, err := wal.Read(n.disk.Clone(), n.dir); err == nil { // else it will not start either
			got := log.Restored(group)
			if m, found := w.witness.imageOf(i, &got, false); found {
				n.remains.log = m
			}
		}
	}
	return &n.remains.log
}

// StoreMark returns values that change whenever the contents of a server's own store may
// have changed.
func (w *World) StoreMark(i int) (run uint32, revision int64) {
	n := &w.nodes[i]
	if !n.up || n.machine == nil {
		return n.run, -1
	}
	return n.run, int64(n.machine.store.Revision())
}

// Values calls each with the first keys of a server's own store, in order.
func (w *World) Values(i, most int, each func(key, value []byte)) {
	n := &w.nodes[i]
	if !n.up || n.machine == nil {
		return
	}
	res, err := n.machine.store.Range(&store.Range{Key: []byte{0}, End: []byte{0}, Limit: int64(most)})
	if err != nil {
		return
	}
	for k := range res.KVs {
		each(res.KVs[k].Key, res.KVs[k].Bytes())
	}
}

// Flight is a message on its way, or held back.
type Flight struct {
	ID       uint64 // for drop-message and the like
	From, To int
	Sent     raft.Time
	Arrives  raft.Time // raft.Never if it is held back
	Message  *raft.Message
}

// Flights calls each with every message on its way or held back, in no particular order.
// The Flight is valid only during the call.
func (w *World) Flights(each func(*Flight)) {
	if w.shown == nil {
		w.shown = new(raft.Message)
	}
	show := func(e *event, arrives raft.Time) {
		if e.kind == evDeliver && raft.DecodeMessage(e.data, w.shown) == nil {
			w.flight = Flight{e.seq, e.peer, e.node, e.sent, arrives, w.shown}
			each(&w.flight)
		}
	}
	for k := range w.queue.events {
		show(&w.queue.events[k], w.queue.events[k].at)
	}
	for k := range w.script.held {
		show(&w.script.held[k], raft.Never)
	}
}

// Link reports whether the link from one server to another is cut, and how much its latency
// is increased.
func (w *World) Link(from, to int) (cut bool, slow raft.Duration) {
	return w.net.cut[from].has(to), w.net.slow[from][to]
}

// Committed returns the highest index that is known to be committed.
func (w *World) Committed() raft.Index { return w.witness.commit() }

// NextAt returns the time of the next event, or raft.Never.
func (w *World) NextAt() raft.Time { return w.queue.next() }

// opOf returns the operation that created an entry, or 0.
func opOf(e *raft.Entry) uint64 {
	if e.Kind != raft.EntryCommand {
		return 0
	}
	command, err := replica.Command(e.Data)
	if err != nil || len(command) < 8 {
		return 0
	}
	return getUint64(command)
}

// StandsStill reports whether the world has stopped on a broken promise, after which
// nothing happens any more.
func (w *World) StandsStill() bool { return w.witness.broken != nil }

// Picture returns the state of all servers in a line.
func (w *World) Picture() string { return w.picture() }
