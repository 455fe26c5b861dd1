// Package repair makes the data directory of a new cluster while no server runs: a Recovery from
// the directory of a survivor, and a Restoration from a backup or from the data of etcd or ZooKeeper.
//
// After a restore for several members, the first start completes the directory: see restore_state.go.
//
// What it must never do: lose the data that it was given, wherever it is interrupted.
//
// Where to start reading: recover.go or restore.go. The tests that serve a recovered directory are
// in package daemon.
package repair
