// Package progress judges the members of a cluster by how long work has waited at them. It is pure: package host
// passes its member's Facts to a Monitor, and exchanges the Monitor's reports with the other members.
//
// All times are parts of the timeout, which is two seconds unless elections take long.
//
//  1. A member is stuck once work has waited for the timeout: for its disk, for its state machine, or for a link that
//     loses large messages. It is behind once a committed entry has waited twice as long for any other reason.
//     Either ends when work takes less than half of the timeout. If the disk of a member that is not relieved
//     was the cause, less than the timeout is enough.
//  2. A stuck member asks all to test their disks, since an idle one knows nothing of its own. A leader asks after a
//     quarter of the timeout, if the others seem much faster. If messages are late, all send each other large probes.
//  3. A stuck member is relieved if a majority without it has passed that test, and works four times as fast.
//     If only its state machine is stuck, its log still counts, and one such voter is enough.
//     So if all are slow, none is relieved.
//  4. A relieved member is not ready, and sends its clients away. It keeps them while only its disk is stuck,
//     and it still applies what the others commit.
//  5. A leader whose disk waits transfers leadership only if it is relieved, and only just after the other disks have
//     passed a test. It resigns for its link only if
//     probes pass among a majority without it. A member that would have to give way leaves elections to the others.
//  6. A follower whose disk waits acknowledges nothing, so Raft soon sends it nothing. While it keeps its clients,
//     the leader feeds it the committed entries all the same.
//  7. A voter that has restarted is behind and relieved until it is level, once it has known a leader for a quarter of
//     the timeout.
//  8. A member is slow if it needs half a second to reach a majority, and a majority without it is four times as
//     quick. It is relieved, but keeps its clients until a committed entry has waited for two seconds. If it leads,
//     it transfers leadership once their disks have passed.
//  9. A leader that is behind ends no client lease in time. It transfers leadership to a voter that works four times
//     as fast, once the disks of a majority have passed.
//
// A member that has paused, for room or before an entry, says so by other means. It is neither stuck nor a relief.
// Nor is a member that is silent, or whose program is below raft.LevelProgress.
//
// Start reading with verdict.go and rules.go. meter.go measures, and reports.go has the exchange.
// return.go has rule 7, and reach.go rules 8 and 9.
//
// # Reasons
//
// A member can be alive and still do no work, for example when its disk hangs. These rules decide nothing about
// safety. A wrong verdict can cost an election, or move clients.
//
// A member is judged by how long work has waited at it. Heartbeats say little, since they wait for neither the disk
// nor the state machine. A lag in entries says little too: it is 0 when nothing can be committed, and large under a
// healthy load.
//
// Each member measures itself, and tells all others. A leader cannot decide for all, since it may be the one that is
// stuck.
//
// Clients and leadership move only to members that work four times as fast. With one fixed limit, disks near that
// limit would take turns.
//
// A member in doubt asks all others to test their disks, since an idle member would look sound beside the first one
// that happens to write. The test writes the mark at the end of the log again, so it needs no space.
//
// Large probes tell a broken link from a slow one. They use the connection for snapshots, because a lost packet stops
// all that follows it on its connection.
//
// A hung disk does not send clients away at once. A follower applies what the others have committed without its own
// disk, until 1,024 writes wait for it. Clients that know only this member would lose their leases for nothing.
//
// A leader with a hung disk stays unless a majority has working disks. Votes must be stored, so the election would not
// end. Without a leader, no client lease could be renewed.
//
// A member that cannot serve tells its clients to connect anew. It sends HTTP/2's GOAWAY, since closing the connection
// would leave writes with an unknown outcome. ZooKeeper has no such message, and its masters resign with their
// connection. So a stuck member keeps that connection for a quarter of its timeout.
//
// A member ends only what its client repeats, or has asked it to end. A plain watch that is resumed may be lost to a
// compaction or a login, so it stays. A member that lacks room ends even those, but only after 4 s, so that a short
// pause closes no quiet watch.
//
// A restarted member does not hold back its greeting, as etcd does. The last survivor could then give no backup.
//
// A client that reconnects waits for gRPC's greeting. etcd's Go client retries every address, and fails after
// 100 refusals. While the greeting is held back, it uses its other addresses, or waits if it has none. The hold begins
// at 250 ms, since a balancer may choose better next time, and grows to 15 s. It applies only to the next connection
// from that client's address, so operators do not wait.
package progress
