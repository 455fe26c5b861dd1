package explore

import (
	"slices"

	"veche/raft"
)

// server is one server: its core, its disk, and the history that the promises are checked
// against, which a crash does not erase. A server that is part of a local is never changed;
// inputs are tried on copies.
type server struct {
	slot  uint8
	core  *raft.Core
	clock raft.Time
	wake  raft.Time
	boot  raft.Boot

	settings settings // in a scope with Timing
	owes     debt

	// The disk: what is durable, and the writes that are not confirmed.
	image   raft.Restored
	pending []pendingWrite

	log     *logNode // the log with all writes
	durable *logNode // the durable part of it
	kept    *logNode // the log up to the durable snapshot record
	applied *logNode // what the state machine has applied since it started
	file    *logNode // the newest snapshot file
	base    raft.Base
	fetched *logNode // a file that was fetched, and may become file

	campaign uint64         // its latest campaign in this boot, or 0
	led      uint16         // the terms that it led, by bit
	votes    [termMax]uint8 // by term: the id that it voted for, or 0
	broken   string         // a promise that this server has broken by itself
}

type pendingWrite struct {
	write raft.Write
	log   *logNode // the log after it
	snap  *logNode // the log up to its snapshot record, if it has one
}

// effects are those of a step at one server, besides its new state.
type effects struct {
	sends []post
	told  []raft.Outcome
	hears bool // a vote was refused because a leader was heard
}

func (s *server) clone() *server {
	n := *s
	n.core = s.core.Clone()
	n.pending = slices.Clone(s.pending)
	return &n
}

func (w *world) config(s *server) raft.Config {
	c := raft.Config{Group: 1, Self: raft.NodeID(s.slot) + 1, Boot: s.boot, Incarnation: 1, Initial: w.initial, Seed: uint64(s.boot),
		Draw: func(_, most raft.Duration) raft.Duration { return most }, TrailBytes: 1}
	c.LeaseReads = w.scope.Leases
	if w.scope.Timing {
		s.settings.set(&c)
	}
	if w.scope.OneEntry {
		c.MaxAppendBytes = 1
	}
	return c
}

// start returns a server at its first start.
func (w *world) start(slot uint8) (*server, error) {
	s := &server{slot: slot, clock: 1, boot: 1, image: raft.Restored{Hard: raft.HardState{Standing: raft.Admitted}},
		log: w.root, durable: w.root, kept: w.root, applied: w.root, file: w.root}
	var err error
	s.core, err = raft.New(w.config(s), s.image, s.clock)
	s.wake = s.clock + raft.Time(raft.DefaultElectionMax)
	return s, err
}

// step passes one input to the core and carries out its output.
func (w *world) step(s *server, in raft.Input, fx *effects) {
	w.stepOnly(s, in, fx)
	for range wakesMax {
		if s.wake > s.clock || s.core.Status().Deadline <= s.clock {
			return
		}
		w.stepOnly(s, raft.Input{Kind: raft.InputWake}, fx) // due at once, but not an election timeout
	}
}

func (w *world) stepOnly(s *server, in raft.Input, fx *effects) {
	var out raft.Output
	was, term := s.core.Role(), s.core.Term()
	s.core.Step(s.clock, in, &out)
	s.wake = out.Wake
	w.takeWrite(s, &out)
	w.takeApply(s, &out)
	for k := range out.Send {
		w.takeSend(s, &out.Send[k], fx)
	}
	if out.Fetch != nil {
		fx.sends = append(fx.sends, post{m: raft.Message{Group: 1, Kind: raft.KindSnapshotFetch, From: raft.NodeID(s.slot) + 1, To: out.Fetch.From,
			Fetch: &raft.SnapshotFetch{Index: out.Fetch.Index, Term: out.Fetch.Term}}})
	}
	fx.told = append(fx.told, out.Outcomes...)
	for k := range out.Events {
		e := &out.Events[k]
		refused := e.Kind == raft.EventVoteRefused && in.Kind == raft.InputReceive && in.Message.Term > term || e.Kind == raft.EventPreVoteRefused
		fx.hears = fx.hears || refused && e.Reason == raft.ReasonLeaderAlive
	}
	if s.core.Role() == raft.Leader && was != raft.Leader {
		s.vote(s.core.Term(), raft.NodeID(s.slot)+1)
	}
	if f := s.core.Fault(); f != "" {
		s.breaks("the core halted: " + f)
	}
	for !w.scope.Disk && len(s.pending) > 0 {
		w.persist(s, fx)
	}
	switch {
	case !w.scope.Unloads || in.Kind == raft.InputUnload:
	case out.Load == 0:
		w.stepOnly(s, raft.Input{Kind: raft.InputUnload, Index: s.applied.index}, fx)
	case w.scope.LosesLog && s.base.Index >= s.core.Unloaded():
		w.stepOnly(s, raft.Input{Kind: raft.InputDiscard}, fx)
	case in.Kind == raft.InputLoaded:
		s.breaks("the core does not take the entries on its disk")
	default:
		w.stepOnly(s, raft.Input{Kind: raft.InputLoaded, Entries: s.image.Entries}, fx)
	}
}

