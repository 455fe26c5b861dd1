// Package voter runs a server inside veche elect. It extends a member of package daemon in one of two ways:
//
//	embed.go  a voter that keeps its disk, with --peers or --join; listed.go names the files for the list
//	seat.go   the voter of an ephemeral candidate, whose cluster a witness guards
//
// local.go is a cluster of one in memory, for --local.
//
// It must never give out a token before the cluster has passed those of its predecessors; see opening.go.
//
// Start reading with member.go, and then embed.go.
package voter
