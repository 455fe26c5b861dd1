// Package roster decides when candidates in the pods of Kubernetes may found a cluster. It is pure.
//
// One Lease object holds a Roster, which names the voters. Each write compares the object's version. That alone fences
// nothing, since a cluster that is cut off goes on serving. So a founder needs evidence that the cluster has no majority.
//
//  1. A founder reads the Roster, then lists the pods, and then asks their candidates. That is a Survey.
//  2. A voter is gone if its pod has ended, or if its port in that pod answers with another id. Silence is no evidence,
//     and an answer overrules the list. A voter pledges itself by ending its member and taking a new id.
//  3. If no recorded set of voters has a majority left, the founder writes a Roster with itself as the only voter.
//     It serves once the longest term of any earlier cluster has ended.
//  4. A leader reads the Roster, then has a majority confirm its configuration, and then writes. It records the next
//     voters before it proposes them, and a longer TTL before any member grants it.
//  5. A blank Roster says nothing about the voters. Then each pod that may have a steward must have ended, or
//     answer without a seat. The voters cannot move to other pods meanwhile, since that takes a write.
//
// Candidates that use DNS write no Roster. But they found no cluster while they list a pod of a Roster. Once all those
// pods have ended, a founder therefore needs an answer from each pod whose settings may differ from its own.
//
// The rule assumes that nothing runs in a pod which Kubernetes reports as ended or does not have, unless it answers.
// It also assumes that pods of one template have the same kind of candidate, and that a Roster is reset rather than
// replaced by an earlier copy. Such a copy is noticed only by candidates that know a later one, or get a Live answer.
// After a reset or a cluster by DNS, the rule covers only terms that are held in the pods, and tokens rest on the date.
//
// Start reading with survey.go, which is the founder's part. roster.go is the leader's. Package diskless applies both.
// explore_test.go visits all orders of events among a few pods.
package roster
