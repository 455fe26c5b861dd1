package replica

import (
	"veche/internal/consensus/capacity"
	"veche/raft"
)

// The Applier asks the Footprint before each command. If there is no room, it keeps that entry and all that
// it was handed after it. The group then hands over no more, the core takes no entries, and requests fail.
// The pause ends when the entry fits after all, or when a snapshot replaces the state.

// takes reports whether there is room to apply an entry.
func (a *Applier) takes(b *ApplyBatch, e *raft.Entry) bool {
	if a.footprint == nil || e.Kind != raft.EntryCommand {
		return true
	}
	_, command, err := splitStamp(e.Data)
	return err != nil || a.footprint.Takes(b.limits, command)
}

// Paused returns the entry that waits for room, or 0.
func (a *Applier) Paused() raft.Index {
	if len(a.deferred) == 0 {
		return 0
	}
	return a.index + 1
}

// reportPause leaves in a batch what notePause needs.
func (a *Applier) reportPause(b *ApplyBatch) {
	if len(a.deferred) == 0 {
		a.deferred = nil
	}
	b.toggled, b.paused, b.damaged = b.paused != a.Paused(), a.Paused(), a.damaged && a.deferred != nil
	if a.footprint != nil && (b.capture != nil || b.Restore != nil) {
		b.state = a.footprint.Room()
	}
}

// notePause handles the outcome of a batch.
func (g *Group) notePause(b *ApplyBatch, now raft.Time) {
	r := &g.room
	switch {
	case b.missed:
		g.trigger.running, g.trigger.due = false, true
	case b.Restore != nil:
		r.saved, r.unfitAt, g.trigger.owed = b.state, 0, false
	case b.capture != nil:
		r.captured = b.state
	}
	if r.paused != b.paused || r.damaged != b.damaged {
		r.paused, r.damaged, r.lookAt = b.paused, b.damaged, now
	}
	if t := &g.trigger; t.owed && b.paused == 0 { // those entries may fill the log, which then takes no others
		t.owed = false
		t.want()
	}
	if r.logBytes != 0 && len(b.Entries) > 0 { // writes fill a small disk between two ordinary looks
		r.lookAt = min(r.lookAt, now+raft.Time(raft.Millisecond))
	}
}

// refuseRequests ends the pending requests of a member that has run out of room.
func (g *Group) refuseRequests(out *Effects) {
	for r := range g.window.all {
		g.fail(r, ErrNoRoom, out)
	}
	q := &g.reads
	q.all(func(r *Request) { end(r, ErrNoRoom, out) })
	q.next, q.rounds, q.ready, q.count, q.ended = nil, nil, nil, 0, 0 // the host uses an ended request again
}

// refuseUnfitting gives up a snapshot whose rest does not fit on the disk. The leader then offers its newest one.
func (l *Loop) refuseUnfitting(g *Group, now raft.Time, out *Effects) {
	f, spare := &g.fetch, g.room.spare
	bytes, overflows := f.err.(Overflow)
	if overflows {
		g.room.overflow = overflow{f.want.Index, bytes}
	}
	if g.room.overflow.index == f.want.Index { // it is not fetched again in vain
		spare -= int64(g.room.overflow.bytes)
	}
	f.spare = max(f.spare, spare)
	switch {
	case g.cfg.Footprint == nil:
	case overflows, f.state == fetchAsking && f.exceeds(spare):
		g.pauseFetch(errUnfitting, now)
		f.due, g.room.unfitAt = now+raft.Time(refeedAfter), now
	case f.state == fetchResting && f.err == errUnfitting && now >= f.due:
		g.keeperWork(workDrop, out)
		f.state, f.annex = fetchIdle, nil
		l.step(g, now, raft.Input{Kind: raft.InputInstalled, Index: f.want.Index}, out)
	}
}

// exceeds reports whether the rest of a snapshot is too large for the spare room. That is measured only now and then,
// and so does not show the latest chunks. Therefore all that this fetch brings must also fit the most that it has been.
func (f *fetching) exceeds(spare int64) bool {
	return f.total > f.next && (f.total-f.next > uint64(max(spare, 0)) || f.total-f.first > uint64(f.spare))
}

// unfitting returns the next entry of a member that needs a snapshot for which it has no room, or 0.
func (g *Group) unfitting(now raft.Time) raft.Index {
	if at := g.room.unfitAt; at == 0 || now-at > raft.Time(2*refeedAfter) && g.fetch.state == fetchIdle {
		g.room.unfitAt = 0
		return 0
	}
	return g.handed + 1
}

// refeed makes a leader help members that lack room to come back. Their way through the log may lead over a
// state that was larger than the present one, so they get a recent snapshot.
func (l *Loop) refeed(g *Group, was map[raft.NodeID]bool, now raft.Time, out *Effects) {
	r, s := &g.room, &g.room.status
	for _, p := range s.Peers {
		report := r.rooms[p.ID]
		fits := !report.Silent && !r.limits.Lacks(report, r.present.Size, r.present.Resident)
		stuck := fits && report.Paused != 0 && !report.Damaged && p.Snapshot == 0 && now-r.heard[p.ID].pausedAt >= raft.Time(refeedAfter)
		// An offer that is too large must not outlast a smaller snapshot. The member would take it, and then have no room for the next.
		h, tooLarge := r.heard[p.ID], capacity.Exceeds(report, r.saved.Size, r.saved.Resident)
		if tooLarge && p.Snapshot == s.Snapshot {
			h.oversized = p.Snapshot
			r.heard[p.ID] = h
		}
		outdated := p.Snapshot != 0 && p.Snapshot < s.Snapshot && (was[p.ID] || p.Snapshot == h.oversized && !tooLarge)
		stuck = stuck || fits && !tooLarge && r.overgrown(p)
		switch {
		case fits && r.lacking[p.ID], stuck && s.Snapshot <= p.Match:
			g.snapshotIfNew()
		case stuck, outdated:
			l.step(g, now, raft.Input{Kind: raft.InputOffer, Peer: p.ID}, out)
		}
	}
}

// overgrown reports whether a member takes no entries while its state is too large for it, and the leader's is not.
// It cannot save a snapshot to cut its full log. So it gets no entry before which it could pause.
func (r *room) overgrown(p raft.PeerStatus) bool {
	report := r.rooms[p.ID]
	stalls := p.Probing && p.Match < r.status.Commit && p.Snapshot == 0 && report.Paused == 0
	return stalls && capacity.Exceeds(report, report.Size, 0) && !capacity.Exceeds(report, r.present.Size, 0)
}

// snapshotIfNew makes a snapshot due, unless there is one of the present state, or one is on its way.
func (g *Group) snapshotIfNew() {
	if t := &g.trigger; !t.running && !t.failed && g.handed > g.room.status.Snapshot {
		t.due = true
	} else if t.running {
		t.needed = true
	}
}
