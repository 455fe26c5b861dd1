// Package deploys simulates veche elect --witness in virtual time. Each candidate runs the real rules of packages
// witness and diskless, driven as package ephemeral drives them, and a real steward.
// Voters run the real loop, store, leases and opening.
//
// An orchestrator replaces the candidates (deploys.go), while the network and the processes fail (faults.go).
//
// Their witness (witness_worker.go) is slow, refuses writes, loses answers, is
// erased or is taken by another election (witness.go), while pods restart in place or pass their names on (pods.go).
//
// It checks that at most one term is valid, that tokens rise, and that the candidates recover once the faults end. A
// cluster must also outlast every careful deploy, and the loss of one of two voters (check.go).
// At the end of a run, votes must spread over machines, or outlast a deploy without probes (votes.go).
//
// It has no files, snapshots, sockets, TLS, life lanes or crowds, and a member starts at once.
// A job ends with its steward; package terms separates the two.
//
// Start reading with world.go, then deploys.go and candidate.go.
package deploys
