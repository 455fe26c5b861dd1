package monitor

import (
	"slices"

	"veche/internal/consensus/capacity"
	"veche/internal/service"
	"veche/internal/service/api"
)

// spaceReports returns the limits of the store and the members that lack room, for /status.
func spaceReports(st *service.State, r service.SpaceReport) (limits []api.LimitReport, lacking []api.RoomReport) {
	for _, b := range r.Bounds {
		if b.Bytes != 0 {
			limits = append(limits, api.LimitReport{Name: string(b.Kind), Used: b.Used, Max: b.Bytes, Member: st.Named(b.Member), Full: r.Full && b == r.Nearest, Cramped: b.Cramped()})
		}
	}
	for _, id := range r.Lacking {
		lacking = append(lacking, api.RoomReport{Member: st.Named(id), Memory: r.Rooms[id].Memory, Disk: r.Rooms[id].Disk})
	}
	return limits, lacking
}

// fullDisks returns the members whose disks are full, if puts are refused because of that.
func fullDisks(st *service.State, r service.SpaceReport) (full []api.Named) {
	for _, m := range st.Config.Members {
		if room := r.Rooms[m.ID]; r.Full && r.Nearest.Kind == capacity.Disk && !room.Silent && room.Disk != 0 && room.Disk <= max(r.Nearest.Bytes, r.Nearest.Used) {
			full = append(full, st.Named(m.ID))
		}
	}
	return full
}

// noSpaceCause returns why this member refuses puts that the limits of the store allow, or "".
func noSpaceCause(st *service.State, r service.SpaceReport) string {
	switch {
	case st.LogFull && st.SnapshotFailed:
		return "its Raft log is full, since it cannot save a snapshot: remove the cause that it logs"
	case st.LogFull:
		return "its Raft log is full until the next snapshot is saved: wait, or write more slowly"
	case r.Exhausted:
		return service.ExhaustedText
	}
	return ""
}

// space has the limits of the store, and the room of each member.
func (g gatherer) space(r service.SpaceReport) {
	g.gauge("etcd_server_quota_backend_bytes", "The etcd_mvcc_db_total_size_in_bytes at which puts are refused; 0 if there is none. Once half of veche_store_resident_bytes_max is used, it is at most the size at which all will be.", float64(r.SizeLimit))
	for _, b := range r.Bounds {
		if b.Kind == capacity.Memory {
			g.gauge("veche_store_resident_bytes",
				"The part of etcd_mvcc_db_total_size_in_bytes that counts towards the memory limit: all but the large values.",
				float64(b.Used))
			g.gauge("veche_store_resident_bytes_max", "The limit of veche_store_resident_bytes, which follows from the memory; 0 if there is none.", float64(b.Bytes))
		}
		g.gauge("veche_store_limit_used_bytes", "The part of the store that counts against a limit: quota, memory or disk.", float64(b.Used), "limit", string(b.Kind))
		g.gauge("veche_store_limit_bytes", "A limit of the store, with the member that sets it; 0 if there is none.", float64(b.Bytes), "limit", string(b.Kind), "member", api.ID(b.Member).String())
	}
	for id, room := range r.Rooms {
		member, lacks := api.ID(id).String(), 0.0
		if slices.Contains(r.Lacking, id) {
			lacks = 1
		}
		g.gauge("veche_member_disk_capacity_bytes", "The size of the store that a member's disk allows; 0 if that is not known.", float64(room.Disk), "member", member)
		g.gauge("veche_member_lacks_room",
			"1 while a member lacks room for the store. It does not help to commit writes then.",
			lacks, "member", member)
	}
}
