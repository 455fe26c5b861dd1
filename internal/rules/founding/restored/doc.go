// Package restored holds the rules by which members that were restored one by one become one cluster.
// It is pure: package repair stores its State, and package daemon fetches the Reports.
//
// A restore writes the data and an Offer, but no member of a cluster. The servers then read each
// other's Reports until a majority of the voters has agreed on a Plan: the newest file among them, a
// fresh cluster id, and the disks that vote from the start. The others join once that cluster has a
// leader.
//
// Two clusters never serve at once, and that does not rest on the agreement, which forgets whatever
// a second restore overwrites. It rests on three facts:
//
//   - A cluster has all listed voters from its first entry, so it needs a majority of their disks.
//   - A disk begins one Plan, for good, and every Plan has its own cluster id.
//   - A disk votes at once only if the Plan names it. Any other is admitted by a committed entry.
//
// The agreement is single-decree Paxos. It keeps the members from spreading over several Plans, none
// of which would have a majority.
//
//	file.go    which of two files is newer
//	plan.go    what the new cluster begins with, and what each member writes to its log
//	member.go  the agreement
package restored
