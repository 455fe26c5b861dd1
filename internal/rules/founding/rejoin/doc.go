// Package rejoin has the rules by which a listed voter of veche elect takes its seat again after it has lost its
// directory, or has started with an outdated one. It is pure.
//
// The voter never acts under its old id, whose promises it may have forgotten. It joins as a new member, and one
// ordinary change puts that in the place of the old one. So safety rests on Raft alone. These rules only decide when
// that change is wanted:
//
//  1. A leader that a majority confirms has a voter of that name or address in its committed configuration.
//     Otherwise the new member stays a learner, until package voterlist gives it a vote.
//  2. That voter has been silent for a TTL. An election timeout is enough if this process has its address.
//  3. A voter that stops first lets an absent one in, if the others have no majority without either.
//
// Start reading with seat.go. leave.go has the third rule.
package rejoin
