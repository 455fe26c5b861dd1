package replica

import "veche/raft"

// SnapshotProgress is the progress of a snapshot file on its way between two members.
type SnapshotProgress struct {
	Peer    raft.NodeID // the sender or the receiver
	Index   raft.Index
	Bytes   uint64    // sent, or on the receiver's disk
	Total   uint64    // the size of the file, or 0 if it is not known yet
	Rate    uint64    // bytes per second since Began
	Began   raft.Time // when this process began or resumed it
	Retries uint64    // receiving: how many times something was requested again
	Err     error     // receiving: the error after which it pauses, or nil
}

// Receiving returns the progress of the snapshot that this member fetches, or nil.
func (g *Group) Receiving(now raft.Time) *SnapshotProgress {
	f := &g.fetch
	if f.state == fetchIdle {
		return nil
	}
	return &SnapshotProgress{Peer: f.want.From, Index: f.want.Index, Bytes: f.next, Total: f.total,
		Rate: rate(f.next-f.first, f.began, now), Began: f.began, Retries: f.retries, Err: f.err}
}

// Serving returns the progress of the snapshots that peers fetch from this member.
func (g *Group) Serving(now raft.Time) []SnapshotProgress {
	var all []SnapshotProgress
	for k := range g.serving {
		s := &g.serving[k]
		if s.began == 0 || s.total != 0 && s.reached == s.total && len(s.reading) == 0 {
			continue // not begun, or complete
		}
		all = append(all, SnapshotProgress{Peer: s.peer, Index: s.file.index, Bytes: s.reached, Total: s.total,
			Rate: rate(s.reached-s.first, s.began, now), Began: s.began})
	}
	return all
}

func rate(bytes uint64, since, now raft.Time) uint64 {
	if since == 0 || now <= since {
		return 0
	}
	return uint64(float64(bytes) * float64(raft.Second) / float64(now-since))
}
