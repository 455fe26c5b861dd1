// Package etcdimport reads a snapshot of etcd 3.4 to 3.7 into a store, with its revisions,
// history, leases, users and roles. It refuses what a store cannot hold, and never changes
// the file. It links bbolt, so only the command veche may import it.
//
// Start reading with file.go, then load.go. verify.go compares a store with the file.
package etcdimport
