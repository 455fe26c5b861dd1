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
// A candidate of the last release with --peers kubernetes: is not Timed. It needs no cover, so nothing but evidence
// ends its cluster. Such pods must be able to roll to --witness, so internal/sim/deploys runs them beside the others.
//
// A pod is the place of one candidate, which outlasts its restarts.
//
// Start reading with action.go, which says what is due, and founder.go, which says when a cluster may be founded.
package witness
