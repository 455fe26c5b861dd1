// Package space simulates the rules of internal/consensus/capacity in virtual time. Members with unequal memory and
// disks run the real loop, log, store and values. Clients fill and empty the store, readers stall, other
// files fill volumes, and members crash and hand over leadership.
//
// It checks that no member exceeds its memory or disk, that puts are taken up to the limit of the
// majority, that deletes are admitted while a majority has room, and that all members come back.
//
// damage_test.go lets bits flip in the values of the same members. It checks that each entry has one result,
// and that in the end each value is intact on all members, or lost on all.
//
// One simulated byte stands for 256, so a seed fills volumes of hundreds of megabytes in a fraction of a
// second. The package has only tests. Start reading with space_test.go.
package space
