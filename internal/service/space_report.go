package service

import (
	"fmt"
	"slices"

	"veche/internal/consensus/capacity"
	"veche/raft"
	"veche/store"
)

// A SpaceReport is what this member knows about the limits of the store.
type SpaceReport struct {
	Bounds [3]capacity.Bound
	// Nearest is the one that leaves the least room. Full means that it refuses puts, or is about to.
	Nearest capacity.Bound
	Full    bool
	// SizeLimit is capacity.Limits.SizeLimit.
	SizeLimit int64
	// Rooms has the reports of the members, and Lacking those members that lack room.
	Rooms   map[raft.NodeID]raft.Room
	Lacking []raft.NodeID
	// Exhausted means that this member refuses puts, since its process has used up its memory.
	Exhausted bool
}

// Space returns the present SpaceReport.
func (s *Service) Space() SpaceReport {
	m, st := s.learn(), s.State()
	c := s.cluster(&st)
	r := SpaceReport{Bounds: m.Limits.Bounds(m.Usage), Nearest: m.Limits.Nearest(m.Usage), SizeLimit: m.Limits.SizeLimit(m.Usage),
		Rooms: map[raft.NodeID]raft.Room{}, Exhausted: m.Exhausted}
	refused := c.Own.Refused
	for _, x := range st.Config.Members {
		room, _ := c.Room(x.ID)
		if r.Rooms[x.ID] = room; room.Paused != 0 && !room.Damaged || c.Lacks(&m.Limits, x.ID) {
			r.Lacking = append(r.Lacking, x.ID)
		}
		refused = max(refused, room.Refused)
	}
	m.Exhausted = false // which concerns this member alone
	r.Full = m.Full(refused)
	return r
}

// Alarms returns the members for which etcd's alarm NOSPACE is on: those that lack room, and those whose
// limit is reached.
func (s *Service) Alarms() []raft.NodeID {
	r := s.Space()
	ids := r.Lacking
	if r.Full {
		ids = append(ids, r.Nearest.Member)
		for id, room := range r.Rooms {
			if r.Nearest.Kind == capacity.Disk && room.Disk != 0 && room.Disk <= r.Nearest.Bytes {
				ids = append(ids, id)
			}
		}
	}
	if st := s.State(); r.Exhausted || st.LogFull && st.SnapshotFailed {
		ids = append(ids, s.cfg.Self)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// SpaceShort reports whether this member refuses puts for lack of space, or is about to.
func (s *Service) SpaceShort() bool {
	r := s.Space()
	return r.Full || r.Exhausted || s.cfg.Node.Brief().NoRoom && !r.Rooms[s.cfg.Self].Damaged
}

// Quota returns the size at which the store is full, or 0 if there is no limit.
func (s *Service) Quota() int64 {
	m := s.learn()
	return m.Limits.SizeLimit(m.Usage)
}

// originOf names a limit for the log.
func originOf(st *State, b capacity.Bound) string {
	if b.Kind == capacity.Quota {
		return "--quota-backend-bytes"
	}
	return "the " + string(b.Kind) + " of " + st.Named(b.Member).Name
}

// contents names for the log what can be deleted from the store.
func (s *Service) contents() string {
	what := "keys"
	s.View(func(st *store.Store) {
		if st.Tree().Nodes() > 0 {
			what = "ZooKeeper's nodes or keys"
		}
	})
	return what
}

// spaceLog is what the log has been told about space.
type spaceLog struct {
	warned    int    // how many of spaceWarnings the store has passed
	origin    string // of the last quota that this member has put in force
	lacking   []raft.NodeID
	exhausted bool
}

// renewed logs a new quota, unless it only follows the same memory or disk.
func (t *spaceLog) renewed(s *Service, st *State, m *capacity.Member, quota int64) {
	b := m.Limits.Nearest(m.Usage)
	if origin := originOf(st, b); origin != t.origin || b.Kind == capacity.Quota && quota == b.Bytes {
		t.origin = origin
		s.cfg.Log.Info("this leader has set the quota of the store", "bytes", quota, "origin", origin, "before", m.Usage.Quota)
	}
}

// update logs what has changed.
func (t *spaceLog) update(s *Service, st *State) {
	r, log := s.Space(), s.cfg.Log
	passed := 0
	for _, percent := range spaceWarnings {
		if b := r.Nearest; b.Bytes > 0 && b.Used >= b.Bytes/100*percent {
			passed++
		}
	}
	switch b := r.Nearest; {
	case st.NoRoom: // the store of a paused member is outdated
	case passed > t.warned:
		t.warned = passed
		log.Warn(fmt.Sprintf("the store has reached %d %% of its quota, and puts are refused at 100 %%: delete %s, compact the history, or raise the limit", spaceWarnings[passed-1], s.contents()),
			"bytes", b.Used, "limit", b.Bytes, "origin", originOf(st, b))
	case passed == 0 && t.warned > 0: // and not before, since the size may rise and fall around a mark
		t.warned = 0
		log.Info("the store has room again", "bytes", b.Used, "limit", b.Bytes)
	}
	for _, m := range st.Config.Members {
		switch room, now := r.Rooms[m.ID], slices.Contains(r.Lacking, m.ID); {
		case now == slices.Contains(t.lacking, m.ID):
		case now:
			log.Warn("a member lacks room for the store and has paused; it continues once you delete "+s.contents()+" and compact, or give it more disk or memory",
				"member", m.Name, "disk_limit", room.Disk, "memory_limit", room.Memory)
		default:
			log.Info("a member continues after its pause, since it has room or the majority needs it", "member", m.Name)
		}
	}
	switch limit := s.memory.limit; {
	case r.Exhausted && !t.exhausted:
		log.Warn("the memory is used up before the quota, so puts are refused: delete "+s.contents()+" and compact, or restart this server", "limit", limit.Bytes, "origin", limit.Origin)
	case t.exhausted && !r.Exhausted:
		log.Info("there is memory for puts again")
	}
	t.lacking, t.exhausted = r.Lacking, r.Exhausted
}
