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
//
// # Reasons
//
//   - Voters that cannot know what is right wait for a person, since a wrong guess gives two masters or loses keys.
//   - No list is stored. A stored one would outlive the canary that has brought it.
//   - The rules need no feature level, since a dead voter would keep the level from ever rising. They use no new
//     command, and any listed member proposes a change if the leader cannot.
//   - An empty voter ignores Raft's messages until the rules have decided. Raft alone would found a cluster although
//     another one dials the voter, and would stop at the first refusal.
//   - The survivors of a dead cluster wait too. They keep their directories until its terms are over, so a restart of
//     the founders cannot skip that wait.
//   - A voter that leaves is demoted, and not removed. Its steward uses only its own voter, so its term goes on.
//   - A raise of the tokens deletes no candidate. The voters stop renewing the older leases, so each steward ends its
//     job before it gives up its key.
//
// # Empty directories and rollbacks
//
// A voter with an empty directory cannot tell a first start from a lost disk. The members of an earlier cluster would
// still be dialing its address, so it listens before it founds one: for one TTL, but from 1 s to 3 s. On loopback that
// is 1 s, and elsewhere 3 s for a voter that is alone on its list. A restored or recovered cluster was made on purpose,
// so it ignores such a connection. Two lists are the same if they have the same names.
//
// A rollback can bring back the directories of an earlier cluster, whose tokens are smaller. A voter learns of the
// larger tokens when it sets a directory of the later cluster aside, when it asks the other nodes at its start (each
// has 300 ms to accept), or from the machine's file of tokens with Erlang's nodes. It then lets no candidate enter a
// queue, waits for the later cluster's master by its own TTL, and raises the revision to the date, which discards the
// history and the leases. If the later cluster still runs on a listed node, it joins that instead, or logs advice if
// it holds stored keys. Erlang applications with the same cookie, user and machine share the file of tokens, so
// another application's token can cause that wait at a start, but ends no term.
package voterlist
