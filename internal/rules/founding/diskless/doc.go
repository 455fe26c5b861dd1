// Package diskless decides which candidates without lasting disks vote, and how they hand their votes over. It is pure.
//
// A deploy replaces every candidate, and a restart loses all that it has stored. The cluster must outlast both,
// without an operator who changes its members.
//
// A member never begins twice under one id, so it cannot forget a vote. Each loss of a Seat brings a new CandidateID.
// All else here only keeps the cluster alive, since Raft makes each change of members safe.
//
// Here the candidate d replaces the voter a:
//
//	d asks the leader again and again, which thus knows it as a spare        peer_table.go
//	a is told to end, and says in its Status that it wants to Retire         leave.go
//	the leader adds the spare on the best machine as a learner               upkeep.go, spread.go
//	d finds its CandidateID in the leader's View, and starts a member        node.go
//	once d has caught up, one change promotes d and removes a                upkeep.go
//	a ends, and d lets the deploy go on                                      leave.go, deploy.go
//
// The package never decides when a cluster may be founded, or which one is this deployment's. That takes evidence
// from outside, a Source. Package witness has one.
//
// Start reading with node.go and source.go. Package sim/deploys runs Nodes on real Raft, and package
// ephemeral runs one on a machine.
//
// # Reasons
//
// Empty candidates that see only each other cannot tell a first start from a network split. So they need evidence from
// outside, such as a witness.
//
// An ephemeral candidate never reuses its data. Its directory may or may not survive, and code that always starts
// empty is easier to trust. The cost is that restarting a majority at once makes the cluster begin again.
//
// Candidates beyond the voters are clients, not learners. A learner would cost the leader a copy of each entry.
//
// An ephemeral candidate has one port, and sorts connections by their first bytes (internal/elect/ephemeral/route.go).
// Kubernetes lists only the addresses of pods, so each further port would be one more setting that all must share.
//
// The last voter waits only for a candidate that it can see (leave.go). A listed address may be a container that
// starts, or one that has ended. To tell them apart, candidates remember whom they have seen at each address.
package diskless
