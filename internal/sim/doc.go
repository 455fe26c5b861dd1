// Package sim is a world in one thread: a cluster, its network, its disks, its
// clients and everything that can go wrong with them, in virtual time.
//
// A node runs the real code: replica.Loop with its raft.Core, wal.Log on a disk in memory,
// store.Store, and every message encoded and decoded. World does what the goroutines of a
// server do, in an order that a seed decides. A witness checks the properties of Figure 3
// after every step, and more: what was acknowledged is on disk, a server votes once per
// term, a command is applied once.
//
// What goes wrong is planned before a seed begins (plan.go): storms, and in them faults of
// links, processes, clocks, disks and of the membership, each a line with a number and its
// own random stream. So a failing seed can be made smaller by leaving lines out. Disks are
// lost, damaged, or forget what they confirmed as long as the other servers suffice without
// it (disk_forgets.go); then everything must recover. Or a majority is lost for good
// (majority_loss.go): then nothing more is decided, until the survivor with the most
// complete log becomes a new cluster. A server may also end at a named point (points.go),
// which is recognized from outside by what the server is about to do.
//
// Peers learn early, late or never that a process has died, connections also close between
// servers that run, and a voter may take a leader for dead that is not (deaths.go).
//
// In some seeds the servers keep large values on disk (values.go).
//
// A machine whose server has left the cluster runs another one later, with an id that was
// never used: slot returns the machine of an id.
//
// A Story is a scenario in plain text that is played in such a world and prints what
// happened, and why.
//
// What it must never do: read a clock, use randomness that does not come from the seed,
// start a goroutine, or let the order of a map reach an output: the same Options always
// have the same World.Hash.
//
// Where to start reading: world.go (events), carry.go (what a server's goroutines do),
// plan.go and storm.go (what goes wrong), witness.go (what must hold), then settle.go (what
// must hold in the end); story.go and player.go.
//
// Linearizability of the clients' histories is checked by package sim/check, which needs
// goroutines and porcupine and runs many seeds at once. It is a separate package so that a
// browser need not link it. test/mutants plants faults into the tree and shows that seeds
// and stories find them.
package sim
