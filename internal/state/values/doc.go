// Package values keeps the large values of a member's store in an Engine. It verifies what it reads,
// repairs what is damaged, frees what is no longer needed, and passes values to members that catch up.
//
// The Raft log is the only write-ahead log. The Engine may lose all that was put since the last
// checkpoint, since a restart applies those commands again. The id of a value includes its hash, so a
// put never destroys another value.
//
// Start reading with disk.go. collect.go frees values, slow_hold.go limits what slow readers keep, and transfer.go
// sends values. damage.go notes damaged values, mend.go and verdict.go repair them, and scrub.go looks for them.
// last_copy.go keeps a snapshot from replacing the only copy of one. shed.go frees the memory of the first values.
// pages.go keeps the other values of the history in a file.
//
// # The log and the values
//
// One log holds all writes, with one sync for each batch. Veche has its own implementation, which saves CPU time, and
// can tell corruption from a write that a crash has interrupted. A failed sync stops the server. Only the end of the
// log also stays in memory (raft/unload.go).
//
// A snapshot is due when the log has grown as large as the last snapshot. So a larger store does not write more bytes
// for each put. That threshold is at least --snapshot-bytes, and otherwise at most three eighths of --max-log-bytes.
// Little memory or a small disk lowers it. A restart may have to replay that much log.
//
// The index of keys stays in memory, and large values go to Pebble (internal/state/values). Pebble keeps them in blob
// files, apart from their ids. This writes fewer bytes than values in Pebble's tables or in a B-tree would, because a
// compaction rewrites only the ids. A snapshot flushes Pebble, and saves only what is in memory.
//
// Work in the background rests for up to four fifths of the time (internal/sys/pace), so that requests get the disk
// and the processor in between. That concerns snapshots and new segments of the log. Each stops resting when something
// waits for it, and a snapshot also when the log grows quickly. A catch-up does not rest, since the cluster tolerates
// one failure fewer until it ends.
//
// Followers fetch snapshots, and can resume (raft/snapshot.go). A follower then fetches only the values that it lacks,
// since fetching a whole store could take longer than the leader can keep its log.
//
// # Damage
//
// A member repairs a damaged value from any other member. The index has each value's hash, so any copy can be checked,
// and a repair needs no entry in the log (mend.go).
//
// Only a committed entry makes a value lost (internal/state/store/lost.go). If a command failed on one member because
// of that member's damage, the replicas would differ. So the member pauses, and asks the others for the value. If none
// has it and the command compares it by order, all skip the entry.
//
// Replaying the log must not need a lost value, or a restart would undo acknowledged writes. Only a comparison by
// order needs more than the hash, so each member notes its outcome in a file (internal/state/store/order_notes.go). A
// note in the entry itself would be a new format, and ordinary use would then close the way back to an earlier
// release.
//
// The scrub reads with O_DIRECT (internal/sys/uncached). Dropping a file from the kernel's cache instead could discard
// the last intact copy of a value.
//
// A damaged log is written anew from memory (wal/renew.go). Entries that have left memory are read again first,
// or else replaced by a snapshot. That could not replace the others, since it holds only committed entries. Writes wait
// for the copy.
//
// The file of pages is not repaired. It has only copies of what the snapshot and the log have, so a member that finds
// it damaged stops, and its next start rebuilds it.
//
// # Lost values
//
// A value is lost once every member has reported that it has no intact copy. A request that reads, compares or
// keeps it fails with DataLoss, and a watch that needs it is canceled as by a compaction. Puts, deletes and reads
// of keys alone succeed.
//
// A transaction may compare a value with < or >. Each member notes the outcome in its file comparisons, which keeps
// the latest 262,144 notes. If no member has the value or the note, the transaction is skipped, after a restart
// even if it was acknowledged.
//
// On Linux the scrub reads past the kernel's cache, but a cache in ZFS or in the device can still hide damage.
// Rewriting a damaged log needs room for a copy, and a log under 1 GiB.
package values
