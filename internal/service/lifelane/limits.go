package lifelane

import "time"

const (
	// lanesMax is to how many servers a steward has lanes. One of them may die with the steward.
	lanesMax = 2
	// silenceMax limits the opening of a lane, and is the pause between its keep-alive probes.
	silenceMax = 5 * time.Second
	// The pause after a lane has failed or ended doubles between these bounds.
	retryMin, retryMax = 20 * time.Millisecond, 500 * time.Millisecond
	// A server that refuses lanes is left alone for as long as it has refused them, up to refusedMax. A refusal
	// is logged once it has lasted for refusedBriefly: an ephemeral candidate is a proxy until it votes.
	refusedBriefly, refusedMax = 2 * time.Second, time.Minute
	// answerMax bounds the bytes of a server's answer, and reasonMax those that are logged.
	answerMax, reasonMax = 16 << 10, 200
)
