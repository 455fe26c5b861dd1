// Package repair makes the data directory of a new cluster while no server runs: a Recovery from
// the directory of a survivor, and a Restoration from a backup or from the data of etcd or ZooKeeper.
//
// After a restore for several members, the first start completes the directory: see restore_state.go.
//
// What it must never do: lose the data that it was given, wherever it is interrupted.
//
// Where to start reading: recover.go or restore.go. The tests that serve a recovered directory are
// in package daemon.
//
// # Reasons
//
// Recovery keeps the log only up to its first gap. After a gap, conditional transactions could silently decide
// differently than they did before.
//
// A recovered or restored cluster has a new id, so old members cannot join it. The id that etcd's API shows keeps 32
// bits of the old one. So any answer tells a steward that this cluster succeeds the one that it knows
// (internal/rules/founding/successor). A stored list of ancestors would need a new format and a further request.
//
// # Revisions
//
// A restored or recovered cluster begins its revisions at the date in microseconds. If the clock is behind the data,
// it adds at least 1,000,000,000 to the revision instead. New voters have no data, so they cannot notice such a clock.
//
// # Importing from ZooKeeper
//
// The import empties /zookeeper/config, and keeps the nodes of quotas without enforcing them. An ACL entry of a
// plug-in's scheme is kept, and grants nothing. The empty ACLs that ZooKeeper 3.4 stores with skipACL become
// world:anyone. An imported session keeps its timeout of up to 24 hours.
//
// Members begin with the newest import among a majority, as ZooKeeper would have elected its leader. Directories
// with the same myid count once, and one without myid counts only when all voters run. The import warns if no
// comparison covers a majority of ZooKeeper's voters. It takes those from /zookeeper/config or zoo.cfg, or else
// assumes as many as Veche gets, and at least three.
//
// Like ZooKeeper, the import skips a torn last record and an unfinished snapshot. Before 3.6, ZooKeeper records no
// digests, so a missing last log may show only in the comparison with other members.
package repair