func (s *server) breaks(what string) {
	if s.broken == "" {
		s.broken = what
	}
}

// vote records a vote that a candidate may count.
func (s *server) vote(t raft.Term, id raft.NodeID) {
	if t >= termMax {
		s.breaks("the scope's terms do not fit")
		return
	}
	if v := s.votes[t]; v != 0 && v != uint8(id) {
		s.breaks("vote once: a server has voted for two candidates of one term")
	}
	s.votes[t] = uint8(id)
}

func (w *world) takeWrite(s *server, out *raft.Output) {
	if out.Restore != nil {
		s.file, s.base = s.fetched, *out.Restore
		s.log, s.applied = s.file, s.file
	}
	x := &out.Write
	if x.Seq == 0 {
		return
	}
	if len(x.Entries) > 0 {
		n := s.log.upTo(x.Entries[0].Index - 1)
		if n == nil {
			s.breaks("a write leaves a gap in the log")
			return
		}
		for k := range x.Entries {
			n = w.child(n, &x.Entries[k])
			if n.broken != "" {
				s.breaks(n.broken)
			}
		}
		s.log = n
	}
	p := pendingWrite{write: *x, log: s.log}
	if x.Snapshot != nil {
		p.snap = s.file.upTo(x.Snapshot.Index)
		if p.snap == nil {
			s.breaks("a snapshot is recorded that has no file")
			return
		}
	}
	s.pending = append(s.pending, p)
}

func (w *world) takeApply(s *server, out *raft.Output) {
	for k := range out.Apply {
		if e := &out.Apply[k]; e.Index != s.applied.index+1 {
			s.breaks("entries are applied out of order")
		} else {
			s.applied = w.child(s.applied, e)
		}
	}
}

func (w *world) takeSend(s *server, m *raft.Message, fx *effects) {
	if w.scope.Timing {
		s.checkPromise(m)
	}
	switch m.Kind {
	case raft.KindVoteReply:
		if m.VoteReply.Granted && !m.VoteReply.Pre {
			s.vote(m.Term, m.To)
		}
	case raft.KindRequestVote:
		s.campaign = m.RequestVote.Campaign
	case raft.KindHeartbeat, raft.KindHeartbeatReply:
		if !w.scope.Heartbeats {
			return
		}
	case raft.KindGreet, raft.KindGreetReply:
		return // all disks are known
	}
	n := *m
	if !w.scope.Leases && w.scope.Budget.Reads == 0 {
		n.Boot = 0 // it matters only for greetings, and for disks that forget
	}
	// The moment of sending is told anew at delivery: states that differ in time
	// alone are one.
	n.Append.Sent, n.AppendReply.Sent, n.Heartbeat.Sent, n.HeartbeatReply.Sent, n.Install.Sent = 0, 0, 0, 0, 0
	fx.sends = append(fx.sends, post{m: n})
}

// persist makes the oldest pending write durable and tells the core.
func (w *world) persist(s *server, fx *effects) {
	seq := s.sync()
	w.step(s, raft.Input{Kind: raft.InputPersisted, Seq: seq}, fx)
}

