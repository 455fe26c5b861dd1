// Package engine keeps the large values of a server in Pebble. Only the server's program links it.
//
// Pebble's write-ahead log is off, since the Raft log has the same data. Values are separated from their
// ids, and ids grow, so a value is written once and moves only to free the space around it.
// compare_test.go measures the alternatives.
package engine
