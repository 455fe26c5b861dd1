// Package zkfile reads the snapshots and transaction logs of a stopped ZooKeeper into a tree, and writes a tree as
// a snapshot from which ZooKeeper starts.
//
// It must never change the files that it reads, or return a tree that lacks a write of theirs without saying so.
//
//	member.go    which files a member has, and how far they reach
//	load.go      the order of the work, and the checks of the result
//	snapshot.go  the format of a snapshot, and export.go writes one
//	log.go       the format of a log, and txn.go has that of a transaction
//	replay.go    the pure rules by which transactions change a snapshot
//	digest.go    the comparison with ZooKeeper's own sums
//	loss.go      the faults that an operator may accept
//	adopt.go     what a tree of Veche has in another way
//
// # Reasons
//
// The import is stricter than ZooKeeper where that could lose a write. ZooKeeper takes a record that looks empty or
// unfinished for the end of a log, and only warns of a wrong digest. It can fetch the truth from its leader, and an
// import cannot.
//
// Members that import their own directories agree as after any restore. ZooKeeper's files name no ensemble, so the
// zxid and time of the oldest node stand for it.
//
// The import raises neither the revision nor the zxid, since that would end the sessions.
//
// The export keeps the sessions, although ZooKeeper refuses Veche's passwords. Otherwise it would delete their
// ephemeral nodes at once, while a master may still trust its own.
package zkfile
