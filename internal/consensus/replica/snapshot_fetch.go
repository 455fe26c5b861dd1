package replica

import (
	"errors"

	"veche/raft"
)

// fetching is the snapshot that a group fetches from the leader, one at a time. The group
// requests a window of chunks, and passes them to the Keeper in the order of the file:
//
//	passed to the Keeper | next … slots, requested or received … | … total
//
// The only state that must survive is the file itself: each request names an offset, so a
// lost chunk is simply requested again, and after a restart the receiver resumes where the
// file on its disk ends.
type fetching struct {
	state  fetchState
	want   raft.Fetch
	try    uint64    // incremented with every start, to recognize late answers
	wanted raft.Time // when the core last asked for the snapshot
	total  uint64    // the size of the file, or 0 if it is not known yet
	next   uint64
	annex  Borrower // what follows the file, once that is complete; or nil
	start  uint64   // of the annex
	spare  int64    // the most room that the disk has had during this fetch
	slots  []slot
	writes int // chunks that the Keeper is writing
	window int // how many chunks may be requested at a time
	retry  raft.Duration
	due    raft.Time // fetchAsking: when missing chunks are requested again; fetchResting: when it resumes

	began   raft.Time // for SnapshotProgress: the start, and its offset
	first   uint64
	retries uint64
	err     error // the error after which it pauses
}

type fetchState uint8

const (
	fetchIdle      fetchState = 0
	fetchOpening   fetchState = 1
	fetchAsking    fetchState = 2
	fetchFinishing fetchState = 3
	fetchResting   fetchState = 4 // after an error
)

// slot is a chunk that was requested, or will be.
type slot struct {
	offset     uint64
	length     uint32
	asked      bool
	askedTwice bool      // then the time it took is not a round trip
	at         raft.Time // when it was requested, or when another chunk arrived since
	arrived    bool
	data       []byte
	sum        uint32
}

func (s *slot) end() uint64 { return s.offset + uint64(s.length) }

var errFileChanged = errors.New("the sender has replaced the snapshot file during the transfer")

// wantSnapshot handles the core's request for a snapshot, which it repeats as long as it
// needs one.
func (g *Group) wantSnapshot(want raft.Fetch, now raft.Time, out *Effects) {
	f := &g.fetch
	silence := now - f.wanted
	f.wanted = now
	switch {
	case g.room.lacks: // the leader offers its newest snapshot until the state fits
		f.wanted -= silence
	case g.restoring: // the file that is being restored must not be replaced
	case f.state == fetchIdle, f.want.Index != want.Index, f.want.Term != want.Term:
		g.beginFetch(want, now, out)
	case f.want.From != want.From: // another leader has the same bytes
		f.want.From = want.From
		f.askAgain()
		f.due = now
	case silence > raft.Time(g.core.AnswerTimeout()) && (f.state == fetchAsking || f.state == fetchResting):
		// The network was interrupted. The pause may have grown to half a minute.
		f.askAgain()
		f.retry, f.due = g.core.AnswerTimeout(), now
	}
}

// beginFetch opens the file, which may have been received in part. A part of any other file
// is deleted.
func (g *Group) beginFetch(want raft.Fetch, now raft.Time, out *Effects) {
	f := &g.fetch
	again := f.state == fetchResting && f.want == want
	next := fetching{state: fetchOpening, want: want, try: f.try + 1, wanted: f.wanted,
		window: 1, retry: g.core.AnswerTimeout(), due: raft.Never}
	if again {
		next.retry, next.retries, next.err = f.retry, f.retries, f.err
	}
	*f = next
	g.keeperWork(workOpen, out)
}

// keeperWork adds an operation of the Keeper on the file that is being fetched.
func (g *Group) keeperWork(kind workKind, out *Effects) *SnapshotWork {
	w := &SnapshotWork{Group: g.id, kind: kind, file: snapshotFile{g.fetch.want.Index, g.fetch.want.Term}, try: g.fetch.try}
	out.Snapshots = append(out.Snapshots, w)
	return w
}

