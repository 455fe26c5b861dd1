// Package daemon is the life of a server: its start, founding or joining a cluster, and its shutdown.
//
// Serve runs the server as a process, and Embed inside another program. Both only read their
// config.Config, and keep what they learn in a setup (setup.go). startMember lists the steps of a
// start. identity.go finds out who a server is, and join.go asks a cluster for it.
//
// What it must never do: serve a data directory that belongs to another server.
//
// Where to start reading: start.go, then leave.go.
//
// # etcd's folder member
//
// A server that is called etcd keeps its data beside the folder member, and puts a plain file snap into it, at
// which the real etcd fails. If etcd's runbook removes that folder, the next start deletes the old files or moves
// them to set-aside, and joins. Such a server that would found a cluster alone might be a member that has lost its
// disk. So it first listens for up to 3 s, and exits if an existing cluster connects, then or while it is the only
// voter. --force-new-cluster is ignored after veche restore with a list of members.
//
// # Restored members
//
// A restored majority waits 2 s for the other members, and serves the newest of its files. If one of that first
// majority is lost before another member has joined, a latecomer cannot join; the operator must start the lost
// member, or recover a survivor.
//
// # Real-time priority
//
// Real-time priority applies to the whole process (realtime_linux.go), since in Go a goroutine is often woken by
// another thread. The operator must turn it on, even for root, because under overload it stalls other programs.
package daemon
