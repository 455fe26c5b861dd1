// Package voterlist has the rules by which the voters of veche elect follow the list in --peers. It is pure.
//
// A team edits that list and deploys it, one node at a time, and may stop halfway or roll back. No list is stored.
// Each node tells the others the one that it runs with.
//
// Every change of members is safe in Raft. So these rules only keep the cluster available, keep it from swinging
// between two lists, and keep a second cluster from being founded:
//
//  1. An empty node joins the cluster that it finds, as a learner.
//  2. A founding needs all nodes of one list, and no node in reach may know a cluster that can still live.
//  3. A list takes effect once all nodes on it run with it, and at least half of the voters do.
//  4. A node whose list only puts it in the place of a silent voter takes that seat at once.
//  5. A voter that leaves the list becomes a learner. A silent learner is dropped, and returns by the first rule.
//
// For example, a team replaces c by d while c still runs:
//
//	deploy            lists of a, b, c, d    voters
//	d starts          abc  abc  abc  abd     abc, and d learns
//	a restarts        abd  abc  abc  abd     abc, so a rollback costs nothing
//	b restarts        abd  abd  abc  abd     abd, and c learns
//
// Start reading with node.go. seek.go has the first two rules, follow.go the others, and contact.go tells a drop from
// an operator's removal. Package comeback finds the seat of a node that joins, and successor keeps the tokens rising.
package voterlist
