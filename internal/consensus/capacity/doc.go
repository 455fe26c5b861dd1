// Package capacity decides how large the store may grow, so that no member runs out of memory or disk.
// It has no clock, lock or goroutine. Package service measures, waits and proposes, package replica
// carries the members' reports, and internal/sim/space runs these rules with real Raft.
//
// Each member tells all others its raft.Room. From the same reports, all derive the same Limits:
//
//	limit   counts               is set by
//	quota   the store's size     the leader's setting
//	memory  its resident part    the member with the least memory
//	disk    the store's size     the smallest disk that a majority needs
//
// Four rules follow:
//
//  1. A write that may grow the store is admitted if it fits all three limits (Member.Admit). Other
//     writes, such as deletes and compactions, are always admitted.
//  2. The leader keeps the store's replicated quota at the size plus the room that is left
//     (Limits.Renewal). So writes that race for the last room are refused by all members alike.
//  3. A member lacks room if the store is an eighth beyond its own limit, while a majority can hold the
//     store (Limits.Lacks). Such a member pauses (Member.Takes), and sets no limit. It continues when
//     the store fits again.
//  4. A member keeps room on its disk for a second copy of the store (Volume.Capacity). That is what it needs
//     to save a snapshot, to free garbage and to catch up.
//
// An example. Three members have volumes of 160, 400 and 1,000 MiB, on which their stores may reach 49,
// 126 and 324 MiB. The two larger ones are a majority, so puts are refused at 126 MiB. At 55 MiB the
// first member pauses. It fetches a snapshot once deletes and a compaction have brought the store
// back below that size.
//
// Start reading with limits.go and member.go. shares.go and disk_shares.go divide a member's memory and
// disk, holds.go limits what slow readers keep, and lean.go keeps the voter of a steward small.
//
// # Reasons
//
// The least memory limits the cluster, but the smallest disk does not. Other programs fill disks at any time, and one
// of them must not stop all puts. Other programs cannot take a container's memory, so refusing puts is better than
// losing a member. A member that is down still sets the memory limit, so that it can come back.
//
// Pausing changes no result. A paused member applies the same entries later, or a snapshot that contains them. To Raft
// it is a slow member.
//
// A member that the majority needs does not pause for its disk limit, since deletes could not be committed without it.
// It uses the room for its next snapshot, and most of its reserve. It still pauses before a value that its disk cannot
// hold. Its log may fill, since it cannot save a snapshot. So the leader offers it one once the store fits again.
//
// A member that is not needed pauses when half of its reserve is used, even if it leads. Its log would otherwise take
// the rest before its limit falls.
//
// A snapshot may need more room than its file. A leader with much memory keeps its values inside the file, and a
// member with less moves them to its disk. So that member counts them before it accepts the file. If they do not fit,
// it deletes the file and pauses. The leader offers a smaller snapshot as soon as it has one.
//
// Only a new snapshot frees garbage, so that snapshot must be small on a full disk. A store that fits in memory
// normally has its values inside the snapshot. If the disk has garbage and no room for that copy, the snapshot refers
// to the values on disk instead. It then needs room only for itself, and for the values that are not on disk yet.
//
// The values of the history are on disk only while it has room to spare (Member.Pages). The limit of memory still
// counts them, so they can always return there, and the limit of the disk does not.
//
// The reserve is a file, because another program can take all free space between two measurements
// (internal/consensus/reserve). A write that finds the disk full releases a piece of reserve.tmp, and is repeated. A
// failed sync is never repeated, so the reserve helps less on file systems that report a full disk only then, such as
// NFS. It also helps less on those that allocate nothing in advance, such as ZFS.
//
// A voter of veche elect holds a small volume of its own, since each election is a write. Its files and its reserve
// follow the size of the store, so the same rules leave that room to grow on a full disk. A store that it fetches must
// leave 6 MiB for the entries that follow, or half of the room if that is less.
package capacity
