// Package znode is the tree of ZooKeeper's nodes, with its sessions. It is a part of the store's replicated
// state, and has the same rules: no clock, lock or map order may affect it.
//
// Nodes are immutable, and in one ordered set in which siblings are neighbours. So a clone costs nothing, and a
// multi that fails goes back to one. There is no history. The store times the sessions, as client leases.
//
// Where two errors apply to a request, it must return the one that ZooKeeper returns.
//
// Start reading with tree.go and write.go. command.go and snapshot.go have the two byte formats, and draft.go builds a tree from ZooKeeper's files.
//
// # Reasons
//
// The tree is a part of the store. So backups, restores, the quota, digests and the simulator carry it along. The
// nodes are not keys, since they have no history, and neither protocol may see the other's data.
//
// The log has writes as their clients sent them, with the time and the client's identities (command.go). So the tree
// makes all checks in ZooKeeper's order. An operation that is not served is refused before the log, so that a later
// release can serve it without changing what an old log means.
//
// The zxid is the tree's own counter. It begins at the store's revision, and a restore raises both. So it does not
// fall, even if the backup is older than the tree.
//
// An emptied container stays for a while. Curator creates missing parents and then their child, without a retry in
// between. A container that went with its last child would often go between the two.
package znode
