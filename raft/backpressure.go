package raft

import "cmp"

// The bound of a follower's log. A follower can cut its log only as far as its state machine has
// saved a snapshot. If that is slower than the leader's, the follower stops taking commands until
// a snapshot makes room, and then catches up like any member that was away.
//
//	base            the leader's cut                 last
//	  |—— arrears ——|—— also in the leader's log ——|
//
// The log is full if it has more than MaxLogBytes, of which more than half are arrears. So:
//
//   - It grows to MaxLogBytes, or to half of that and the leader's log, and by one message more.
//   - A full follower needs no further entry to make room: its arrears are committed, and are
//     enough to make a snapshot due.
//   - A follower whose snapshots are about as recent as the leader's is never full. If no member
//     can save a snapshot, or all wait before an entry, the remedy still reaches all of them.
//
// The leader may have more memory, and a far longer log. So beyond one and a half times
// MaxLogBytes, all committed entries are arrears, provided that a snapshot can make room.
//
// A full log takes entries that are not commands. To let a new leader commit its first entry, it
// also takes the commands of earlier terms before that, until its arrears are three times as large.
//
// A follower that cannot make room, since its snapshots fail or it waits before an entry, needs a
// later entry as the remedy. It also allows three times the arrears, which covers a leader that has
// saved one snapshot more. It exceeds that only if the leader commits nothing without it for an
// election timeout. So the command that frees space on the disks of a majority still arrives, slowly.
//
// The host may lower the limit for a small disk (InputRoom). Beyond one and a half times that limit,
// all entries are arrears, and only those that the leader needs still arrive, slowly. A follower whose state
// machine is paused takes nothing.
//
// A follower does not answer an AppendEntries of which it takes nothing, since a leader of any
// release sends again at once after an answer. The leader then probes once per heartbeat.

// backpressure is the state of a follower whose log may be full.
type backpressure struct {
	unsaved   bool    // the latest snapshot could not be saved
	refused   entryID // the latest entry that the log did not take
	refusedAt Time    // when it was first offered
	paused    bool    // the state machine has no room for its next entry
	diskLimit int     // replaces MaxLogBytes if it is not 0
}

// logLimit returns the MaxLogBytes that is in force.
func (c *Core) logLimit() int { return cmp.Or(c.backpressure.diskLimit, c.cfg.MaxLogBytes) }

// trailLimit returns the TrailBytes that is in force.
func (c *Core) trailLimit() int {
	if limit := c.backpressure.diskLimit; limit != 0 {
		return min(c.cfg.TrailBytes, limit/4)
	}
	return c.cfg.TrailBytes
}

// fitting returns the first part of entries that this log has or takes. They are the end of those
// in m, and the entry before them has passed the consistency check.
func (c *Core) fitting(m *Message, entries []Entry) []Entry {
	if c.backpressure.paused {
		k := 0
		for k < len(entries) && c.log.matches(entries[k].Index, entries[k].Term) {
			k++
		}
		return entries[:k]
	}
	limit := c.logLimit()
	if c.log.bytes <= limit || len(entries) == 0 {
		return entries
	}
	if c.cutAt(c.snap.Index); c.log.bytes <= limit {
		return entries
	}
	b := &c.backpressure
	stuck, end := b.unsaved || c.Held() != 0, m.Append.Cut
	if !stuck && c.log.bytes > limit+limit/2 {
		end = m.Append.Commit
	}
	if b.diskLimit != 0 && c.log.bytes > limit+limit/2 {
		stuck, end = true, c.log.last()
	}
	arrears := c.log.bytesUpTo(min(end, entries[0].Index-1))
	for k := range entries {
		e, allowed := &entries[k], limit/2
		if e.Term < m.Term || stuck {
			allowed *= 3
		}
		if e.Kind != EntryCommand || arrears <= allowed || c.log.matches(e.Index, e.Term) {
			continue
		}
		if id := (entryID{e.Index, e.Term}); b.refused != id {
			b.refused, b.refusedAt = id, c.now
		}
		needed := e.Index > m.Append.Commit && c.now-b.refusedAt >= Time(c.timer.timeout)
		if needed && stuck {
			break
		}
		return entries[:k]
	}
	return entries
}

// leaderAwaits reports whether the leader may need an acknowledgement up to i, even a repeated
// one, to commit its first entry.
func (c *Core) leaderAwaits(i Index) bool {
	return c.log.matches(i, c.hard.Term) && !c.log.matches(c.commit, c.hard.Term)
}

// probeRests reports whether a leader does not repeat its probe when p answers a heartbeat. A probe
// at a place where the logs agree may have met a full log. It is repeated once between two periodic
// checks, however many rounds of heartbeats reads begin. So is any probe where those rounds overlap.
func (c *Core) probeRests(p *peer) bool {
	return (p.match != 0 && p.next == p.match+1 || c.roundsAreLong()) && p.contactAt > c.lead.checkAt-Time(c.heartbeat())
}
