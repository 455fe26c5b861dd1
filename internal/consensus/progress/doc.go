// Package progress judges the members of a cluster by how long work has waited at them. It is pure: package host
// gives a Monitor the Facts of its member, and exchanges its reports with the others.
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
package progress
