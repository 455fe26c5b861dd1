package host

import (
	"time"

	"veche/raft"
)

const (
	// foundingRest, plus an election timeout, is what the members of an older cluster need
	// to reconnect to this server and to contact it: transport dials twice a second.
	foundingRest = raft.Second

	// prepareRest is the pause after the log's next segment could not be prepared. A full
	// disk does not get room a write later, and another attempt costs up to a segment of
	// zeros.
	prepareRest = raft.Second
	// If a part of a segment takes over preparePartMax, the preparer writes the rest at once.
	preparePartMax = 100 * time.Millisecond

	// tidyRest is the pause between two calls of Tidier.Tidy: if the system suspends this
	// process in one, commands and readers wait for it.
	tidyRest = time.Millisecond

	// stallMin, or stallTimeouts election timeouts if that is more, is each of the two waits of
	// a leader that applies nothing: longer than a garbage collection or a slow sync. They grow
	// to at most stallMax, so that a state machine that hangs is replaced within about a minute.
	stallMin      = raft.Second
	stallTimeouts = 4
	stallMax      = 30 * raft.Second

	// stallWarning is how long a snapshot makes no progress before it counts as failed.
	stallWarning = 10 * raft.Second

	// A finding of the verdict is logged again after verdictRepeat, and its end once that has lasted for verdictCalm.
	verdictRepeat = 600 * raft.Second
	verdictCalm   = 10 * raft.Second
	// trialsPerTurn is how many calls of Examine begin in one turn.
	trialsPerTurn = 16
)

const (
	// clockStepMin is the least time between two marks of the clocks. It is far below any promise,
	// so that a change of steering is soon followed.
	clockStepMin = 10 * time.Millisecond
	// clockStepDelays is how many times longer a step is than the reading that ends it, at least. A
	// delay counts in two steps, so the clocks err by 0.1 % at most, and to their safe side.
	clockStepDelays = 2000
	// clockReuse is for how long a reading of the eager clock is used again; about a hundred times as
	// long as it takes.
	clockReuse = 100 * time.Microsecond
)

// The files that a restart needs are looked for every directoryEvery. Missing ones are written again only after
// repairLooks, since another program may still be deleting the rest.
const (
	directoryEvery = time.Second
	repairLooks    = 10
)

// collectEvery is how often an annex is asked for garbage, and collectRest the pause after an error.
const (
	collectEvery = time.Second
	collectRest  = 10 * time.Second
)

// A snapshot that is on its way for longer than transferQuiet is logged, and again after transferLogEvery.
const (
	transferQuiet    = raft.Second
	transferLogEvery = 5 * raft.Second
)

const (
	// scrubFirst is the time from the start, or from a scrub that has failed, to the next. scrubEvery is the usual one.
	scrubFirst = time.Minute
	scrubEvery = 6 * time.Hour
	// renewalWait is how long the repair of the log waits for the snapshot that replaces its damaged entries.
	renewalWait = 5 * time.Minute
	// A scrub reads pieces of scrubPiece, with scrubRest after each, so that it takes under 1 % of a core.
	scrubPiece = 1 << 20
	scrubRest  = 200 * time.Millisecond
)
