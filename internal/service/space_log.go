package service

import (
	"fmt"
	"slices"

	"veche/internal/consensus/capacity"
	"veche/raft"
)

// ExhaustedText explains SpaceReport.Exhausted.
const ExhaustedText = "the server has used up its memory, although the store is within its limits: restart it, give it more memory, or make the store smaller"

// spaceLog is what the log has been told about space.
type spaceLog struct {
	warned    [3]int // for each of SpaceReport.Bounds, the highest pressure that was logged
	origin    string // of the last quota that this member has put in force
	lacking   []raft.NodeID
	exhausted bool
}

// renewed logs a new quota, unless it only follows the same memory or disk.
func (t *spaceLog) renewed(s *Service, st *State, m *capacity.Member, quota int64) {
	b := m.Limits.Nearest(m.Usage)
	if origin := originOf(st, b); origin != t.origin || b.Kind == capacity.Quota && quota == b.Bytes {
		t.origin = origin
		s.cfg.Log.Info("this leader has limited the size of the store", "bytes", quota, "origin", origin, "before", m.Usage.Quota)
	}
}

// update logs what has changed.
func (t *spaceLog) update(s *Service, st *State) {
	r, log, tree := s.Space(), s.cfg.Log, s.HasTree()
	for k, b := range r.Bounds {
		switch now := pressure(b); {
		case st.NoRoom: // the store of a paused member is outdated
		case now > t.warned[k]:
			t.warned[k] = now
			log.Warn(useText(b)+": "+b.Remedy(st.Named(b.Member).Name, tree), "bytes", b.Used, "limit", b.Bytes, "origin", originOf(st, b))
		case now == 0 && t.warned[k] > 0 && !r.Full: // and not before, since the size may rise and fall around a mark
			t.warned[k] = 0
			log.Info("the store has room again within its "+limitName(b), "bytes", b.Used, "limit", b.Bytes)
		}
	}
	for _, m := range st.Config.Members {
		switch room, now := r.Rooms[m.ID], slices.Contains(r.Lacking, m.ID); {
		case now == slices.Contains(t.lacking, m.ID):
		case now:
			log.Warn("a member lacks room for the store and has paused"+pauseAdvice(&r, m, tree), "member", m.Name, "disk_limit", room.Disk, "memory_limit", room.Memory)
		default:
			log.Info("a member continues after its pause, since it has room or the majority needs it", "member", m.Name)
		}
	}
	switch limit := s.memory.limit; {
	case r.Exhausted && !t.exhausted:
		log.Warn("puts are refused, since "+ExhaustedText, "limit", limit.Bytes, "origin", limit.Origin)
	case t.exhausted && !r.Exhausted:
		log.Info("there is memory for puts again")
	}
	t.lacking, t.exhausted = r.Lacking, r.Exhausted
}

// pressure returns how many marks the store has passed: those of spaceWarnings, and the limit itself.
// A cramped disk then counts as one more, since it has another remedy.
func pressure(b capacity.Bound) (marks int) {
	switch {
	case isSpent(b) && b.Cramped():
		return len(spaceWarnings) + 2
	case isSpent(b):
		return len(spaceWarnings) + 1
	}
	for _, percent := range spaceWarnings {
		if b.Bytes > 0 && b.Used*100/b.Bytes >= percent {
			marks++
		}
	}
	return marks
}

// isSpent reports whether nothing is left of a limit. The lowest is one byte, since 0 means that there is none.
func isSpent(b capacity.Bound) bool { return b.Room() <= 1 }

// useText says how much of a limit is used.
func useText(b capacity.Bound) string {
	if isSpent(b) {
		return "the store has no room within its " + limitName(b) + ", so puts are refused"
	}
	return fmt.Sprintf("the store has reached %d %% of its %s, and puts are refused at 100 %%", b.Used*100/b.Bytes, limitName(b))
}

// pauseAdvice returns clauses on what a paused member lacks.
func pauseAdvice(r *SpaceReport, m raft.Member, tree bool) (text string) {
	var u capacity.Usage
	for _, room := range r.Rooms { // this member may be the one whose store is outdated
		if !room.Silent {
			u.Size, u.Resident = max(u.Size, room.Size), max(u.Resident, room.Resident)
		}
	}
	for _, b := range capacity.Outgrown(r.Rooms[m.ID].Memory, r.Rooms[m.ID].Disk, u) {
		text += "; its " + string(b.Kind) + " is short: " + b.Remedy(m.Name, tree)
	}
	if text == "" {
		return "; if that lasts, veche status says what it needs"
	}
	return text
}

func limitName(b capacity.Bound) string {
	if b.Kind == capacity.Quota {
		return "quota"
	}
	return string(b.Kind) + " limit"
}

// originOf says what sets a limit.
func originOf(st *State, b capacity.Bound) string {
	if b.Kind == capacity.Quota {
		return "--quota-backend-bytes"
	}
	return "the " + string(b.Kind) + " of " + st.Named(b.Member).Name
}
