// Package daemon is the life of a server: its settings, its start, founding or joining a cluster,
// and its shutdown. It also makes data directories from a survivor or a backup.
//
// Config declares the settings (config.go), gathers them from flags, variables and a file
// (config_load.go), and checks them (config_check.go). etcd_flags.go has the fate of each of etcd's.
// Serve runs the server as a process, and Embed inside another program.
// identity.go finds out who a server is, and join.go asks a cluster for it.
//
// What it must never do: start a server on a setting that it did not understand.
//
// Where to start reading: start.go, then leave.go.
package daemon
