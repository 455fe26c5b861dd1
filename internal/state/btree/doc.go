// Package btree is an ordered set whose clones cost nothing, for the replicated state. It is pure.
//
// Start reading with set.go.
package btree

const (
	// NodeMax is the length at which a node is split: items of 32 bytes fill 2 KiB. Two
	// neighbours are merged if they have no more than NodeMerged together.
	NodeMax    = 63
	NodeMerged = NodeMax * 3 / 4
	// nodeStep is by how many items the memory of a node grows. It is a power of two.
	nodeStep = 16
)