func (s *server) sync() raft.Seq {
	p := s.pending[0]
	s.pending = slices.Clone(s.pending[1:])
	applyWrite(&s.image, &p.write)
	s.durable = p.log
	if p.snap != nil {
		s.kept = p.snap
	}
	return p.write.Seq
}

// applyWrite does to a disk what package wal does.
func applyWrite(r *raft.Restored, x *raft.Write) {
	r.Commit = max(r.Commit, x.Commit)
	if x.HardChanged {
		r.Hard = x.Hard
	}
	if x.PromiseChanged {
		r.Promise = x.Promise
	}
	last := r.Cut.Index + raft.Index(len(r.Entries))
	if len(x.Entries) > 0 {
		var keep []raft.Entry
		if first := x.Entries[0].Index; first <= last+1 {
			for _, e := range r.Entries {
				if e.Index < first {
					keep = append(keep, e)
				}
			}
		}
		r.Entries = append(keep, x.Entries...)
	}
	if x.Snapshot != nil && x.Snapshot.Index > r.Snapshot.Index {
		r.Snapshot = *x.Snapshot
	}
	if x.Cut == nil || x.Cut.Index <= r.Cut.Index {
		return
	}
	same := len(r.Entries) > 0 && r.Entries[0].Index > x.Cut.Index
	var keep []raft.Entry
	for _, e := range r.Entries {
		if e.Index == x.Cut.Index && e.Term == x.Cut.Term {
			same = true
		}
		if e.Index > x.Cut.Index && same {
			keep = append(keep, e)
		}
	}
	r.Cut, r.Entries = *x.Cut, keep
}

// crash ends the server after keep of its pending writes, and restarts it.
func (w *world) crash(s *server, keep int) {
	for range keep {
		s.sync()
	}
	s.pending = nil
	if w.scope.forgetsVotes {
		s.image.Hard.Vote = 0
	}
	s.boot++
	s.log, s.applied, s.file, s.campaign, s.fetched = s.durable, s.kept, s.kept, 0, nil
	s.base = s.image.Snapshot
	core, err := raft.New(w.config(s), s.image, s.clock)
	if err != nil {
		s.breaks("a server does not start again: " + err.Error())
		return
	}
	s.core = core
	s.wake = core.Status().Deadline
}

// hash returns a hash that differs for servers that may behave differently, or of which
// only one has broken a promise.
func (s *server) hash() uint64 {
	d := digest(0)
	d.word(uint64(s.slot))
	d.word(s.core.Hash())
	d.word(uint64(s.boot))
	h := &s.image
	d.word(uint64(h.Hard.Term)<<16 | uint64(h.Hard.Vote)<<8 | uint64(h.Hard.Standing))
	d.word(uint64(h.Snapshot.Index)<<32 | uint64(h.Cut.Index)<<8)
	d.word(uint64(h.Commit))
	d.word(uint64(h.Promise)<<8 | uint64(s.settings))
	if s.owes.until > s.clock {
		d.word(uint64(s.owes.until-s.clock)<<8 | uint64(s.owes.term))
	}
	for k := range s.pending {
		p := &s.pending[k]
		x := &p.write
		d.word(uint64(x.Seq))
		d.word(uint64(len(x.Entries))<<32 | uint64(x.Commit))
		d.word(p.log.sums[0])
		if x.HardChanged {
			d.word(uint64(x.Hard.Term)<<16 | uint64(x.Hard.Vote)<<8 | uint64(x.Hard.Standing))
		}
		if x.PromiseChanged {
			d.word(uint64(x.Promise))
		}
		if x.Snapshot != nil {
			d.word(uint64(x.Snapshot.Index))
		}
		if x.Cut != nil {
			d.word(uint64(x.Cut.Index))
		}
	}
	for _, n := range []*logNode{s.log, s.durable, s.kept, s.applied, s.file} {
		d.word(n.sums[0])
	}
	if s.fetched != nil {
		d.word(s.fetched.sums[0])
	}
	d.word(s.campaign)
	d.word(uint64(s.led))
	for t := range s.votes {
		if s.votes[t] != 0 {
			d.word(uint64(t)<<8 | uint64(s.votes[t]))
		}
	}
	d.bytes([]byte(s.broken))
	return uint64(d)
}
