// Command hashicorp measures package veche and hashicorp/raft, with its raft-wal, side by side
// on one machine. It is a module of its own, so that Veche does not depend on what it is
// compared with.
//
//	cd test/hashicorp && go run .
//
// Each library replicates a counter across three processes, with real disks and syncs. The
// rounds of the two alternate. Proposers are goroutines on the leader, each of which waits for
// its command before it proposes the next one: with Node.Propose here, with the future of
// Raft.Apply there. It needs Linux, whose /proc tells time and memory of each process.
//
// Then they replicate states in bbolt and SQLite, with ApplyBatch on both sides; see workloads. Two
// more cases take turns with them: hashicorp/raft with larger messages, and the stores without Raft.
//
// What it must never do: configure one library worse than its users would.
//
// Where to start reading: run in main.go.
package main
