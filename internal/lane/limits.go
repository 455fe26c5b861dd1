package lane

import "time"

const (
	// lanesMax is to how many servers a steward has lanes. One of them may die with the steward.
	lanesMax = 2
	// silenceMax limits the opening of a lane, and is the pause between its keep-alive probes.
	silenceMax = 5 * time.Second
	// The pause after a lane has failed or ended doubles between these bounds.
	retryMin, retryMax = 20 * time.Millisecond, 2 * time.Second
	// refusedFor is how long a server that has refused a lane is not asked again. Only an upgrade or
	// another network changes its answer.
	refusedFor = time.Minute
	// answerMax bounds the bytes of a server's answer, and reasonMax those that are logged.
	answerMax, reasonMax = 16 << 10, 200
)
