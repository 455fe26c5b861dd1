// Package voter runs a server inside veche elect. It extends a member of package daemon in one of two ways:
//
//	embed.go  a voter that keeps its disk, with --peers or --join
//	seat.go   the voter of a pod without a disk, with --witness; seat_roster.go and seat_witness.go continue it
//
// local.go is a cluster of one in memory, for --local. transfer.go moves Raft's leadership away from a master, and
// shared_port.go and lanes.go serve the steward. Most other files follow the list in --peers, and listed.go
// introduces those.
//
// It must never give out a token before the cluster has passed those of its predecessors; see opening.go.
//
// Start reading with member.go, and then embed.go.
//
// # Moving leadership off a master
//
// If a lost machine had both the master and Raft's leader, the TTL would begin again after the Raft election. So a
// master's voter gives leadership away after about a second. It does not in these cases:
//
//   - The other healthy voters are no majority by themselves.
//   - A round trip with a write to disk takes more than a twentieth of the shortest TTL, or half the election timeout.
//   - It has got leadership from veche transfer, or from another master.
//   - veche member update --priority ranks it above the others. A candidate's priority does not count.
//   - The steward's elections have as many masters as there are voters.
//   - The steward seems to take short locks, for which a move costs more than it saves. Once it has released a term
//     that lasted at most a minute, later terms must first last twice as long.
//   - The master is in a secondary process, which uses the voter of another one.
//
// # What the peer port of a voter exposes
//
// A voter of veche elect with a disk serves every client that has a member's keys at its peer port, or without TLS
// anyone who reaches it. It forwards their requests with its own certificate, so an audit line that names the voter
// may stem from any member. Without TLS, anyone who reaches a lone founder can pose as an earlier cluster, which
// stops that founder. Anyone who reaches a candidate with a witness can ask whether it is ready, and can have up to 64
// connections forwarded to the leader, which checks the keys.
package voter
