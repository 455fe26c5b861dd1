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
// docs/design/capacity.md has the reasons.
package capacity
