// Package zkconn has the rules by which a member serves the connections of ZooKeeper's clients. It is pure,
// and test/whole runs it in real servers.
//
// A connection's requests are handled in turn. Writes that arrive together become one command, also with reads
// between them; see batch.go. Nothing else is handled until that is applied. If its outcome is unknown, the connection is closed,
// and resuming the session makes the tree refuse the command. So what is applied is always a prefix of what was sent.
//
// Other reads are answered from this member's tree. Their replies and all events are queued while the tree cannot change,
// so an event follows the reply that has set its watch, and precedes every reply that shows its change.
// A lengthy reply gets its place in the queue then, and is filled in later; see lengthy.go.
//
// It must never let a byte reach a client that would make it trust its session for longer than that lasts; see gate.go.
//
// Start reading with gate.go and hub.go.
package zkconn
