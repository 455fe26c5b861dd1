package capacity

import (
	"math"

	"veche/raft"
)

const (
	// Writes wait roomTimeout for a renewal of the quota or for garbage to be freed, and LogTimeout for
	// room in a full log: a slow disk saves a gigabyte in that time. After that they are refused at once,
	// until one has succeeded.
	roomTimeout = 5 * raft.Second
	LogTimeout  = 10 * raft.Second
	// fallsAfter is how long the disk must allow less before its lasting limit falls.
	fallsAfter = 2 * raft.Second
	// refusalLasts is how long a refused write keeps the alarm on, unless room for it comes earlier.
	refusalLasts = 60 * raft.Second
	// Below a part of a limit, the alarm is on although no write was refused.
	alarmParts  = 16
	smallestPut = 145
	// A store that has shrunk by one of shrunkParts without a compaction is worth a snapshot, if the disk is short.
	shrunkParts = 16
	// The writes that are under way may have one of pendingParts of the disk.
	pendingParts = 128
)

// A Member is the state of the rules on one member. Its owner keeps the exported fields up to date.
type Member struct {
	// Setting is the member's quota. Memory and MemoryNow are those of raft.Room.
	Setting, Memory, MemoryNow int64
	// LogMax limits the log on a large disk, and RequestMax a request.
	LogMax, RequestMax int64
	// Deleted is store.Store.DeletedSize. The shares allow for as much again as the store, so it counts
	// only if it is more.
	Deleted int64
	// Exhausted means that the process has used up its memory, although the store is within its limit.
	Exhausted bool
	Usage     Usage
	Limits    Limits // see Learn

	led       bool // it has known a leader. Before, Usage may lack most of the log.
	anyLeader bool // Limits hold whoever leads

	volume        Volume
	disk, diskNow int64     // as in raft.Room
	diskAt        raft.Time // when disk was set
	fallsTo       int64     // the highest limit that was measured since
	tight         bool
	written       int64 // the growth that was taken since the volume was measured

	pending   Growth    // the growth of this member's writes that are under way
	waiting   bool      // writes have found no room, and none has succeeded since
	waitsFrom raft.Time // the first of them
	waitedAt  raft.Time // the last of them
	refused   int64     // see raft.Room
	refusedAt raft.Time
	tidied    int64 // the compaction for which Tidies was true
	peak      int64 // the largest size since then, or since the last compaction
}

// Learn updates the limits.
func (m *Member) Learn(c *Cluster) {
	m.Limits, m.led = c.Limits(m.Usage.Quota), m.led || c.Leader != 0
	m.anyLeader = m.led && c.agrees()
}

// Measure records a new measurement of the member's volume. The lasting limit falls only after a while,
// since a file that was removed may still take space. Until then, writes wait.
func (m *Member) Measure(v Volume, now raft.Time) {
	lasting, reachable := v.Capacity(m.Usage, m.LogMax)
	m.volume, m.written, m.diskNow = v, 0, reachable
	m.tight = reachable < lasting || lasting != 0 && m.Usage.Size >= lasting
	if m.fallsTo = max(m.fallsTo, lasting); lasting >= m.disk || now-m.diskAt >= raft.Time(fallsAfter) {
		m.disk, m.diskAt, m.fallsTo = m.fallsTo, now, 0
	}
}

// Room returns the report of the member, but for raft.Room.Paused.
func (m *Member) Room(now raft.Time) raft.Room {
	if now-m.refusedAt > raft.Time(refusalLasts) || m.fits(Growth{Bytes: m.refused}) {
		m.refused = 0
	}
	return raft.Room{Quota: m.Setting, Memory: m.Memory, MemoryNow: m.MemoryNow, Disk: m.disk, DiskNow: m.diskNow,
		Size: max(m.Usage.Size, m.Deleted), Resident: max(m.Usage.Resident, m.Deleted), Refused: m.refused}
}

// A Growth is the most by which a write makes the store larger.
type Growth struct {
	// Bytes count against all limits. Kept are the large values that its puts keep, which go to disk
	// however many they are.
	Bytes, Kept int64
	// Leased means that all of it ends with a client lease, as the writes of an election do.
	Leased bool
}

// GrowthOf returns the Growth of a command in a store with a disk for its values. counted is the result of
// store.Command.Growth, and size and large are those of store.Store.GrowthOf.
func GrowthOf(counted, size, large int64) Growth {
	kept := max(min(large, size-counted), 0)
	return Growth{Bytes: size - kept, Kept: kept}
}

