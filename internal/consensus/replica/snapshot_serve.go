package replica

import (
	"slices"

	"veche/raft"
)

// serving is a snapshot that a peer fetches from this member, or that the core offers to
// it.
type serving struct {
	peer    raft.NodeID
	file    snapshotFile
	reading []chunkID // chunks that the Keeper is reading
	last    raft.Time // when the peer last requested a chunk
	silent  bool      // for serveIdle or longer
	offered bool      // by the core, so the peer is done once its log matches up to the file's entry

	began   raft.Time // for SnapshotProgress: the first request, and its offset
	first   uint64
	reached uint64 // the end of the furthest chunk that was sent
	total   uint64
}

// chunkID identifies a chunk of a snapshot.
type chunkID struct {
	file   snapshotFile
	offset uint64
}

// pinSnapshot keeps open a snapshot that the core offers to a peer, so that it can be
// fetched completely even if a newer one replaces it meanwhile.
func (g *Group) pinSnapshot(e *raft.Event, now raft.Time, out *Effects) {
	g.servingOf(e.Peer, snapshotFile{index: e.Index}, now, out).offered = true
}

// servingOf returns the row of a peer, for a file. If the peer fetched another file before,
// that one is released.
func (g *Group) servingOf(peer raft.NodeID, file snapshotFile, now raft.Time, out *Effects) *serving {
	k := slices.IndexFunc(g.serving, func(s serving) bool { return s.peer == peer })
	if k < 0 {
		g.serving = append(g.serving, serving{peer: peer})
		k = len(g.serving) - 1
	}
	if s := &g.serving[k]; s.file.index != file.index {
		old := s.file.index
		*s = serving{peer: peer, file: file, reading: s.reading, last: now}
		g.release(old, out)
		out.Snapshots = append(out.Snapshots, &SnapshotWork{Group: g.id, kind: workPin, file: file})
	}
	return &g.serving[k]
}

// release closes a file unless a peer still fetches it.
func (g *Group) release(index raft.Index, out *Effects) {
	if index == 0 || slices.ContainsFunc(g.serving, func(s serving) bool { return s.file.index == index }) {
		return
	}
	out.Snapshots = append(out.Snapshots, &SnapshotWork{Group: g.id, kind: workRelease, file: snapshotFile{index: index}})
}

// serve handles a peer's request for a chunk. Requests from servers that are not members,
// and those beyond what a member may request at a time, are ignored; a member repeats them.
func (g *Group) serve(m *raft.Message, now raft.Time, out *Effects) {
	q := m.Fetch
	if !g.member(m.From) || q.Index == 0 || q.Length == 0 {
		g.ignored++
		return
	}
	s := g.servingOf(m.From, snapshotFile{q.Index, q.Term}, now, out)
	if s.began == 0 {
		s.began, s.first, s.reached = now, q.Offset, q.Offset
	}
	s.last, s.silent = now, false
	if len(s.reading) >= serveMax || g.serves >= servesMax {
		g.ignored++
		return
	}
	// A slow disk makes peers repeat their requests. Those reads would delay each workPin until its file is replaced.
	chunk := chunkID{snapshotFile{q.Index, q.Term}, q.Offset}
	if slices.Contains(s.reading, chunk) {
		return
	}
	s.reading = append(s.reading, chunk)
	g.serves++
	out.Snapshots = append(out.Snapshots, &SnapshotWork{Group: g.id, kind: workRead, file: snapshotFile{q.Index, q.Term},
		peer: m.From, offset: q.Offset, length: int(min(q.Length, chunkBytes)), request: m.Annex})
}

// member reports whether a server belongs to the committed configuration or to the one in
// force.
func (g *Group) member(id raft.NodeID) bool {
	if _, found := g.config.Member(id); found {
		return true
	}
	c := g.core.Status().Config
	_, found := c.Member(id)
	return found
}

// chunkRead sends a chunk that the Keeper has read.
func (g *Group) chunkRead(w *SnapshotWork, out *Effects) {
	g.serves--
	k := slices.IndexFunc(g.serving, func(s serving) bool { return s.peer == w.peer })
	if k < 0 {
		return // the peer's row was deleted meanwhile
	}
	s := &g.serving[k]
	s.reading = slices.DeleteFunc(s.reading, func(c chunkID) bool { return c == chunkID{w.file, w.offset} })
	if w.err != nil && w.file.index == g.core.Status().Snapshot {
		g.SnapshotSoon() // this member's newest file is damaged: replace it
	}
	c := &raft.SnapshotChunk{Index: w.file.index, Term: w.file.term, Offset: w.offset, Gone: w.gone}
	if !w.gone {
		c.Total, c.Data, c.Sum = w.total, w.data, w.sum
	}
	if s.file.index == w.file.index && !w.gone {
		s.total, s.reached = w.total, max(s.reached, w.offset+uint64(len(w.data)))
	}
	g.send(w.peer, raft.Message{Kind: raft.KindSnapshotChunk, Chunk: c}, out)
}

// closeInstalledFiles releases the files that their peers have installed. A file that a newer one has replaced
// takes space as long as it is open, which lowers the limit of a small disk.
func (g *Group) closeInstalledFiles(now raft.Time, out *Effects) {
	if len(g.serving) == 0 || now < g.servesDue {
		return
	}
	g.servesDue = now + raft.Time(serveLookEvery)
	for _, p := range g.core.Status().Peers {
		k := slices.IndexFunc(g.serving, func(s serving) bool {
			return s.peer == p.ID && s.offered && len(s.reading) == 0 && p.Match >= s.file.index
		})
		if k >= 0 {
			g.stopServing(k, out)
		}
	}
}

// stopServing deletes a row, and releases its file.
func (g *Group) stopServing(k int, out *Effects) {
	old := g.serving[k].file.index
	g.serving = slices.Delete(g.serving, k, k+1)
	g.release(old, out)
}

// closeIdleFiles releases the files of peers that have requested nothing for a while,
// unless the core still offers them the snapshot. Even then the Annex may free what the file refers
// to, or it would keep all garbage while a member is down.
func (g *Group) closeIdleFiles(now raft.Time, out *Effects) {
	if now < g.serveWake() {
		return
	}
	status := g.core.Status()
	for k := 0; k < len(g.serving); k++ {
		s := &g.serving[k]
		if now < s.last+raft.Time(serveIdle) || len(s.reading) > 0 {
			continue
		}
		if slices.ContainsFunc(status.Peers, func(p raft.PeerStatus) bool { return p.ID == s.peer && p.Snapshot == s.file.index }) {
			s.last, s.silent = now, true
			if !slices.ContainsFunc(g.serving, func(o serving) bool { return o.file.index == s.file.index && !o.silent }) {
				out.Snapshots = append(out.Snapshots, &SnapshotWork{Group: g.id, kind: workEndLoan, file: s.file})
			}
			continue
		}
		g.stopServing(k, out)
		k--
	}
}

// serveWake returns when closeIdleFiles has something to do.
func (g *Group) serveWake() raft.Time {
	w := raft.Never
	for k := range g.serving {
		if s := &g.serving[k]; len(s.reading) == 0 { // otherwise the Keeper's answer will cause a turn
			w = min(w, s.last+raft.Time(serveIdle))
		}
	}
	return w
}
