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
//	expirer.go                 how the leader ends them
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
//
// # Leases, locks and transactions
//
// Client leases expire by a replicated clock, which the leader advances with a command in the log
// (internal/state/store/ticker.go). So neither an election nor a suspended leader shortens a lease. The cost is that
// the clock runs slow while commits are slow.
//
// The log records the lapse of a lease, not its renewals (internal/rules/leases). Each renewal after the first is a
// linearizable read that tells the leader the lease's id. So a cluster whose clients only renew leases writes nothing,
// and a stalled disk ends no lease. This has three costs:
//
//   - An election lengthens an abandoned lease by up to about half its TTL. At most two elections do so, whereas in
//     etcd repeated elections can keep a lease alive.
//   - A client that renews less often than twice per TTL causes at least three entries for each renewal.
//   - A renewal needs a round trip to a majority. etcd answers from the leader's memory, which is cheaper, but a
//     leader that is cut off could then renew a lease that its successor is ending.
//
// Renewals wait for each other only under strain. Each read costs a round, and with thousands of elections these
// rounds take most of the CPU time. So for two seconds after a renewal has taken over 60 ms, a member begins only one
// read every 20 ms. Between members that are so far apart, that is always the case.
//
// Locks and elections use etcd's layout of keys, so clients of all kinds share one queue. Each waiter watches only the
// key before its own. When its turn comes, it confirms that with a majority before it succeeds.
//
// A transaction has a budget of bytes that it may read, which is checked before its first write. A limit on the size
// of the request would not bound the work. A time limit would let replicas decide differently.
//
// # Memory
//
// Compaction hides old versions at once, and frees them gradually, so requests do not wait for it.
//
// A server has no memory for a second store. So it drops its own store when it installs a snapshot, and it ends a slow
// backup if memory runs short.
//
// Connections borrow memory that the store does not use. They do so without waiting for the leader, so that a burst of
// connections is not refused.
//
// Large transfers wait for their budget of memory, and are aborted only if they stall. The memory of an aborted
// transfer goes to the newest waiter, since older waiters may have stalled too.
package service