// allows reports whether the lasting limits let the store grow by that much.
func (m *Member) allows(g Growth) bool {
	l, u := &m.Limits, &m.Usage
	return !m.Exhausted && g.Bytes <= min(l.Memory.Left(u.Resident), Limit{Bytes: m.MemoryNow}.Left(u.Resident)) &&
		g.Bytes+g.Kept <= min(l.Quota.Left(u.Size), l.Disk.Left(u.Size)-m.forElections(g))
}

// fits reports whether the store can grow by that much at once.
func (m *Member) fits(g Growth) bool {
	return m.allows(g) && g.Bytes <= Limit{Bytes: m.Usage.Quota}.Left(m.Usage.Size) && g.Bytes+g.Kept <= m.Limits.DiskNow.Left(m.Usage.Size)
}

// An Action is what to do with a write.
type Action uint8

// The actions. A write that is accepted holds its room until Member.Release.
const (
	Accept Action = iota
	Wait
	Refuse
)

// Admit decides about a write that may grow the store. It refuses the write only if current is
// true, which means that Usage includes all that was acknowledged before the write.
//
// The quota is the setting of the leader, which is 0 if none is known. If all members have the same setting,
// a write need not wait for an election to end, and can be committed with the new leader's first entry.
func (m *Member) Admit(g Growth, leader raft.NodeID, current bool, now raft.Time) Action {
	known := leader != 0 && leader == m.Limits.Leader
	all := Growth{m.pending.Bytes + g.Bytes, m.pending.Kept + g.Kept, g.Leased}
	// The reserve must be able to take the writes under way, if other files fill the disk at this moment.
	crowded := m.disk != 0 && m.pending.Bytes+m.pending.Kept > m.volume.Available()/pendingParts
	switch {
	case (known || m.anyLeader) && m.fits(all) && !crowded:
		m.pending = all
		return Accept
	case !current || !known || m.fits(g): // the writes under way may need less than they hold
		return Wait
	case m.allows(g) && m.roomComes(g) && m.Waits(roomTimeout, now):
		return Wait
	}
	if bytes := g.Bytes + g.Kept; bytes <= 2*m.RequestMax { // else one small transaction could raise the alarm at will
		m.refused, m.refusedAt = max(m.refused, bytes), now
	}
	return Refuse
}

// roomComes reports whether the quota in force is about to rise, or garbage to be freed.
func (m *Member) roomComes(g Growth) bool {
	_, due := m.Limits.Renewal(m.Usage)
	return due || g.Bytes+g.Kept > m.Limits.DiskNow.Left(m.Usage.Size)
}

// Waits notes that a write has found no room, which is about to come. It reports whether the write may wait.
func (m *Member) Waits(timeout raft.Duration, now raft.Time) bool {
	if !m.waiting || now-m.waitedAt > raft.Time(timeout) {
		m.waiting, m.waitsFrom = true, now
	}
	m.waitedAt = now
	return now-m.waitsFrom < raft.Time(timeout)
}

// Release ends a write that Admit has accepted. If the store has taken it, applied is true.
func (m *Member) Release(g Growth, applied bool) {
	m.pending = Growth{Bytes: m.pending.Bytes - g.Bytes, Kept: m.pending.Kept - g.Kept}
	m.waiting = m.waiting && !applied
}

// A Store tells by how much a command makes it grow; see store.Store.
type Store interface {
	GrowthAtMost(command []byte) (size, small int64)
	GrowthBy(command []byte) (size, large int64)
}

// Takes reports whether the member applies a committed command to its store, or pauses before it.
func (m *Member) Takes(l *Limits, st Store, command []byte) bool {
	u, own := m.Usage, raft.Room{Memory: m.Memory, Disk: m.disk}
	// Values that stay in memory take no disk yet. But the log does, and the last of the reserve must be enough for it.
	comfortable := func(large int64) bool {
		return large <= u.Headroom && m.Spare(true) > 0 || large <= m.Spare(false)-u.Copy
	}
	size, small := st.GrowthAtMost(command)
	if size == 0 || !beyond(own.Disk, u.Size+size) && !beyond(own.Memory, u.Resident+small) && comfortable(size) {
		return true
	}
	switch size, large := st.GrowthBy(command); {
	case size == 0:
		return true
	case l.dispensable && l.Lacks(own, u.Size+size, u.Resident+size-large):
		return false
	case comfortable(large):
		return true
	case l.othersNow.Left(u.Size) >= size:
		return false
	case m.led && !l.leads && m.Spare(true) <= 0: // only a pause keeps the leader's further entries out of the log
		return false
	default: // the values are in the log as well
		return large <= u.Headroom || m.written+2*large <= m.Spare(true)
	}
}

