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
package values
