package demo

import "time"

// Bounds of the demo's dashboard.
const (
	pageReadMax   = 10 * time.Second      // of a request, on loopback
	pageFaultMax  = 20 * time.Second      // a fault tells what came of it: several elections
	maxFaultBytes = 4 << 10               // nine names
	slowedBy      = 50 * time.Millisecond // a follower far away; below every election timeout
)

// Bounds of the demo's screen.
const (
	screenEvery      = 200 * time.Millisecond // each look asks every server
	maxScreenEvents  = 500                    // more than any screen shows
	repeatWindow     = 20                     // an event said again within so many is counted, not listed
	maxScreenActions = 4                      // keys that wait for their action
	headlineRows     = 2                      // a sentence fits 160 characters
	quietWriter      = 500 * time.Millisecond // without an acknowledgement: shown as quiet
)

// Times of the opening scene.
const (
	sceneTTL     = 10 * time.Second // outlasts the pauses of a busy machine; a crash does not wait for it
	sceneMax     = time.Minute      // only ends a hang
	lookAtMaster = 2 * time.Second  // to read two lines
	queueEvery   = 100 * time.Millisecond
)

// Times of the script. Six situations take some 20 s.
const (
	lookAtFault    = 1500 * time.Millisecond // five times the longest election timeout
	restBetween    = 500 * time.Millisecond
	pauseMax       = 500 * time.Millisecond // the term tells whether there was an election; this is for stalls, on a busy machine too
	refereeEvery   = 50 * time.Millisecond
	loneWriteMax   = time.Second // of a write that must not be acknowledged
	loneWriteEvery = 20 * time.Millisecond
)

// Times of the interactive demo.
const (
	liveWriteEvery  = 25 * time.Millisecond // leaves the machine idle
	liveAckEvery    = 2 * time.Millisecond  // while the first write of a new leader is awaited
	liveVerifyEvery = 3 * time.Second
	liveElectionMax = 3 * time.Second // then there is no majority
)
