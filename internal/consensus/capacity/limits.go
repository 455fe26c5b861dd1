package capacity

import (
	"cmp"
	"math"

	"veche/raft"
)

const (
	// A member pauses when the store is one of slackParts beyond its limit. So a member whose
	// disk is only a little smaller than the others' keeps up with a full store.
	slackParts = 8
	// The quota is renewed when the room that it leaves is wrong by one of renewalParts.
	renewalParts = 8
	// FullDisk is the raft.Digest.Capacity with which a member reports a full disk.
	FullDisk = 1
)

// A Limit is a number of bytes and the member that sets it. The zero value is no limit.
type Limit struct {
	Bytes  int64
	Member raft.NodeID
}

// Left returns the distance from used to the limit.
func (l Limit) Left(used int64) int64 { return cmp.Or(l.Bytes, math.MaxInt64) - used }

// Limits are those of a cluster, as one member knows them.
type Limits struct {
	// Leader is the member whose setting Quota is, or 0.
	Leader raft.NodeID
	// Quota and Disk limit the size of the store, and Memory its resident part. DiskNow is below Disk while
	// garbage is freed.
	Quota, Memory, Disk, DiskNow Limit

	// majorityMemory is to Memory what Disk is to the disks, except that silent members count. A member
	// that is needed uses the rest of its disk, but it has no memory to spare.
	majorityMemory Limit
	// majorityDisk is Disk, or what the leader reports if that is more. A member that has paused knows
	// no later members, and one may be cut off from some.
	majorityDisk Limit
	// othersNow is the DiskNow of a majority without this member.
	othersNow Limit
	// dispensable means that the other voters are a majority.
	dispensable bool
	// leads means that this member is the leader.
	leads bool
}

// A Cluster is what a member knows about all members.
type Cluster struct {
	Config       *raft.Configuration
	Self, Leader raft.NodeID
	// Own is the report of this member, and Rooms has those of others.
	Own   raft.Room
	Rooms map[raft.NodeID]raft.Room
}

// Room returns the report of a member, and whether it pauses when it lacks room.
func (c *Cluster) Room(id raft.NodeID) (r raft.Room, pauses bool) {
	if id == c.Self {
		return c.Own, true
	}
	r, pauses = c.Rooms[id]
	return r, pauses
}

// Limits returns the limits of the cluster. quota is the replicated quota that is in force.
func (c *Cluster) Limits(quota int64) Limits {
	l := Limits{
		Leader:         c.Leader,
		Quota:          Limit{c.setting(quota), c.Leader},
		Disk:           c.majority(func(r raft.Room) (int64, bool) { return r.Disk, !r.Silent }),
		DiskNow:        c.majority(func(r raft.Room) (int64, bool) { return r.DiskNow, !r.Silent }),
		majorityMemory: c.majority(func(r raft.Room) (int64, bool) { return r.Memory, true }),
		dispensable:    c.Config.Majority(func(id raft.NodeID) bool { return id != c.Self }),
		leads:          c.Leader == c.Self,
	}
	others := *c
	others.Own = raft.Room{DiskNow: 1}
	l.othersNow = others.majority(func(r raft.Room) (int64, bool) { return r.DiskNow, !r.Silent })
	l.majorityDisk = l.Disk
	if r, known := c.Rooms[c.Leader]; known && c.Leader != c.Self && !r.Silent && l.Disk.Left(r.MajorityDisk) < 0 {
		l.majorityDisk.Bytes = r.MajorityDisk
	}
	l.Memory = Limit{c.Own.MemoryNow, c.Self} // a member that joins is not listed at first
	if c.Lacks(&l, c.Self) {
		l.Memory = Limit{}
	}
	for _, m := range c.Config.Members {
		if r, _ := c.Room(m.ID); r.MemoryNow != 0 && l.Memory.Left(r.MemoryNow) > 0 && !c.Lacks(&l, m.ID) {
			l.Memory = Limit{r.MemoryNow, m.ID}
		}
	}
	return l
}

// setting returns the leader's setting, or the best guess at it.
func (c *Cluster) setting(quota int64) int64 {
	leader, listed := c.Config.Member(c.Leader)
	switch r, reports := c.Room(c.Leader); {
	case reports && !r.Silent:
		return r.Quota
	case c.agrees():
		return c.Own.Quota
	case quota == 0 && listed && (leader.Level == 0 || leader.Level >= raft.LevelRoom):
		return c.Own.Quota // a new cluster, whose first reports are on their way
	case quota == 0 || c.Own.Quota == 0:
		return 0
	}
	return max(quota, c.Own.Quota) // the leader may be about to raise it
}

// agrees reports whether all members have reported the same setting.
func (c *Cluster) agrees() bool {
	for _, m := range c.Config.Members {
		if r, reports := c.Room(m.ID); !reports || r.Quota != c.Own.Quota {
			return false
		}
	}
	return len(c.Config.Members) > 0
}

