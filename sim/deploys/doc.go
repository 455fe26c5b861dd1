// Package deploys simulates veche elect --ephemeral in virtual time. Each candidate runs the real rules of package diskless,
// driven as package ephemeral drives them, and a real steward. Voters run the real loop, store, leases and opening.
//
// An orchestrator replaces the candidates (deploys.go), while the network and the processes fail (faults.go).
//
// They have a witness (clerk.go). It is slow, refuses writes, loses answers, is
// erased or is taken by another election (witness.go), while pods restart in place or pass their names on (pods.go).
//
// It checks that at most one term is valid, that tokens rise, and that the candidates recover once the faults end. A
// cluster must also outlast every careful deploy, and every outage in which no candidate ends (check.go).
// At the end of a run, votes must spread over machines, outlast a deploy without probes, or leave unlisted voters (votes.go).
//
// Tokens may fall in one case: the dates are wrong, and no candidate remains that has known the cluster.
//
// It has no files, snapshots, sockets, TLS, life lanes or crowds, and a member starts at once.
// A job ends with its steward; package terms separates the two.
//
// Start reading with world.go, then deploys.go and candidate.go.
package deploys
