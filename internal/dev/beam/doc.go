// Package beam runs Erlang nodes for tests, the demo and the benchmark. The nodes have an epmd and
// a cookie of their own, and listen on loopback only.
// A Family ends a node together with its steward.
package beam