// majority returns the highest limit that a majority of the voters allows. If the members that count are
// no majority, it is this member's limit.
func (c *Cluster) majority(of func(raft.Room) (bytes int64, counts bool)) Limit {
	limit := func(id raft.NodeID) (Limit, bool) {
		r, _ := c.Room(id)
		bytes, counts := of(r)
		return Limit{bytes, id}, counts
	}
	best, _ := limit(c.Self)
	found := false
	for _, m := range c.Config.Members {
		candidate, counts := limit(m.ID)
		allows := func(id raft.NodeID) bool {
			l, counts := limit(id)
			return counts && l.Left(0) >= candidate.Left(0)
		}
		if counts && (!found || candidate.Left(0) > best.Left(0)) && c.Config.Majority(allows) {
			best, found = candidate, true
		}
	}
	return best
}

// Lacks reports whether a member lacks room for the leader's store.
func (c *Cluster) Lacks(l *Limits, id raft.NodeID) bool {
	r, pauses := c.Room(id)
	leader, known := c.Room(c.Leader)
	if !known {
		leader = c.Own
	}
	return pauses && l.Lacks(r, leader.Size, leader.Resident)
}

// Lacks reports whether a store is too large for a member, and the cluster can do without that member.
func (l *Limits) Lacks(r raft.Room, size, resident int64) bool {
	return beyond(r.Disk, size) && !beyond(l.majorityDisk.Bytes, size) || beyond(r.Memory, resident) && !beyond(l.majorityMemory.Bytes, resident)
}

// Exceeds reports whether a store is too large for a member, whether or not the cluster needs that member.
func Exceeds(r raft.Room, size, resident int64) bool {
	return beyond(r.Disk, size) || beyond(r.Memory, resident)
}

// Needs reports whether no majority has a larger disk than this member, whose limit that is.
func (l *Limits) Needs(disk int64) bool { return !l.dispensable || l.majorityDisk.Left(disk) <= 0 }

// beyond reports whether a limit is exceeded by more than its slack.
func beyond(limit, used int64) bool { return limit != 0 && used-limit > limit/slackParts }

// A Kind names one of the three limits.
type Kind string

// The kinds of limits.
const (
	Quota  Kind = "quota"
	Memory Kind = "memory"
	Disk   Kind = "disk"
)

// A Bound is a limit with its use.
type Bound struct {
	Kind Kind
	Limit
	Used int64
}

// Room returns by how much the store may grow within the bound.
func (b Bound) Room() int64 { return b.Left(b.Used) }

// Bounds returns the three limits with their use.
func (l *Limits) Bounds(u Usage) [3]Bound {
	return [...]Bound{{Quota, l.Quota, u.Size}, {Memory, l.Memory, u.Resident}, {Disk, l.Disk, u.Size}}
}

// Nearest returns the bound that leaves the least room.
func (l *Limits) Nearest(u Usage) Bound {
	all := l.Bounds(u)
	nearest := all[0]
	for _, b := range all[1:] {
		if b.Bytes != 0 && b.Room() < nearest.Room() {
			nearest = b
		}
	}
	return nearest
}

// Renewal returns the replicated quota that leaves the store the room that there is now, and whether
// the leader has to propose it.
func (l *Limits) Renewal(u Usage) (quota int64, due bool) {
	b := l.Nearest(u)
	if now := (Bound{Disk, l.DiskNow, u.Size}); now.Bytes != 0 && now.Room() < b.Room() {
		b = now
	}
	if b.Kind == Quota || u.Quota == 0 || l.Quota.Left(u.Quota) < 0 { // a setting is exact
		quota = b.Bytes + u.Size - b.Used
		return quota, quota != u.Quota
	}
	wanted, left := max(b.Room(), 0), max(u.Quota-u.Size, 0)
	return b.Bytes + u.Size - b.Used, max(wanted-left, left-wanted) > wanted/renewalParts
}

// SizeLimit returns the size at which the store is full, or 0 if there is no limit. etcd's alerts compare
// that with the size. Once half of the memory is used, it is at most the size at which all will be, if the
// data keep their proportions.
func (l *Limits) SizeLimit(u Usage) int64 {
	limit, memory := l.Quota, l.Memory.Bytes
	lower := func(bytes int64) {
		if bytes != 0 && limit.Left(bytes) > 0 {
			limit.Bytes = bytes
		}
	}
	if lower(l.Disk.Bytes); u.Resident > memory/2 {
		lower(int64(float64(u.Size) / float64(u.Resident) * float64(memory)))
	}
	return limit.Bytes
}

// Hurries reports whether history should go before its time: little is left of a limit, and history takes
// much of it. So a retention that does not fit costs old history, and no writes.
func (l *Limits) Hurries(u Usage) bool {
	for _, b := range l.Bounds(u) {
		history := u.History
		if b.Kind == Memory {
			history = u.ResidentHistory
		}
		if b.Bytes != 0 && b.Room() <= b.Bytes/4 && history > 0 && history >= b.Bytes/16 {
			return true
		}
	}
	return false
}
