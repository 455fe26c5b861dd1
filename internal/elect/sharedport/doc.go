// Package sharedport is what the peer port of a candidate of veche elect offers to secondary processes: reports
// on the candidate, and a tunnel to its voter. Both are requests of HTTP that then take the connection over.
//
// It must only be served to those who have shown the keys of a member.
//
// Start reading with streams.go. Package secondary is the other side.
package sharedport
