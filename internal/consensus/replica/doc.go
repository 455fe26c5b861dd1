// Package replica drives the Raft cores of a process, one turn at a time: what has happened
// goes in, and what is to be done comes out. It has no clock, network, lock or goroutine.
//
// A Loop owns the groups. Its Inbox collects what has happened. Turn passes that to the
// cores and returns the Effects: what is to be written, sent and applied. On a server
// package host carries them out with goroutines; the simulator does it in virtual time.
//
// The path of a command:
//
//	Inbox.Propose → Loop.Turn → Effects.Records → Log ⇒ Persisted
//	                          → Effects.Send    → Network ⇒ Receive
//	                          → Effects.Apply   → Applier → Completion → reply
//
// A member that lacks entries which the leader has cut from its log gets a snapshot. Its
// core returns Output.Fetch. Its Group then requests the file from the leader's Group chunk
// by chunk (snapshot_fetch.go, snapshot_serve.go). On both sides a Keeper reads and writes
// the files. Once the file is complete, checked and durable, the core returns
// Output.Restore, and a batch makes the Applier restore the state from it.
//
//	Fetch → KindSnapshotFetch → Effects.Snapshots → Keeper ⇒ Kept
//	      ← KindSnapshotChunk ← Effects.Send ←
//	Effects.Snapshots → Keeper ⇒ Kept → InputInstalled → Effects.Apply (Restore)
//
// A file may refer to data beside it; see annex.go. mend.go has what happens if those are damaged.
//
// Every command is stamped by the member that accepts it: (member, boot, sequence). Until
// it has ended, it is sent again to each new leader with the same stamp. The session table,
// which is replicated with the state machine, applies a command only if it is later than the
// last one of its member. So a command survives a crash of the leader and is applied
// exactly once, and the commands of a member are applied in their order.
//
// Applied entries may leave memory, and are read from the log again when something needs them; see unload.go.
//
// Members that have applied the same entries compare digests of their data; see digest.go.
//
// The package must never end a request twice, acknowledge a command that was not applied,
// or report a command as refused while a copy of it may be in some log.
//
// Start reading with loop.go (one turn), command.go and forward.go (a command until it is
// committed), apply.go and duplicates.go (exactly once).
//
// # Applying entries
//
// Replicas compare digests of their log and state four times a second, since Raft itself does not notice when they
// diverge. A member that differs from a majority stops. The hash, XXH64, detects only accidents, and is part of the
// data format.
//
// If applying an entry crashes the servers, a change of the configuration skips that entry (raft/skip.go).
// Configurations are already committed, saved in snapshots and made one at a time. So all members skip the same
// entries, without a further mechanism.
//
// # Snapshots
//
// A snapshot is due when the log has grown as large as the last snapshot. So a larger store does not write more
// bytes for each put. That threshold is at least --snapshot-bytes, and otherwise at most three eighths of
// --max-log-bytes. Little memory or a small disk lowers it. A restart may have to replay that much log.
//
// Work in the background rests for up to four fifths of the time (internal/sys/pace), so that requests get the disk
// and the processor in between. That concerns snapshots and new segments of the log. Each stops resting when
// something waits for it, and a snapshot also when the log grows quickly. A catch-up does not rest, since the
// cluster tolerates one failure fewer until it ends.
package replica
