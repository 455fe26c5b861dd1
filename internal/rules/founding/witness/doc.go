// Package witness decides what a candidate without a lasting disk does with its witness, which is a Lease object of
// Kubernetes. It is a Source of package diskless, and is pure.
//
// To candidates that have just started, a cluster that is cut off looks like one that has died. They must replace
// the dead one, and must not serve beside the other.
//
// So the witness holds a roster, and a cluster serves only while it has cover from a recent write of that roster.
// A founder replaces the roster once all cover has ended, or once the voters have shown that they are gone.
// Package roster has the proof. Here the leader a is cut off, with a timeout of 12 s and a TTL of 2 s:
//
//	 0.0 s  a sends its last renewal                                         leader.go
//	 1.0 s  b reads that version, and begins to count                        requests.go
//	10.8 s  the cover of a ends, and it promises its master nothing more     cover.go
//	12.8 s  that master's term has ended
//	13.0 s  b still reads the same version, and writes a roster of its own   founder.go
//	15.5 s  b has waited for the TTL, and serves
//
// Up to e475cb19, candidates with --peers kubernetes: wrote a roster without a timeout, and needed no cover. No
// candidate joins such a cluster, and nothing but evidence replaces the roster that it has left behind.
//
// A pod is the place of one candidate, which outlasts its restarts.
//
// Start reading with action.go, which says what is due, and founder.go, which says when a cluster may be founded.
//
// # Reasons
//
// The cluster renews its roster of voters like a lease, since no platform can prove that a silent cluster is dead. The
// cost is that terms depend on the witness. These choices are less obvious:
//
//   - Only a cluster that works renews the roster. Otherwise a hung cluster would block its successor for ever.
//   - A voter pledges itself to a founding unasked. Any candidate may found, so two founders that asked for pledges
//     would keep taking them from each other.
//   - The witness is the third vote of a pair. Both logs have every committed entry, so either voter may go on alone
//     once it has written a roster without the other. The master's voter tries first, so that the term survives.
//   - A roster that another program has written counts as blank. An old copy names voters that are long gone, and
//     would permit a founding beside their successors. An unknown format counts as blank too, so a later release must
//     keep the format to share a cluster with this one.
//
// # Times
//
// By default the cluster renews its record every second. A longer timeout makes renewals rarer, down to one in 15 s.
// A request to the witness may take a third of the timeout, and at least 5 s. /deployz takes a cluster for absent if
// its record has not been renewed for about 6 s.
//
// A founder waits for the old master by the longest TTL that the old cluster has ever granted, in whole seconds from
// 2 to 10. If it crashes during that wait, the next one also waits for the timeout. In a move from listed voters, a
// founder that finds an old record waits only 1.5 s for an old voter to dial it.
//
// If one of three voters is lost and no candidate takes its vote for 10 s, the cluster goes on with two. A machine is
// known by its kernel's boot id. A candidate on a new machine takes the vote of one of two voters that share a machine,
// and a voter that lacks room or is stuck loses its vote too. A slow disk or link shows only while a candidate votes,
// so one that has lost its vote waits 30 s before it gets one for the sake of spreading, and four times as long after
// each further loss, up to 8 hours. A pod that restarts with another version than the leader's may belong to a release
// that keeps crashing, so it gets no vote for two minutes, unless no other candidate can take it.
//
// The last voter waits about 10 s if the successor that it chose has just been killed. With three or more candidates,
// a rolling deploy that waits for /deployz keeps the majority even if it kills containers, unless the new candidates
// can never vote. No command can change the members.
package witness
