package ephemeral

import "time"

const (
	// tendEvery is how often the rules look at the clock and the member, unless something wakes them.
	tendEvery = 200 * time.Millisecond
	// changeMax limits a change of members, and changePause follows one that Raft has refused.
	changeMax, changePause = 2 * time.Second, 20 * time.Millisecond
	// farewellMax is how long a candidate that ends tries to tell the members.
	farewellMax = 200 * time.Millisecond
	// predecessorMax is how long a port may remain with an earlier process, which a restart has overtaken.
	// Package secondary waits for the peer port before that, and so outlasts a last voter.
	predecessorMax = 8 * time.Second

	// roomMin is the free disk space below which a candidate takes no seat. A voter that has ended on a full
	// disk leaves that much. If its reserve was too small for the store, the next seat needs roomAgain.
	roomMin, roomAgain = 12 << 20, 48 << 20

	// askMax limits an exchange of Statuses, beyond diskless.Hold.
	askMax = 1500 * time.Millisecond
	// dialMax limits a new connection, which may outlast the exchange that has begun it.
	dialMax = 5 * time.Second
	// The pause between two queries that find no leader doubles from queryPauseMin to queryPauseMax.
	queryPauseMin, queryPauseMax = 10 * time.Millisecond, 300 * time.Millisecond
	// crowdSize is how many candidates ask at that pace. More of them ask less often, so that together they ask no more.
	crowdSize = 20
	// staggerEach is the time between two candidates of a crowd that connect to the same voter.
	staggerEach = 4 * time.Millisecond
	// callEvery is how often a leader asks the candidates that it has yet to reach.
	callEvery = time.Second
	// statusMax limits the bytes of a request or answer.
	statusMax = 256 << 10
	// idleMax is how long a connection for Statuses stays open without use.
	idleMax = 10 * time.Second

	// greetingMax is how long a new connection may take to show its kind, and greetingBytes how much it may send for that.
	greetingMax, greetingBytes = 5 * time.Second, 32 << 10
	// strangersMax limits the connections that have not shown who they are. A further one closes the oldest.
	strangersMax = 512
	// forwardsMax limits the clients that a candidate without a seat connects with the leader.
	forwardsMax = 64

	// A candidate that is not ready says so every reportEvery. That is an error once it has been stuck for alarmAfter.
	reportEvery, alarmAfter = 5 * time.Second, 15 * time.Second
	// standbyEvery replaces reportEvery after that time, if the candidate only waits for another one's witness.
	standbyEvery = time.Hour
	// reportAfter hides a Raft election.
	reportAfter = time.Second
)

// stopMax is how long a candidate waits for its server to end. One that is stuck must not keep it from following the
// voters.
const stopMax = 5 * time.Second

// The limits of a witness worker.
const (
	// listMax limits all pages of the pods.
	listMax = 30 * time.Second
	// The last two requests together may take a sixth of the timeout, between these limits.
	closeMin, closeMax = 2 * time.Second, 15 * time.Second
	// writeMin is the least time that a write gets.
	writeMin = 5 * time.Second
	// The pause after an action that has failed doubles up to actionPauseMax.
	actionPauseMax = time.Second
	// actionCheckEvery is how often a candidate that is not ready looks for an action.
	actionCheckEvery = 50 * time.Millisecond
	// A leader repeats a renewal after renewPauseMax, and sends a further read after each hedgeAfter.
	// A candidate without a seat waits up to watchPauseMax, since there may be hundreds.
	renewPauseMax, hedgeAfter, watchPauseMax = 200 * time.Millisecond, time.Second, 4 * time.Second
	// A read that has had no answer for hedgeLate is repeated by any candidate, and less and less often.
	hedgeLate = 5 * time.Second
	// dialersEvery is how often a candidate without a cluster asks one of the members that dial it.
	dialersEvery = 250 * time.Millisecond
	// testEvery is how often a candidate that may found a cluster tests its disk.
	testEvery = time.Second
	// optionalMax limits a list of the pods that would hold up a renewal or a founding.
	optionalMax = time.Second
	// apiReportEvery is how often failed requests are logged.
	apiReportEvery = time.Minute
)
