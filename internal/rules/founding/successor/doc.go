// Package successor holds the rules for a cluster that takes the place of another one: by a restore,
// by a recovery, or because its voters have all lost their disks. It is pure, and package sim/terms
// runs it.
//
//	identity.go  a restored cluster is known as a successor, and an accidental one gives way
//	raise.go     its revisions, which are the tokens, begin above all that were given out
//	opening.go   so do those of a cluster that voters of veche elect have founded
//	revival.go   and those of one that a rollback has brought back
//	restart.go   and those of one whose voters have all been down
//
// It must never put a revision ahead of the date unless the clock is known to be wrong, since the
// next cluster may know nothing but the date.
package successor