// Note records the usage after a change of the store. Growth counts against the free space until that is
// measured again.
func (m *Member) Note(u Usage) {
	m.written += max(u.Size-m.Usage.Size, 0)
	if m.peak = max(m.peak, u.Size); u.Compacted != m.Usage.Compacted {
		m.peak = u.Size
	}
	m.Usage = u
}

// Spare returns how many bytes of values and snapshots the member can still write beside its fixed shares.
// A member that the majority needs uses those too, except for the last of its reserve.
func (m *Member) Spare(needed bool) int64 {
	switch v := m.volume; {
	case m.disk == 0:
		return math.MaxInt64
	case needed:
		return v.Free - max(v.Shares(m.LogMax).Reserve/2, v.leanLast(m.Usage)) - m.written
	case v.Lean && beyond(m.disk, m.Usage.Copy): // its own snapshot must not keep out the smaller one that replaces it
		return max(v.spare(m.LogMax)-v.Temporary, min(v.Free/2, m.disk)) - m.written
	default:
		return v.spare(m.LogMax) - v.Temporary - m.written
	}
}

// Pages returns how much of the disk the values of the history may take. They return to memory when that falls, so
// they get half of what nothing else has a claim on, and lower no limit. A lean member holds no such space.
func (m *Member) Pages() int64 {
	switch v := m.volume; {
	case v == Volume{}:
		return math.MaxInt64
	case v.Lean:
		return 0
	default:
		return max(v.spare(m.LogMax)-v.Temporary-v.NextSnapshot(m.Usage), 0) / 2
	}
}

// Stale reports whether the store has grown so much that the volume should be measured again.
func (m *Member) Stale() bool {
	return m.disk != 0 && m.written > m.volume.Shares(m.LogMax).Reserve/8
}

// LogLimit returns the limit of the log that the disk allows, or 0 if LogMax is the lower one.
func (m *Member) LogLimit() int64 {
	share := min(m.volume.Shares(m.LogMax).Log, (m.volume.Log+m.volume.Free)/4)
	if m.volume.Lean {
		share = min(share, coarse(m.Usage.Size))
	}
	if limit := max(share, 2*m.RequestMax); m.disk != 0 && limit < m.LogMax {
		return limit
	}
	return 0
}

// Reserve returns the size that the reserve file should have. It makes up for a log whose files are still small,
// since entries keep arriving until the leader has heard of a full disk.
func (m *Member) Reserve() int64 {
	if m.volume.Lean { // it never holds more than a server would
		server := *m
		server.volume.Lean = false
		return min(m.volume.leanReserve(m.Usage), server.Reserve())
	}
	s := m.volume.Shares(m.LogMax)
	return s.Reserve + m.volume.NextSnapshot(m.Usage) + max(min(s.logFiles(), diskLogBurst)-m.volume.Log, 0)
}

// Tight reports whether the member should free all garbage on its disk.
func (m *Member) Tight() bool { return m.tight }

// Tidies reports, once for each compaction, that a snapshot would free space which the member needs. Deleted nodes of
// ZooKeeper need no compaction, so it also does when the store has shrunk.
func (m *Member) Tidies() bool {
	needs := m.Tight() || m.volume.bloated(m.Usage)
	if !needs || m.tidied == m.Usage.Compacted && m.peak-m.Usage.Size <= m.peak/shrunkParts {
		return false
	}
	m.tidied, m.peak = m.Usage.Compacted, m.Usage.Size
	return true
}

// Full reports whether puts are refused for the whole cluster, or are about to be. refused is the
// largest raft.Room.Refused of all members.
func (m *Member) Full(refused int64) bool {
	for _, b := range m.Limits.Bounds(m.Usage) {
		if b.Bytes != 0 && b.Room() < max(min(b.Bytes/alarmParts, m.RequestMax), smallestPut) {
			return true
		}
	}
	return refused != 0 && !m.fits(Growth{Bytes: refused})
}
