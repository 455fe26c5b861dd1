// Package election holds the rules by which veche elect keeps at most one term of an election
// valid. It is pure: it has no clock, network or goroutine, and the simulator runs it as it is.
//
// A Steward holds a lease and a key in each queue. An application asks it for promises, and a
// Deadlines turns those into deadlines on the application's own clock. Validity ends before the
// promise, the promise before the lease, and no successor is elected while the key exists.
//
// All that holds within one cluster. An Identity decides which answers come from it.
//
// Priorities and spreading only make a steward give up its own key or stop its own term; see preempt.go.
//
// It must never release a term that an application may still take for valid.
//
// Start reading with deadlines.go and steward.go. docs/reference/protocol.md describes the lines between them.
package election
