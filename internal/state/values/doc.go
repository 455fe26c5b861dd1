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
// # Reasons
//
// The index of keys stays in memory, and large values go to Pebble. Pebble keeps them in blob files, apart from
// their ids. This writes fewer bytes than values in Pebble's tables or in a B-tree would, because a compaction
// rewrites only the ids. A snapshot flushes Pebble, and saves only what is in memory.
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
package values
