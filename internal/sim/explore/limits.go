package explore

import "veche/raft"

const (
	// serversMax bounds a scope: with more than four servers nothing is complete.
	serversMax = 4

	// termMax bounds the terms of a scope; votes are kept in an array.
	termMax = 16

	// budgetMax bounds each number of a budget, which is packed in nibbles.
	budgetMax = 15

	// batchStates is how many states the workers share before they synchronize: the table
	// of seen states grows only then.
	batchStates = 1 << 16

	// claimStates is how many of them a worker takes at a time.
	claimStates = 256

	// fanoutMax is how many successors of a state are expected when the table is grown. It
	// grows earlier than necessary for most states, and never too late: a full table ends
	// the search as incomplete.
	fanoutMax = 24

	// chunkBits is the logarithm of the size of an arena's chunks.
	chunkBits = 12

	// founders is the number of servers of a founding: a list of them is a byte, and a set
	// of lists a word.
	founders = 3

	// birthFanout is more than the number of steps from any state of a founding.
	foundingFanout = 1 << 10

	// soon is how long a server may wait for its campaign where time stands still: as after a
	// leader's death.
	soon = 4 * raft.FastSpread

	// wakesMax bounds the wake-ups that are due at once after a step.
	wakesMax = 4
)
