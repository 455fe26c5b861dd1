// Package datadir knows the files of a server's data directory: their names, the marks that commands
// leave there, and what etcd or an earlier release has written. Package wal has the format of the log.
//
// What it must never do: remove a file that is not a server's.
//
// Where to start reading: names.go, then datadir.go. etcd.go recognizes the data of etcd, and
// guard.go has the files of a server in its place.
package datadir
