package replica

import (
	"cmp"
	"errors"
	"maps"
	"slices"

	"veche/internal/consensus/capacity"
	"veche/raft"
)

// A Footprint is the memory and the disk of a state machine whose size package capacity limits. The methods
// must be quick. Takes is called by the Applier, and the others by the Loop or the Applier.
type Footprint interface {
	// Room returns the member's report.
	Room() raft.Room
	// Takes is capacity.Member.Takes.
	Takes(l *capacity.Limits, command []byte) bool
	// Disk returns the LogLimit, SpareToFetch and Tidies of a capacity.Member.
	Disk(needed bool) (logLimit, spare int64, tidies bool)
}

var errUnfitting = errors.New("the snapshot does not fit on the disk")

// room is what a group knows about the room of all members. Each member sends its report to all others, so
// a new leader knows the limits at once. The maps are replaced, but never changed in place.
type room struct {
	rooms   map[raft.NodeID]raft.Room // with this member's
	lacking map[raft.NodeID]bool      // the members that lack room for the leader's state
	heard   map[raft.NodeID]reporter
	limits  *capacity.Limits
	status  raft.Status // at the latest look; reused
	began   raft.Time
	lookAt  raft.Time
	written int // bytes of entries since noteWritten last asked for a look

	// The reports of this member: now, at its latest capture, and at its newest snapshot.
	present, captured, saved raft.Room

	damaged bool       // the member has paused for a damaged value; see mend_leap.go
	leap    raft.Fetch // the latest snapshot that it has asked for because of that

	paused   raft.Index // the entry before which the Applier waits, or 0
	retry    bool       // it is to try that entry again
	unfitAt  raft.Time  // when a snapshot last did not fit, or 0
	overflow overflow   // of the latest snapshot that had one
	lacks    bool       // this member is in lacking
	out      bool       // it lacks room, or is paused
	told     raft.Index // paused, as the core knows it
	logBytes int        // the limit of the log for a small disk, or 0
	spare    int64      // what may be written to the disk
}

// An overflow is the room that a snapshot needs beside its file. It is known only once that has been fetched.
type overflow struct {
	index raft.Index
	bytes Overflow
}

// A reporter is what is known about the exchange of reports with another member.
type reporter struct {
	boot                      raft.Boot
	heardAt, pausedAt, sentAt raft.Time // sentAt is 0 if it needs a report at once
	sent                      raft.Room
	oversized                 raft.Index // a snapshot that it was offered, and that is too large for it
}

// Rooms returns the latest reports by member. The map must not be changed.
func (g *Group) Rooms() map[raft.NodeID]raft.Room { return g.room.rooms }

// NoRoom reports whether this member lacks room, so that its requests end with ErrNoRoom.
func (g *Group) NoRoom() bool { return g.room.out }

func (r *room) isOut(id raft.NodeID) bool { return r.lacking[id] || r.rooms[id].Paused != 0 }

func (r *room) set(id raft.NodeID, report raft.Room) {
	if old, known := r.rooms[id]; !known || old != report {
		r.rooms = maps.Clone(r.rooms)
		r.rooms[id] = report
	}
}

func (g *Group) beginRoom(now raft.Time) {
	if q := g.cfg.Footprint; q != nil {
		g.room = room{rooms: map[raft.NodeID]raft.Room{}, heard: map[raft.NodeID]reporter{}, began: now, saved: q.Room()}
	}
}

// roomWake returns when lookAtRoom needs a turn. Otherwise the turns of heartbeats are enough.
func (g *Group) roomWake() raft.Time {
	if g.room.paused != 0 {
		return g.room.lookAt
	}
	return raft.Never
}

// noteWritten brings the next look forward if the log grows fast, since it could fill a disk before that look.
func (r *room) noteWritten(entries []raft.Entry, now raft.Time) {
	for i := range entries {
		r.written += len(entries[i].Data)
	}
	if r.written >= roomLookBytes {
		r.written, r.lookAt = 0, min(r.lookAt, now)
	}
}

func (g *Group) receiveRoom(m *raft.Message, now raft.Time) {
	r := &g.room
	if g.cfg.Footprint == nil || m.From != g.leader && !g.member(m.From) {
		return
	}
	h, old := r.heard[m.From], r.rooms[m.From]
	if h.boot != m.Boot {
		h.boot, h.sentAt, r.lookAt = m.Boot, 0, now
	}
	if h.heardAt = now; old.Paused != m.Room.Paused {
		h.pausedAt = now
	}
	r.heard[m.From] = h
	r.set(m.From, *m.Room)
}

