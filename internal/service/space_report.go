package service

import (
	"slices"

	"veche/internal/consensus/capacity"
	"veche/raft"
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

// Scarcest returns the kind of limit at which this member refuses puts first.
func (s *Service) Scarcest() capacity.Kind {
	m := s.room.current()
	return m.Scarcest()
}
