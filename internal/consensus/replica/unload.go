package replica

import (
	"cmp"

	"veche/raft"
)

// With GroupConfig.LogMemoryBytes, most applied entries are only on disk; see raft/unload.go. The Keeper reads them
// again for a peer that lags, for the Repairer, and before a damaged log is written again. If it cannot, a snapshot
// replaces them. Nothing is unloaded meanwhile, so one snapshot is enough. For a peer, it reads one piece at a time.

// loading is what waits for entries that are only on disk.
type loading struct {
	first   raft.Index // from which a peer needs them; 0 if none does
	mend    bool       // the Repairer has asked for the log
	whole   bool       // see WholeLog
	rest    bool       // the disk has not returned a piece, so all that it still has is read
	running bool       // the Keeper is reading
	lost    bool       // the disk has not returned them all
}

// WholeLog returns all entries after the cut, which must not be changed. If some are only on disk, it returns false
// and has the next turns load or replace them. Call it again after each turn, since the one after may unload them.
func (g *Group) WholeLog() ([]raft.Entry, bool) {
	base, _, entries := g.core.Log()
	g.loading.whole = g.core.Unloaded() > base
	return entries, !g.loading.whole
}

// unload frees the memory of entries once the Applier has finished a batch. A paused Applier may have left some of
// them, which no snapshot could replace.
func (l *Loop) unload(g *Group, b *ApplyBatch, now raft.Time, out *Effects) {
	keep := g.cfg.LogMemoryBytes
	if !unloading || keep == 0 || g.core.LoadedBytes() <= keep+keep/4 {
		return
	}
	if len(b.Entries) == 0 || g.room.paused != 0 || g.loading != (loading{}) {
		return
	}
	l.step(g, now, raft.Input{Kind: raft.InputUnload, Index: b.Entries[len(b.Entries)-1].Index, LogBytes: keep}, out)
}

// continueLoading has the Keeper read the entries that something waits for, or replaces those that are lost.
func (l *Loop) continueLoading(g *Group, now raft.Time, out *Effects) {
	w := &g.loading
	if !unloading || *w == (loading{}) || w.running {
		return
	}
	if w.lost {
		l.step(g, now, raft.Input{Kind: raft.InputDiscard}, out)
	}
	base, _, entries := g.core.Log()
	first, last := max(w.first, base+1), g.core.Unloaded()
	if w.mend || w.whole {
		first = base + 1
	}
	if w.mend && (w.lost || last == base) {
		out.Values = append(out.Values, raft.Message{From: g.self, Append: raft.Append{Entries: commandsIn(entries)}})
		w.mend = false
	}
	switch t := &g.trigger; {
	case last == base || first > last && !w.lost:
		*w = loading{}
	case !w.lost:
		if !w.mend && !w.whole && !w.rest {
			last = g.core.LoadEnd(first, cmp.Or(g.cfg.PieceBytes, pieceBytesDefault))
		}
		w.first, w.running = 0, true
		out.Snapshots = append(out.Snapshots, &SnapshotWork{Group: g.id, kind: workLoad, first: first, last: last})
	case !t.running && !t.failed: // after a failure, retryCapture decides
		t.due = true
	}
}

// loaded handles the entries that the Keeper has read.
func (l *Loop) loaded(g *Group, w *SnapshotWork, now raft.Time, out *Effects) {
	piece := w.last < g.core.Unloaded()
	l.step(g, now, raft.Input{Kind: raft.InputLoaded, Entries: w.log}, out)
	lacks := g.core.Lacks(w.log, w.first, w.last)
	g.loading.running, g.loading.rest, g.loading.lost = false, lacks && piece, lacks && !piece
	if g.loading.rest {
		g.loading.first = w.first
	}
}

// load reads the entries of w that are only on disk.
func (k *Keeper) load(w *SnapshotWork) (entries []raft.Entry, err error) {
	if !unloading || w.first > w.last {
		return nil, nil
	}
	return k.log.Entries(w.Group, w.first, w.last)
}

// ReadsLog reports whether the operation reads the log, and no snapshot.
func (w *SnapshotWork) ReadsLog() bool { return w.kind == workLoad }
