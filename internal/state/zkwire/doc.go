// Package zkwire is the codec of ZooKeeper's client protocol. It is pure, since the log keeps writes as their clients sent them.
//
// A frame is a length and a record. Numbers are big-endian, and a bool is one byte. Strings, buffers
// and lists begin with their length, where -1 means null.
//
// It must never allocate more than a few times the size of a frame, whatever lengths that claims.
//
// Start reading with request.go.
package zkwire
