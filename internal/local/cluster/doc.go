// Package cluster runs real servers on this machine, for the demo, the benchmarks and tests:
// it starts and kills their processes, cuts the network between them, writes to them, and
// judges what they do.
//
// A Cluster is the processes and the proxy between them; watch.go asks the servers how they
// stand. A Writer is a client that remembers every write that was acknowledged, and finds
// the lost ones. A Referee notes two leaders of one term. A Trial is all three together.
//
// What it must never do: leave a server's process behind, or count a write as kept that it
// did not read back.
//
// Where to start reading: cluster.go, then trial.go.
package cluster
