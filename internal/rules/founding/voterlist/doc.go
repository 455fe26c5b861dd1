// Package voterlist has the rules by which the voters of veche elect follow the list in --peers. It is pure.
//
// A team edits that list and deploys it, one node at a time, and may stop halfway or roll back. No list is stored.
// Each node tells the others the one that it runs with.
//
// Every change of members is safe in Raft. So these rules only keep the cluster available, keep it from swinging
// between two lists, and keep a second cluster from being founded. Where the nodes cannot know what is right, they
// wait, and tell a person what to do. A situation that the rules do not cover gets a message, and no further rule.
//
// A node without a leader joins a cluster that it finds, as a learner (join.go):
//
//  1. It joins only a cluster that has a name on its list, or its own name or address.
//     So renaming all nodes makes a new cluster.
//  2. If its list names neither itself nor a member of its cluster, it joins no unrelated cluster.
//     It keeps its directory, so correcting the list is enough.
//  3. It does not set stored keys aside for an unrelated cluster, even one that has a seat of its name. The exceptions
//     keep a guarantee: it has such a seat and alone knows larger tokens, or it leaves by the next rule.
//  4. It leaves a cluster that has a leader only if its list omits it, and the members on that list have left already.
//
// If it finds no leader, it may take part in a founding (seek.go and loss.go):
//
//  5. A founding needs all nodes of one list. No node in reach may know a cluster that can still live, or hold stored
//     keys. The founders wait until the terms of a dead cluster have ended.
//  6. A cluster is dead once half of its voters are gone. A voter is gone if it answers nowhere, and another node
//     answers at its address. At a host name, that counts only if all voters are gone, or if there are just two.
//
// While there is a leader, the voters follow the lists (follow.go):
//
//  7. A list takes effect once all nodes on it run with it, and at least half of the voters do.
//  8. If a learner's list only puts new nodes in the places of some voters, the learner takes the seat of one that is
//     silent. Others that leave may still run. That list must keep a present voter.
//  9. A voter that leaves the list becomes a learner. A silent learner is dropped, and joins again when it returns.
//
// For example, a team replaces c by d while c still runs:
//
//	deploy            lists of a, b, c, d    voters
//	d starts          abc  abc  abc  abd     abc, and d learns
//	a restarts        abd  abc  abc  abd     abc, so a rollback costs nothing
//	b restarts        abd  abd  abc  abd     abd, and c learns
//
// Start reading with node.go. outage.go has the facts for the advice to a person, and contact.go tells a drop from an
// operator's removal. Package rejoin finds the seat of a node that joins, and successor keeps the tokens rising.
package voterlist