// lookAtRoom updates the limits, sends this member's report, and acts on both.
func (l *Loop) lookAtRoom(g *Group, now raft.Time, out *Effects) {
	r, q := &g.room, g.cfg.Footprint
	if q == nil || now < r.lookAt && r.limits != nil && r.limits.Leader == g.leader {
		return
	}
	r.lookAt, r.retry = now+raft.Time(roomLookEvery), r.paused != 0
	r.present = q.Room()
	own := r.present
	if own.Paused = cmp.Or(r.paused, g.unfitting(now)); g.role == raft.Leader { // a member that catches up needs room for the snapshot too
		own.Size, own.Resident = max(own.Size, r.saved.Size), max(own.Resident, r.saved.Resident)
	}
	config := g.roomConfig()
	g.noteSilence(config, now)
	own.Damaged, own.Snapshot = r.damaged, r.status.Snapshot

	c := capacity.Cluster{Config: config, Self: g.self, Leader: g.leader, Own: own, Rooms: r.rooms}
	if limits := c.Limits(0); r.limits == nil || limits != *r.limits {
		r.limits = new(limits)
	}
	own.MajorityDisk = r.limits.Disk.Bytes
	r.set(g.self, own)
	was, wasOut := r.lacking, r.out
	r.lacking = nil
	for _, m := range config.Members {
		if c.Lacks(r.limits, m.ID) {
			r.lacking = with(r.lacking, m.ID)
		}
	}
	r.lacks = c.Lacks(r.limits, g.self)
	if r.out = r.lacks || own.Paused != 0; r.out && !wasOut {
		g.refuseRequests(out)
	}
	out.Changed = out.Changed || r.out != wasOut

	logLimit, spare, tidies := q.Disk(r.limits.Needs(own.Disk))
	refuses := r.paused
	if r.damaged {
		refuses = 0
	}
	if r.spare = spare; int(logLimit) != r.logBytes || r.told != refuses {
		r.logBytes, r.told = int(logLimit), refuses
		l.step(g, now, raft.Input{Kind: raft.InputRoom, Index: refuses, LogBytes: r.logBytes}, out)
	}
	g.lookForLeap(config, now, out)
	if tidies && g.handed > r.status.Snapshot {
		g.trigger.want()
	}
	if r.logBytes != 0 && g.trigger.bytes >= g.SnapshotEvery() { // the limit has fallen, and a full log takes no entry
		g.snapshotIfNew()
	}
	if g.role == raft.Leader && len(config.Members) > 1 {
		l.refeed(g, was, now, out) // first, so that a member gets the new offer before it learns that the state fits
	}
	g.sendRoom(config, own, now, out)
}

// roomConfig returns the configuration in force. It adds a leader that has joined since this member has paused.
func (g *Group) roomConfig() *raft.Configuration {
	g.core.FillStatus(&g.room.status)
	c := &g.room.status.Config
	if at, listed := slices.BinarySearchFunc(c.Members, g.leader, func(m raft.Member, id raft.NodeID) int { return cmp.Compare(m.ID, id) }); !listed && g.leader != 0 {
		c.Members = slices.Insert(c.Members, at, raft.Member{ID: g.leader})
	}
	return c
}

func with(set map[raft.NodeID]bool, id raft.NodeID) map[raft.NodeID]bool {
	if set == nil {
		set = map[raft.NodeID]bool{}
	}
	set[id] = true
	return set
}

// noteSilence marks the members whose reports have stopped or never came. It forgets those that have
// left, or have gone back to a program that sends none.
func (g *Group) noteSilence(config *raft.Configuration, now raft.Time) {
	r := &g.room
	reports := func(id raft.NodeID) bool {
		m, member := config.Member(id)
		return id == g.self || member && (m.Level == 0 || g.readsRoom(m, now))
	}
	for id := range r.rooms {
		if !reports(id) {
			r.rooms = maps.Clone(r.rooms)
			delete(r.rooms, id)
			delete(r.heard, id)
		}
	}
	for _, m := range config.Members {
		if m.ID != g.self && reports(m.ID) && now-max(r.heard[m.ID].heardAt, r.began) > raft.Time(roomSilentAfter) {
			report := r.rooms[m.ID]
			report.Silent, report.Refused = true, 0
			r.set(m.ID, report)
		}
	}
}

// readsRoom reports whether a member's program knows reports. The configuration of a paused member may be too
// old to tell.
func (g *Group) readsRoom(m raft.Member, now raft.Time) bool {
	h := g.room.heard[m.ID]
	return m.Level >= raft.LevelRoom || g.room.out && h.boot != 0 && now-h.heardAt <= raft.Time(roomSilentAfter)
}

// due reports whether a member is to get a report: soon if it has changed, and else now and then.
// A silent member may have gone back to a release that closes a connection at each report, and drops
// the heartbeats beside it. It needs a connection without one, to tell the leader its level.
func (h *reporter) due(own raft.Room, now raft.Time) bool {
	every := roomRepeatEvery
	switch {
	case now-h.heardAt > raft.Time(roomSilentAfter):
		every = roomProbeEvery
	case own.DiskNow < h.sent.DiskNow/2:
		every = 0
	case h.sent != own:
		every = roomChangeEvery
	}
	return h.sentAt == 0 || now-h.sentAt >= raft.Time(every)
}

// sendRoom sends a report to the members that can read it.
func (g *Group) sendRoom(config *raft.Configuration, own raft.Room, now raft.Time, out *Effects) {
	for _, m := range config.Members {
		if h := g.room.heard[m.ID]; m.ID != g.self && g.cfg.Raft.Level >= raft.LevelRoom && g.readsRoom(m, now) && h.due(own, now) {
			h.sent, h.sentAt = own, now
			g.room.heard[m.ID] = h
			g.send(m.ID, raft.Message{Kind: raft.KindRoom, Room: new(own)}, out)
		}
	}
}
