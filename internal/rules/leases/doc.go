// Package leases has the rules by which client leases are renewed without the log, and still end in time.
//
// A client's first renewal is a store.LeaseKeep. After that, a renewal is a linearizable read whose note
// tells the leader the lease's id. It succeeds if the read finds the lease kept; see Divide. The
// leader's Expirer ends the leases that have fallen silent:
//
//  1. After half a TTL without a note, it commits a LeaseClose. Further renewals go through the log.
//  2. Only when that is applied does it read its notes. A renewal that found the lease kept got its
//     read index before the LeaseClose was committed, and the leader heard its note before that.
//  3. It commits a LeaseLapse, which sets the deadline to a TTL after the last note. The store ignores
//     that for a lease that was renewed after the LeaseClose.
//
// The notes are complete only within one Raft term. So a LeaseClose of another term gets no LeaseLapse,
// and a new leader closes all kept leases at once. Elections thus lengthen an abandoned lease once, by
// about half its TTL. They cannot keep it alive, since a new leader advances the store's clock at once, and then at doubling intervals.
//
// A closed lease needs the disks for its next renewal, and disks often pause one after the other. So if work waits
// at its predecessor, a new leader spares the kept leases. It does not if that one has spared them too, less than a TTL
// ago. So at most two elections lengthen a lease.
//
// The package has no clock, lock or goroutine. Package sim/terms runs it on real Raft.
//
// Start reading with expirer.go.
package leases
