// Package engine keeps the large values of a server in Pebble. Only the server's program links it.
//
// Pebble's write-ahead log is off, since the Raft log has the same data. Values are separated from their
// ids, and ids grow, so a value is written once and moves only to free the space around it.
//
// The first error of a write or of background work closes the Engine. The next Open finds
// what a crash at that moment would have left.
//
// Damage is no such error. Within a value it costs only that value (blobs.go). Any other damage makes
// the Folder begin a new Engine, into which it moves all values that the old files still have (folder.go).
//
// Start reading with engine.go. open.go checks a directory, and files.go and blobs.go keep errors from
// reaching the places where Pebble would panic or try again forever. fit.go adapts it to a small disk.
// batch.go reads the values of a list.
package engine
