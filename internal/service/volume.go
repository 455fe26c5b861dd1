package service

import (
	"context"
	"slices"
	"time"

	"veche/raft"
	"veche/store"
)

// A member that keeps values on disk refuses its clients' puts while its file system is nearly full, so
// that there is still room to delete them. If its own data have filled that, it also reports the
// capacity diskFull, and the leader lets the store grow no further. Else the others would fill the rest.
// Files of other programs stop no more than one member.

// diskFull is the capacity of a member whose data have filled its disk.
const diskFull = 1

// A Volume is the file system of a data directory.
type Volume interface {
	// Space returns the free bytes and the size of the file system; both are 0 if they are not known.
	Space() (free, total int64)
	// Used returns the size of the member's files, and of those with its large values.
	Used() (all, values int64)
}

// WatchVolume makes a Machine with a disk keep room on a Volume. It must be called before the host starts.
// fixedDefault is not 0 if the member's quota is only a default, which follows the Volume; it is the default of
// earlier releases then.
func WatchVolume(m *Machine, v Volume, fixedDefault int64) {
	m.room.volume, m.room.fixedDefault = v, fixedDefault
}

// reportedCapacity returns the capacity to send to the leader.
func (r *room) reportedCapacity() int64 {
	if r.diskFilled.Load() {
		return diskFull
	}
	return r.capacityNow()
}

// silent reports whether this member leads, and has not heard from another for silentAfter.
func silent(st *State, id raft.NodeID) bool {
	return slices.ContainsFunc(st.Peers, func(p raft.PeerStatus) bool {
		return p.ID == id && id != st.Self && time.Duration(st.Now-p.LastContact) > silentAfter
	})
}

// setting returns the quota that this member wants if memory and disks allow it.
func (sp *Space) setting(st *State, u usage) int64 {
	fixed := sp.s.room.fixedDefault
	older := func(m raft.Member) bool { return m.Level != 0 } // else it has never started
	switch {
	case fixed == 0:
		return sp.quota
	case !st.Config.Allows(raft.LevelFloor) && slices.ContainsFunc(st.Config.Below(raft.LevelFloor), older):
		return fixed // they keep all in memory, and do not tell how much they have
	case u.size > sp.quota/4*3: // an election does not take away what a larger disk has allowed
		sp.highest = max(sp.highest, u.quota)
		return max(sp.quota, sp.highest)
	}
	return sp.quota
}

// checkDisk makes this member refuse puts while its disk is nearly full. It returns how many bytes may be
// written until then, or 0 if that is not known or too late.
func (sp *Space) checkDisk(u usage, spills bool) int64 {
	s, r := sp.s, sp.s.room
	if r.volume == nil || !spills && !s.disk.InUse() {
		r.diskShort.Store(false)
		r.diskFilled.Store(false)
		return 0 // a snapshot that does not fit fills the log, which refuses writes
	}
	free, total := r.volume.Space()
	was, margin := r.diskShort.Load(), min(diskMargin, total/4)
	// A checkpoint writes the resident part, and the large values that are only in memory.
	needed, large := margin+u.resident, u.size-u.resident
	if was {
		needed += margin / 8 // so that the log's segments do not end and begin the alarm in turn
	}
	var own int64
	if total != 0 && free < needed+min(large, r.shares.Values) {
		var values int64
		own, values = r.volume.Used()
		needed += min(max(large-values, 0), r.shares.Values)
	}
	short := total != 0 && free < needed
	r.diskShort.Store(short)
	r.diskFilled.Store(short && own > (total-free)/2)
	switch {
	case short && !was:
		s.cfg.Log.Warn("the disk is nearly full, so puts are refused: free space on it, or delete keys and compact", "free", free, "needed", needed, "data", own)
	case was && !short:
		s.cfg.Log.Info("the disk has room for puts again", "free", free)
	}
	return max(free-needed, 0)
}

// FreeGarbage begins to free the disk space of all values that compactions have discarded, however few they are.
// It reports whether there were any that nothing was freeing yet.
func (s *Service) FreeGarbage(ctx context.Context) bool {
	if !s.disk.Hurry() {
		return false
	}
	// The checkpoint for that is written after the next command. If this one fails, it is a later one.
	_, _, _ = s.propose(ctx, store.EncodeTxn(nil, &store.Txn{}))
	return true
}
