// Package raft implements the Raft consensus algorithm as a deterministic state
// machine: inputs in, outputs out.
//
// A Core is one replica of one group. It has no clock, disk, network, lock or
// goroutine: Step takes one Input, which is something that happened, and fills an
// Output with what to do: entries to write, messages to send, entries to apply. The
// same Core runs in servers, in the simulator and in the browser. The same inputs
// always lead to the same outputs, bit for bit.
//
// What it must never do: block, panic, read a clock, use randomness that is not seeded,
// or let the iteration order of a map reach an output.
//
// Where to start reading: core.go holds the state of Figure 2 of the Raft paper and
// Step, the dispatcher. The other files follow the paper: election.go (§5.2, §5.4.1),
// replication.go (§5.3, §5.4.2), membership.go and change.go (§6), snapshot.go (§7),
// read.go (thesis §6.4), transfer.go (thesis §3.10) and durable.go (thesis §3.8).
// Beyond the paper go founding.go (the first start of a cluster), admission.go (which
// servers may vote after their disk was found empty or damaged) and forgotten.go (disks
// that lost what they had confirmed). invariant.go checks Figure 3.
//
// "The paper" is Ongaro and Ousterhout, In Search of an Understandable Consensus
// Algorithm (extended version, 2014); "the thesis" is Ongaro's Consensus: Bridging
// Theory and Practice (2014).
//
// # Reasons
//
// The core is one function, Step, which takes the time as an argument. So the simulator runs the same code as a
// server. The core holds back each message until the state that it relies on is on disk, so a caller cannot send it
// too early (durable.go).
//
// PreVote and CheckQuorum are always on. Without PreVote, an isolated server would keep raising the Raft term. Without
// CheckQuorum, a leader that can send but not receive would stay leader forever. Links that work in only one direction
// can still leave no server electable.
//
// Closed connections start an election without a timeout, because a dying process closes its sockets. With leader
// leases, as in the library, the death must be proven. One follower campaigns first, which avoids split votes
// (heir.go). A failover then takes four round trips and two syncs, and veche bench failover times each step. A
// forged TCP reset can cause a needless election, but cannot break the log.
//
// The election timeout follows measured delays (delay.go). For some seconds after a delay, a silent leader is
// therefore replaced later than usual.
//
// A linearizable read takes as few messages as a majority needs (read_round.go). Reads that arrive during a round
// share the next one. If every majority has a member with a round trip of 5 ms or more, they begin their own round
// instead. That costs messages, and saves up to a round trip.
//
// A leader sends new entries without waiting for the commit of earlier ones. Waiting would make larger batches, and
// save CPU time under load. But it would add half a round trip to the average write.
//
// Large entries are sent again only once they are known to be lost (resend.go). A real loss therefore costs one more
// round trip.
//
// A member whose disk may have forgotten something does not count towards a majority until a leader has repaired it
// (admission.go). Its vote counts only in an election on which all members agree. So three servers stop serving if one
// is damaged and another is dead. One case cannot be detected while the other members are down: an old copy of a
// directory, from a time when its server was the only voter.
//
// A host may keep only the end of the log in memory (unload.go). The core still never reads a disk: it asks for the
// entries that a peer lacks. Sending a snapshot instead would be simpler, but would cost the whole state whenever a
// member lags at a change of the leader.
//
// The feature floor rises when a new feature is first used, not when the last member is upgraded (floor.go). So an
// upgrade needs no finalizing step, and the way back stays open. The cost is that one client request can close that
// way.
package raft