// fetchDone handles an operation that the Keeper has finished. It returns the base of the
// snapshot if that is now complete and durable, for the core.
func (g *Group) fetchDone(w *SnapshotWork, now raft.Time, out *Effects) (done *raft.Base) {
	f := &g.fetch
	if w.try != f.try {
		return nil // it belongs to an earlier start
	}
	switch {
	case w.kind == workWrite && w.err == nil:
		f.writes--
		f.due = min(f.due, now) // there may be room to ask for more
	case w.err != nil:
		g.pauseFetch(w.err, now)
	case w.kind == workOpen && w.complete:
		f.next, f.first, f.began = w.offset, w.offset, now
		g.finishFetch(out)
	case w.kind == workOpen:
		f.state, f.next, f.first, f.began, f.due = fetchAsking, w.offset, w.offset, now, now
	case w.annex != nil:
		f.state, f.annex, f.start, f.total, f.due = fetchAsking, w.annex, f.next, f.next+w.annex.Size(), now
	case w.kind == workFinish:
		f.state, f.annex = fetchIdle, nil
		return &w.base
	}
	// A write of the Annex that finds the disk full stops the member. So the rest must fit after each step.
	if f.annex != nil {
		g.room.lookAt = now
	}
	return nil
}

// pauseFetch pauses after an error, longer each time. The fetch then resumes where the file
// on the disk ends.
func (g *Group) pauseFetch(err error, now raft.Time) {
	f := &g.fetch
	f.state, f.err, f.slots, f.writes = fetchResting, err, nil, 0
	f.try++
	f.retries++
	f.due = now + raft.Time(f.retry)
	f.retry = min(2*f.retry, fetchRetryMax)
}

// continueFetch requests the chunks that are due, or gives up if the core no longer asks
// for the snapshot.
func (g *Group) continueFetch(now raft.Time, out *Effects) {
	f := &g.fetch
	if f.state == fetchIdle || f.state == fetchFinishing || now < f.due {
		return
	}
	if now >= f.wanted+raft.Time(fetchPatience) || g.room.lacks {
		g.keeperWork(workPause, out) // there is no need for it, or no leader; see wantSnapshot
		f.state = fetchIdle
		f.try++
		f.slots, f.annex = nil, nil
		return
	}
	switch f.state {
	case fetchResting:
		g.beginFetch(f.want, now, out)
	case fetchAsking:
		if f.overdue(now) {
			f.askAgain()
			f.retries++
			f.retry = min(2*f.retry, fetchRetryMax)
		}
		g.askChunks(now, out)
	}
}

// overdue reports whether a requested chunk must be considered lost.
func (f *fetching) overdue(now raft.Time) bool {
	for k := range f.slots {
		s := &f.slots[k]
		if s.asked && !s.arrived && now >= s.at+raft.Time(f.retry) {
			return true
		}
	}
	return false
}

// askAgain makes all missing chunks due again, beginning with a small window.
func (f *fetching) askAgain() {
	f.window = 1
	for k := range f.slots {
		s := &f.slots[k]
		s.askedTwice = s.askedTwice || s.asked
		s.asked = false
	}
}

// askChunks requests as many chunks as the window allows. Once the whole file is written,
// it has the Keeper finish it.
func (g *Group) askChunks(now raft.Time, out *Effects) {
	f := &g.fetch
	inflight := 0
	for k := range f.slots {
		if s := &f.slots[k]; s.asked && !s.arrived {
			inflight++
		}
	}
	for k := 0; k < len(f.slots) && inflight < f.window; k++ {
		if s := &f.slots[k]; !s.asked && !s.arrived {
			g.askChunk(s, now, out)
			inflight++
		}
	}
	for inflight < f.window && len(f.slots)+f.writes < fetchWindow && f.more() {
		f.slots = append(f.slots, slot{offset: f.end(), length: g.chunk()})
		s := &f.slots[len(f.slots)-1]
		if f.total != 0 {
			s.length = uint32(min(uint64(g.chunk()), f.total-s.offset))
		}
		g.askChunk(s, now, out)
		inflight++
	}
	f.due = raft.Never
	if inflight > 0 {
		f.due = now + raft.Time(f.retry)
	}
	if f.total != 0 && f.next == f.total && len(f.slots) == 0 && f.writes == 0 {
		g.finishFetch(out)
	}
}

