// Package roster decides which cluster of ephemeral candidates may serve. It is pure.
//
// A store with a linearizable read and a compare-and-swap, the witness, holds a Roster, which names the voters. That
// alone fences nothing, since a cluster that is cut off could go on serving.
// So the cluster holds the Roster like a lease.
//
//  1. The leader writes the Roster every second or so. A member serves only while it has Cover, which ends nine tenths
//     of its timeout after such a write was sent. The Roster has the longest timeout of the members.
//  2. A leader reads the Roster, then has a majority confirm its configuration, and then writes. It records the next
//     voters and a longer timeout before it proposes a change, and a longer TTL before any member grants it.
//  3. A founder keeps a Watch. Once one version has stood for the timeout, it writes a Roster with itself as the only
//     voter. It serves once the longest term of any earlier cluster has ended.
//  4. Evidence shortens that wait. A founder reads the Roster, may list the pods, and then asks their candidates.
//     That is a Survey. A voter is gone if its port in its pod answers with another id. It pledges itself by ending its
//     member and taking a new id. No recorded set of voters may have a majority left, and no pair either voter.
//  5. A blank Roster says nothing about the voters. Only a leader with Cover fills it again. A founder waits it out,
//     unless each pod that may have a steward has ended, or answers without a seat.
//  6. The witness is the third vote of a pair; see Roster.Secede.
//
// A version was sent before any founder saw it, so its Cover ends before that founder's timeout has passed.
// Each promise to a master ends within a TTL after that. Clocks may differ in speed by a tenth.
//
// The rule assumes that the witness never returns to an earlier version unnoticed, and that a list of pods is complete.
// After an erasure it assumes that the founder knows the longest timeout and TTL, and tokens rest on the date.
//
// # Without a timeout
//
// Up to e475cb19, candidates with --peers kubernetes: needed no Cover, and their Roster has no timeout. Only evidence
// replaces it. A voter then also counts as gone if Kubernetes reports its pod as ended or does not have it, unless it
// answers. That assumes that nothing runs in such a pod.
//
// Candidates with other settings write no Roster, and may have a cluster once all pods of a Roster have ended.
// Evidence then needs an answer from each pod whose template differs from the founder's.
//
// Start reading with witness.go. survey.go is the founder's part, and roster.go the leader's. Package witness applies
// them. explore_test.go visits all orders of events among a few pods with clocks.
package roster
