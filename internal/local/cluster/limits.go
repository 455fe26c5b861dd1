package cluster

import "time"

// Bounds of a cluster and its clients.
const (
	MaxNodes          = 9                      // one key each
	Token             = "demo"                 // keeps the demo apart from a real cluster on the machine
	stopMax           = 10 * time.Second       // a server drains in at most 5
	sampleMax         = 300 * time.Millisecond // loopback answers in one
	sampleEvery       = 20 * time.Millisecond  // fine beside an election, light beside 500 writes a second
	writeEvery        = 3 * time.Millisecond   // how finely leaderless time is seen
	WriteMax          = 2 * time.Second        // of one write, several elections
	maxInflightWrites = 512                    // 1.5 s of writes that wait for a leader
	readPage          = 1000                   // keys
	maxEventBytes     = 64 << 10               // one sentence and its fields
	SettleMax         = 20 * time.Second       // dozens of elections; then it has failed
	stopEvery         = 100 * time.Microsecond // until a process has stopped, which takes about that
	eventsEvery       = 50 * time.Millisecond  // between two connections for a server's events
)
