package wal

import "veche/raft"

// group is what the log knows of one group while it runs: enough to write it to the head of
// a segment, and to refuse a write that could not be recovered.
type group struct {
	id       raft.GroupID
	hard     raft.HardState
	snapshot raft.Base
	cut      raft.Base
	last     raft.Index   // index of the log; not below cut.Index
	commit   raft.Index   // the latest commit index in a write
	runs     []run        // the terms of the entries after cut, as far as known
	entries  []raft.Entry // while the log is being recovered
	here     raft.Index   // highest index in the segment that is being written
	low      raft.Index   // lowest index there, if here is not 0
	changed  bool         // hard changed in that segment, so that its frames repeat it
}

// run is a range of entries of one term. It reaches to the next run.
type run struct {
	first raft.Index
	term  raft.Term
}

// term returns the term of the entry at i, if it is known.
func (g *group) term(i raft.Index) (raft.Term, bool) {
	if i > g.last {
		return 0, false
	}
	for k := len(g.runs) - 1; k >= 0; k-- {
		if g.runs[k].first <= i {
			return g.runs[k].term, true
		}
	}
	return 0, false
}

// check returns why w cannot follow what the group has, or "". A nil group is a new one.
func (g *group) check(w *raft.Write) string {
	var empty group
	if g == nil {
		g = &empty
	}
	if es := w.Entries; len(es) > 0 {
		first := es[0].Index
		switch {
		case first == 0:
			return "an entry has index 0"
		case first <= g.cut.Index:
			return "an entry is at or before the cut"
		case first > g.last+1 && (w.Cut == nil || w.Cut.Index+1 < first):
			return "there is a gap before the first entry"
		}
		if before, ok := g.term(first - 1); ok && before > es[0].Term {
			return "the first entry has a smaller term than the one before it"
		}
		for i := range es {
			if k := es[i].Kind; k < raft.EntryCommand || k > raft.EntryConfig {
				return "the kind of an entry is unknown"
			}
			if i == 0 {
				continue
			}
			if es[i].Index != es[i-1].Index+1 {
				return "the entries are not consecutive"
			}
			if es[i].Term < es[i-1].Term {
				return "an entry has a smaller term than the one before it"
			}
		}
	}
	if w.Hard.Standing > raft.Removed {
		return "the standing is unknown"
	}
	if w.Snapshot != nil {
		last := g.last
		if n := len(w.Entries); n > 0 {
			last = w.Entries[n-1].Index
		}
		if w.Cut != nil {
			last = max(last, w.Cut.Index)
		}
		if w.Snapshot.Index > last {
			return "the snapshot is beyond the end of the log, and nothing is cut"
		}
	}
	if w.Cut != nil {
		newest := g.snapshot.Index
		if w.Snapshot != nil {
			newest = max(newest, w.Snapshot.Index)
		}
		if w.Cut.Index > newest {
			return "the cut is beyond the newest snapshot"
		}
	}
	return ""
}

// committed returns the index up to which the log is known to be committed after a write.
// What a damaged disk knew was about a log that it lost: other entries may have been
// committed there since.
func committed(was raft.Index, hard *raft.HardState, w *raft.Write) raft.Index {
	if hard.Standing == raft.Damaged {
		return w.Commit
	}
	return max(was, w.Commit)
}

// place applies the write's hard state and entries.
func (g *group) place(w *raft.Write) {
	if w.HardChanged {
		g.hard = w.Hard
	}
	g.commit = committed(g.commit, &g.hard, w)
	if len(w.Entries) == 0 {
		return
	}
	first := w.Entries[0].Index
	keep := len(g.runs)
	for keep > 0 && (g.runs[keep-1].first >= first || first > g.last+1) {
		keep--
	}
	g.runs = g.runs[:keep]
	for i := range w.Entries {
		e := &w.Entries[i]
		if n := len(g.runs); n == 0 || g.runs[n-1].term != e.Term {
			g.runs = append(g.runs, run{e.Index, e.Term})
		}
	}
	g.last = w.Entries[len(w.Entries)-1].Index
	if g.here == 0 || first < g.low {
		g.low = first
	}
	g.here = max(g.here, g.last)
}

// drops reports whether the cut leaves nothing of the log, because it ends before the cut
// or holds another entry there (§7, Figure 13, steps 6 and 7).
func (g *group) drops(cut *raft.Base) bool {
	if cut == nil || cut.Index <= g.cut.Index {
		return false
	}
	if cut.Index >= g.last {
		return true
	}
	term, known := g.term(cut.Index)
	return known && term != cut.Term
}

// advance applies the write's snapshot and cut, unless they are older than the group's. It
// reports which of the two moved.
func (g *group) advance(w *raft.Write, drop bool) (snapshotMoved, cutMoved bool) {
	if s := w.Snapshot; s != nil && s.Index > g.snapshot.Index {
		g.snapshot = cloneBase(s)
		snapshotMoved = true
	}
	c := w.Cut
	if c != nil && c.Index == 0 && g.cut.Index == 0 {
		g.cut = cloneBase(c) // the configuration that the log begins with
	}
	if c == nil || c.Index <= g.cut.Index {
		return snapshotMoved, false
	}
	g.cut = cloneBase(c)
	if drop {
		g.runs, g.last = nil, c.Index
		return snapshotMoved, true
	}
	k := 0
	for k+1 < len(g.runs) && g.runs[k+1].first <= c.Index+1 {
		k++
	}
	g.runs = append(g.runs[:0], g.runs[k:]...)
	return snapshotMoved, true
}

// summary returns the write that brings an empty group to the state of g, without entries.
func (g *group) summary() raft.Write {
	w := raft.Write{HardChanged: true, Hard: g.hard, Commit: g.commit}
	if g.snapshot.Index != 0 {
		w.Snapshot = &g.snapshot
	}
	if g.cut.Index != 0 || len(g.cut.Config.Members) > 0 {
		w.Cut = &g.cut
	}
	return w
}

// cloneBase returns a copy that shares nothing with b, since the caller may change b later.
func cloneBase(b *raft.Base) raft.Base {
	c := *b
	c.Config.Members = append([]raft.Member(nil), b.Config.Members...)
	c.Config.Voters = append([]raft.NodeID(nil), b.Config.Voters...)
	c.Config.Outgoing = append([]raft.NodeID(nil), b.Config.Outgoing...)
	c.Config.Learners = append([]raft.NodeID(nil), b.Config.Learners...)
	c.Config.Removed = append([]raft.NodeID(nil), b.Config.Removed...)
	return c
}
