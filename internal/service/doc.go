// Package service is what the service does, whichever protocol asks for it: keys, watches,
// leases, locks and elections, the quota, membership and backups. It returns the store's results,
// and errors of its own, of host and of store; front ends translate both.
//
// It must never import gRPC or etcd, answer a linearizable read from local memory, acknowledge a
// write before it was applied, or let a request exceed its deadline.
//
// Start reading with service.go, and with kv.go and request.go: a request from its arrival to its
// result. The other files are:
//
//	watch.go                   the connection to package watch
//	lease.go renewal.go        leases, and how they are renewed
//	expirer.go                  how the leader ends them
//	claim.go election.go       the queues of locks and elections
//	member_*.go                changes of the membership
//	write.go room.go space*.go writes, and what package capacity needs to admit them
//	history.go                 automatic compaction
//	hash.go backup.go          hashes and backups
//	node.go state_machine.go   the connection to host and store
//
// # Bounds on values
//
// A store can be larger than a server's memory, so every path that loads values has a bound. An answer is measured
// first, and its memory is reserved before any value is loaded. The paths keep this much in memory:
//
//	a range, or the result of a write   the answer
//	a sort by values on disk            8 MiB of values
//	RangeStream                         one part of 192 KiB, and one more value
//	a watch that is up to date          1 MiB for each stream
//	a watch that reads from the store   128 KiB, and one more revision or fragment
//	HashKV, the dashboard, an observer  one value
//	a backup                            a clone of the store, one value and its buffers; in etcd's format, also a
//	                                    sorted list of the keys and an index of the file's pages
//	a member that catches up            one value, 16 bytes for each value on disk, and a list of those that it lacks
//
// A write that may return many keys is first executed as a read, and reserves the memory of that result. If the result
// can never fit, the write is refused and changes nothing. The store may grow between that read and the write. The
// write is then executed all the same, since every member must decide alike. If its result does not fit, the client
// hears that the request has succeeded, but that there is no memory for its answer.
//
// etcd's clients resume a watch after the revision of their last event. If a server split a revision without being
// asked to, a broken connection would lose the rest silently. So a revision arrives whole, or in fragments that the
// client joins. A watcher whose revision does not fit is canceled as compacted, since any other error would make it
// ask the next member for the same revision.
//
// Watches, observers and RangeStream keep no values while they wait. They measure the next piece, wait for its
// memory, and then read it again. But a backup needs one state from its first byte to its last, and so does a member
// that catches up. Each therefore keeps garbage on the disk, which holds.go of package capacity limits. A member whose
// transfer has ended fetches a newer snapshot, and only the values that it still lacks.
package service
