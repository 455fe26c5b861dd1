// Package znode is the tree of ZooKeeper's nodes, with its sessions. It is a part of the store's replicated
// state, and has the same rules: no clock, lock or map order may affect it.
//
// Nodes are immutable, and in one ordered set in which siblings are neighbours. So a clone costs nothing, and a
// multi that fails goes back to one. There is no history. The store times the sessions, as client leases.
//
// Where two errors apply to a request, it must return the one that ZooKeeper returns.
//
// Start reading with tree.go and write.go. command.go and snapshot.go have the two byte formats, and draft.go builds a tree from ZooKeeper's files.
package znode
