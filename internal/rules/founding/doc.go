// Package founding decides how a starting server comes to its cluster. It is pure, and both
// package daemon and package sim/terms run it.
//
// It must never let a server found a cluster by itself once another cluster has dialed that server.
//
// Start reading at decide.go. Its inputs are in settings.go and disk.go.
//
// # Reasons
//
// Raft keeps one cluster consistent, but cannot keep a second one from being founded beside it. That would be a split
// brain. Each way of starting therefore has its own rules, which are pure code here and in the packages below it.
// internal/daemon/testdata/founding.txt lists what a starting server decides in each situation.
//
// Founding needs all founders (raft/founding.go). If a majority sufficed, two servers that had lost their disks could
// found a second cluster beside the third server. The cost is that one missing machine blocks the first start.
//
// A single server founds a cluster only on command, since its empty directory may be a volume that is not mounted. A
// lone voter and a server called as etcd have no such command. So they listen first, and give way if an earlier
// cluster dials them. A server called as etcd no longer gives way once its own cluster has grown, as under kubeadm.
//
// A listed voter that has lost its directory comes back as a new member (package rejoin). It may have forgotten a
// vote, so it never acts under its old id. veche serve leaves this to its operator.
//
// # After a restore
//
// The operator stops the old members, and a new id keeps them out.
//
// Restored servers agree on a plan before Raft runs (package restored). The plan names the newest file, the first
// revision and a random cluster id. An id that followed from the file would be the same after a second restore, and
// would mix two histories.
package founding
