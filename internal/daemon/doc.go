// Package daemon is the life of a server: its start, founding or joining a cluster, and its shutdown.
//
// Serve runs the server as a process, and Embed inside another program. Both only read their
// config.Config, and keep what they learn in a setup (setup.go). startMember lists the steps of a
// start. identity.go finds out who a server is, and join.go asks a cluster for it.
//
// What it must never do: serve a data directory that belongs to another server.
//
// Where to start reading: start.go, then leave.go.
package daemon
