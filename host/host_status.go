package host

import (
	"slices"
	"sync/atomic"

	"veche/raft"
)

// publish updates the Status. It is called by the loop, by Start, and by run after the loop
// has ended.
func (h *Host) publish(now raft.Time, changed bool) {
	g, p := h.core, h.outdated
	if p.shared {
		p = &published{}
	}
	core, heard, n := p.status.Status, p.status.Heard[:0], g.Counts()
	g.Core().FillStatus(&core)
	p.status = Status{
		Status: core, At: now, Boot: h.cfg.Raft.Boot, Incarnation: h.cfg.Raft.Incarnation, Format: h.cfg.Log.Format(),
		Unsettled: n.Unsettled, Reads: n.Reads, Backlog: n.Backlog,
		Resent: n.Resent, Ignored: n.Ignored, Dropped: h.loop.Dropped(),
		Differences: g.Differences(), Receiving: (*SnapshotProgress)(g.Receiving(now)), Tail: g.Tail(),
		Capacities: g.Capacities(), Rooms: g.Rooms(), NoRoom: g.NoRoom(), SnapshotFailed: g.SnapshotFailed(),
		Verdict: h.judging.monitor.Verdict(),
		Turns:   h.counters.turns.Load(), Syncs: h.counters.syncs.Load(), Records: h.counters.records.Load(),
	}
	for _, s := range g.Serving(now) {
		p.status.Serving = append(p.status.Serving, SnapshotProgress(s))
	}
	for _, x := range g.Heard() {
		heard = append(heard, Heard(x))
	}
	p.status.Heard = heard
	h.statusMu.Lock()
	h.published, h.outdated = p, h.published
	if was, is := h.brief.Load(), p.status.Brief(); was == nil || *was != is {
		h.brief.Store(new(is))
	}
	if before := &h.outdated.status; changed || before.NoRoom != p.status.NoRoom || before.Fault != p.status.Fault {
		h.announceChange()
	}
	h.statusMu.Unlock()
	h.updatePeers(&h.outdated.status, &p.status)
}

// announceChange closes the channel of Changed. The caller holds statusMu.
func (h *Host) announceChange() {
	close(h.changed)
	h.changed = make(chan struct{})
}

// latest returns the latest published Status.
func (h *Host) latest() Status {
	h.statusMu.Lock()
	defer h.statusMu.Unlock()
	h.published.shared = true
	return h.published.status
}

// updatePeers passes the cluster and the addresses of its members to the network, as far as
// they have changed.
func (h *Host) updatePeers(before, now *Status) {
	if h.network == nil {
		return // Start calls it once there is a Network
	}
	if now.Cluster != before.Cluster {
		h.network.SetCluster(now.Cluster)
	}
	for _, m := range now.Config.Members {
		if addr, found := peerAddr(&before.Config, m.ID); !found || addr != m.PeerAddr {
			h.network.SetPeer(m.ID, m.PeerAddr)
		}
	}
	for _, m := range before.Config.Members {
		if _, found := peerAddr(&now.Config, m.ID); !found {
			h.network.RemovePeer(m.ID)
		}
	}
}

func peerAddr(c *raft.Configuration, id raft.NodeID) (addr string, found bool) {
	for k := range c.Members {
		if c.Members[k].ID == id {
			return c.Members[k].PeerAddr, true
		}
	}
	return "", false
}

// published is a Status whose memory publish may use again, unless its slices are shared.
type published struct {
	status Status
	shared bool // latest has returned it
}

// Status is the state of a Host after its latest turn.
type Status struct {
	raft.Status
	At          raft.Time // when the status was taken, on the clock of all its times
	Boot        raft.Boot
	Incarnation raft.Incarnation
	Format      int // of the data directory
	Applied     raft.Index
	Replaying   bool   // Applied is behind what was committed before this start; see Host.Replayed
	Unsettled   int    // pending commands of this member's clients
	Reads       int    // pending reads of this member's clients
	Backlog     int    // committed entries that wait for the applier
	Resent      uint64 // how many times a command was sent again
	Repeats     uint64 // commands that were dropped because they had been applied
	Ignored     uint64 // forwarded batches that were repeated, late or malformed
	Dropped     uint64 // messages dropped because the inbox was full
	Turns       uint64
	Syncs       uint64             // of the log
	Records     uint64             // written to the log
	Receiving   *SnapshotProgress  // the snapshot that this member fetches, or nil
	Loading     *SnapshotProgress  // the fetched snapshot that the state machine reads, or nil
	Serving     []SnapshotProgress // the snapshots that peers fetch from this member
	Heard       []Heard            // messages received from the other members
	Differences []raft.Difference  // members whose data differ; must not be changed
	Tail        []raft.Entry       // the newest entries, shared with the log: must not be changed
	Err         error              // why the Host has stopped by itself, or nil

	// SnapshotFailed means that the latest snapshot could not be saved.
	SnapshotFailed bool
	// Capacities has the Config.Capacity of this member and, on the leader, of the others that
	// have reported one. It must not be changed.
	Capacities map[raft.NodeID]int64
	// Rooms has the latest reports of the members that run the service, and must not be changed.
	// NoRoom means that this member has paused, and ends requests with ErrNoRoom.
	Rooms  map[raft.NodeID]raft.Room
	NoRoom bool
	// Verdict names the members that make no progress. The Host itself refuses no request because of it, but see ErrDeleted.
	Verdict Verdict
}

// Brief is a few fields of a Status.
type Brief struct {
	Term      raft.Term
	Leader    raft.NodeID // 0 if none is known, or if this member has halted
	Learner   bool        // this member is a learner, and is not about to become one
	Replaying bool
	NoRoom    bool
	// ElectionMax is the longest election timeout in force.
	ElectionMax raft.Duration
	// Joining is set while this member is a learner that will vote once it has caught up, and while its
	// log ends before the entry that added it.
	Joining bool
	// Relieved, Away and Returning are those of the Verdict.
	Relieved, Away, Returning bool
}

// Brief returns the Brief of s.
func (s *Status) Brief() Brief {
	b := Brief{Term: s.Term, Leader: s.Leader, Replaying: s.Replaying, NoRoom: s.NoRoom, ElectionMax: s.ElectionMax,
		Learner: slices.Contains(s.Config.Learners, s.Self) && !slices.Contains(s.Config.Outgoing, s.Self)}
	if s.Fault != "" || s.Err != nil {
		b.Leader = 0
	}
	b.Joining = !s.Removed && joining(&s.Config, s.Self)
	b.Relieved, b.Away, b.Returning = s.Verdict.Relieved, s.Verdict.Away, s.Verdict.Returning
	return b
}

// joining reports whether id is on its way to becoming a voter of c.
func joining(c *raft.Configuration, id raft.NodeID) bool {
	if slices.Contains(c.Voters, id) || slices.Contains(c.Outgoing, id) {
		return false
	}
	self, listed := c.Member(id)
	if !listed {
		return len(c.Members) > 0 && !slices.Contains(c.Removed, id)
	}
	// An address is given twice only to a member that replaces another one.
	return self.Promote || self.PeerAddr != "" && slices.ContainsFunc(c.Members, func(old raft.Member) bool {
		return old.PeerAddr == self.PeerAddr && slices.Contains(c.Voters, old.ID)
	})
}

// Heard counts the messages received from another member since this process started.
type Heard struct {
	From     raft.NodeID
	At       raft.Time // when the latest was delivered
	Messages uint64    // of any kind
	Appends  uint64    // AppendEntries with entries
	Entries  uint64    // in those
}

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

// counters are counted for Status.
type counters struct {
	turns, syncs, records atomic.Uint64
}
