// Package store is the replicated state machine of Veche: keys with revisions, as
// etcd's KV service defines them.
//
// Every command that changes something creates one new revision of the store, and the
// store keeps what each key held at every revision since the last compaction:
//
//	revision  command                 a            b
//	       1  (empty store)           -            -
//	       2  put a=x                 x (ver 1)    -
//	       3  txn: put a=y, put b=z   y (ver 2)    z (ver 1)
//	       4  delete a                -            z
//	       5  put a=w                 w (ver 1)    z
//
// The state is in two ordered trees. The first holds the newest version of every key
// that exists; reads of the present use no other. The second holds the past: each
// version that was overwritten or deleted, with the revisions between which it existed.
// A read at revision r returns the versions with mod <= r < until from both trees. So a
// deletion needs no tombstone, and Compact only removes the versions whose until has
// been reached. Each node of a tree summarizes the revisions below it, so that reads skip
// what they do not need; see summary.go.
//
// This package must never use a clock, a disk, a network, randomness, a lock or a
// goroutine, and no result may depend on the order of a map. The same commands in the
// same order have the same results, the same Snapshot and the same Hash on every
// replica. The package imports only packages that keep the same rules.
//
// Range, ReadTxn, Hash, WriteSnapshot and the plain getters may run in parallel with
// each other. So may one Clone. Apply must not run in parallel with anything on the same Store.
//
// A log of changes since the last compaction serves watches; see changes.go.
//
// Leases end by the store's own clock, which replicated Ticks advance; see Ticker.
//
// The past and that log are mostly packed into bytes; see tree_packed.go and changes_packed.go. The values
// of packed versions may leave memory, whatever their size; see shelf.go and range_sort_later.go. Size still
// counts a version as if it were not packed, since all replicas and releases must agree on it.
//
// Large values may be on a disk that the caller provides; see values.go and checkpoint.go. lost.go has the
// rules for damaged ones, and stub.go the forms that stand in for a value.
//
// ZooKeeper's nodes are beside the keys; see znodes.go.
//
// Users and roles decide which commands are executed; see Auth and Store.Permit.
//
// Start reading with store.go, range.go and txn.go. command.go and snapshot.go have the
// two byte formats.
package store
