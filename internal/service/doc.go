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
//	warden.go                  how the leader ends them
//	claim.go election.go       the queues of locks and elections
//	member_*.go                changes of the membership
//	write.go room.go space*.go writes, and what package capacity needs to admit them
//	history.go                 automatic compaction
//	hash.go backup.go          hashes and backups
//	node.go state_machine.go   the connection to host and store
package service
