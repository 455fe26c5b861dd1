package replica

import (
	"cmp"

	"veche/raft"
)

// A member that has paused for a damaged value may never get it: the others may have applied the entry and freed
// the value. So it leaps: it restores the snapshot of any member that has passed the entry, and continues from there.
//
// Unlike a member without room it keeps taking entries, since the majority may need it. So its log has all
// that the snapshot contains, and the core takes no part: to the core, the file is a snapshot of its own.

// lookForLeap makes a snapshot for members that need one, or fetches one if this member does.
func (g *Group) lookForLeap(config *raft.Configuration, now raft.Time, out *Effects) {
	r, f := &g.room, &g.fetch
	for _, m := range config.Members {
		report := r.rooms[m.ID]
		switch {
		case report.Silent || m.ID == g.self:
		case report.Damaged && report.Paused > r.status.Snapshot && report.Paused < cmp.Or(r.paused, g.handed+1):
			g.snapshotIfNew()
		case !r.damaged || g.restoring:
		case f.state != fetchIdle:
			if f.want == r.leap && f.want.From == m.ID {
				g.wantSnapshot(r.leap, now, out)
			}
		case report.Snapshot >= r.paused && report.Snapshot <= g.Queued():
			if base, known := g.core.BaseAt(report.Snapshot); known {
				r.leap = raft.Fetch{From: m.ID, Index: base.Index, Term: base.Term}
				g.wantSnapshot(r.leap, now, out)
			}
		}
	}
	if f.state != fetchIdle && f.want == r.leap && r.rooms[r.leap.From].Silent { // another member may have one
		f.wanted, f.due = now-raft.Time(fetchPatience), now
	}
}

// leapTo restores a snapshot that lookForLeap has fetched, if the Applier is certain to be before it still.
func (l *Loop) leapTo(g *Group, base *raft.Base, now raft.Time, out *Effects) {
	if _, known := g.core.BaseAt(base.Index); !known || g.restoring || base.Index != g.room.leap.Index ||
		g.batchesOut > 0 || g.room.paused == 0 || g.room.paused > base.Index {
		return
	}
	if base.Index > g.handed {
		g.backlog = g.backlog[base.Index-g.handed:]
		g.handed, g.handedAt = base.Index, base.Term
		g.follow(base.Config)
	}
	g.restore, g.restoring, g.compare.since = base, true, base.Index
	l.step(g, now, raft.Input{Kind: raft.InputSnapshotted, Index: base.Index}, out)
}