// finishFetch has the Keeper make the file a snapshot, or find what the Annex lacks for that.
func (g *Group) finishFetch(out *Effects) {
	g.fetch.state = fetchFinishing
	w := g.keeperWork(workFinish, out)
	base, _, entries := g.core.Log()
	w.first, w.last, w.log = base+1, g.core.Unloaded(), entries
}

// end returns the offset after the last slot.
func (f *fetching) end() uint64 {
	if n := len(f.slots); n > 0 {
		return f.slots[n-1].end()
	}
	return f.next
}

// more reports whether there are further chunks. The size of the file is known from the
// first chunk on.
func (f *fetching) more() bool {
	if f.total == 0 {
		return len(f.slots) == 0
	}
	return f.end() < f.total
}

// chunk returns the size of the chunks to request.
func (g *Group) chunk() uint32 {
	if n := g.cfg.ChunkBytes; n > 0 {
		return uint32(min(n, chunkBytes))
	}
	return chunkBytes
}

func (g *Group) askChunk(s *slot, now raft.Time, out *Effects) {
	f := &g.fetch
	s.asked, s.at = true, now
	var annex *raft.SnapshotAnnex
	if f.annex != nil {
		annex = &raft.SnapshotAnnex{Total: f.total, Request: f.annex.Request(s.offset-f.start, s.length)}
	}
	g.send(f.want.From, raft.Message{Kind: raft.KindSnapshotFetch, Annex: annex,
		Fetch: &raft.SnapshotFetch{Index: f.want.Index, Term: f.want.Term, Offset: s.offset, Length: g.chunk()}}, out)
}

// receiveChunk handles a chunk from the leader. It reports whether the leader no longer has
// the snapshot, which the core must know.
func (g *Group) receiveChunk(m *raft.Message, now raft.Time, out *Effects) (gone bool) {
	f, c := &g.fetch, m.Chunk
	if f.state != fetchAsking || m.From != f.want.From || c.Index != f.want.Index || c.Term != f.want.Term {
		g.ignored++
		return false // late, or never requested
	}
	switch {
	case c.Gone:
		g.keeperWork(workDrop, out)
		f.state, f.slots, f.annex = fetchIdle, nil, nil
		f.try++
		return true
	case f.annex != nil && c.Total != f.total: // late: of the file, or of an earlier start
		g.ignored++
		return false
	case c.Total == 0, f.total != 0 && c.Total != f.total, f.next > c.Total:
		g.keeperWork(workDrop, out)
		g.pauseFetch(errFileChanged, now)
		return false
	}
	for k := range f.slots {
		s := &f.slots[k]
		if s.offset != c.Offset || s.arrived {
			continue
		}
		if uint64(len(c.Data)) != min(uint64(g.chunk()), c.Total-s.offset) {
			break
		}
		f.total, s.length = c.Total, uint32(len(c.Data))
		s.arrived, s.data, s.sum = true, c.Data, c.Sum
		if f.window < fetchWindow {
			f.window++
		}
		if took := raft.Duration(now - s.at); !s.askedTwice {
			f.retry = min(max(g.core.AnswerTimeout(), 2*took), fetchRetryMax) // adapt to slow links
		}
		f.progressed(now)
		g.handChunks(out)
		return false
	}
	g.ignored++
	return false
}

// progressed notes that a chunk has arrived, so those requested after it are on their way.
func (f *fetching) progressed(now raft.Time) {
	f.err = nil
	for k := range f.slots {
		if s := &f.slots[k]; s.asked && !s.arrived {
			s.at = now
		}
	}
	f.due = now
}

// handChunks passes the chunks that have arrived without a gap to the Keeper.
func (g *Group) handChunks(out *Effects) {
	f := &g.fetch
	for len(f.slots) > 0 && f.slots[0].arrived {
		s := f.slots[0]
		f.slots = append(f.slots[:0], f.slots[1:]...)
		f.next = s.end()
		if s.length == 0 {
			continue // the file was complete already
		}
		w := g.keeperWork(workWrite, out)
		w.offset, w.data, w.sum = s.offset, s.data, s.sum
		f.writes++
	}
}

// fetchWake returns when continueFetch has something to do.
func (g *Group) fetchWake() raft.Time {
	switch g.fetch.state {
	case fetchAsking, fetchResting:
		return g.fetch.due
	}
	return raft.Never
}
