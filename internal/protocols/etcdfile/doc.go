// Package etcdfile has the layout of etcd's snapshots, and writes a store as one. A snapshot is
// a database of bbolt, followed by its SHA-256.
//
// Servers send snapshots to their clients, so this package writes the pages itself, in order:
// bbolt needs a file to write to, which would take the log's disk space. It must not link
// bbolt. Package etcdimport reads snapshots.
//
// Start reading with layout.go. snapshot.go makes the records, and pages.go the database.
// restored.go recognizes the log that etcdutl writes beside a database that it has restored.
package etcdfile
