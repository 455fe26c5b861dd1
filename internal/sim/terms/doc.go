// Package terms simulates the elections of veche elect: the real rules of package election, both
// halves, in virtual time. Applications and stewards pause and die separately, each has a clock of
// its own, pipes are slow, and requests are delayed, repeated and cut off.
//
// There are two kinds of service. A cluster (cluster.go) runs the real loop, log and store, as
// separate servers or inside the stewards. Its machines lose their disks and start their old command
// lines, other clusters take its addresses, and it is restored, recovered and founded again by the
// rules of packages founding and successor (disasters.go). The model (model.go) ends a lease at the earliest moment
// that it may. A cluster is later by a tick or an election, which would hide a missing margin.
//
// It checks that at most one term of an election is valid, that a valid term has its key, that an
// invalid term stays so, that tokens increase, that no old view passes for current, and that the
// queues move once the faults stop.
//
// With ranks (ranks.go), candidates also have priorities and spread their elections.
//
// A third kind of run has only leases on a cluster (tenants.go). It checks the rules of package leases
// without any margin: no lease ends early, one at rest adds no entries, and elections keep none alive.
//
// Start reading with world.go.
package terms
