package voter

import "time"

const (
	openingPauseMax  = time.Second            // between two looks at a new cluster that another voter opens
	requestMax       = 5 * time.Second        // for a change of the members: a dozen elections
	changePause      = 250 * time.Millisecond // between two attempts at such a change: an election
	statusPause      = 20 * time.Millisecond  // between two looks at a status that lags behind a read
	localBufferBytes = 256 << 10              // in each direction of a connection to a Local
)

// Of a listed voter that takes its seat again.
const (
	rejoinPause, rejoinPauseMax      = 100 * time.Millisecond, time.Second // between two questions to the others
	rejoinAskMax, leaveAskMax        = 1500 * time.Millisecond, 500 * time.Millisecond
	rejoinWarnAfter, rejoinWarnEvery = 5 * time.Second, time.Minute
)

// Of a listed voter that follows its list.
const (
	membersAskMax = 4 * time.Second        // for a node that is in reach: ten round trips across the world
	othersAskMax  = 300 * time.Millisecond // for further answers, once those are in that matter
	askedMax      = 128                    // addresses in one survey: twice the members of a cluster
	dialerLasts   = 10 * time.Second       // for how long a silent dialer forbids a founding; it would have dialed again
	planWarnAfter = 5 * time.Minute        // a deploy has usually reached the next node by then
	mergedAfter   = 30 * time.Second       // for a list without a voter; a hasty move has usually gone on by then
	raiseMax      = 5 * time.Second        // for a raise of the tokens; another voter takes over after twice that
	raiseTries    = 3                      // to the date; a store that refuses so often would keep refusing
	datesAskMax   = 100 * time.Millisecond // for the dates beyond a quorum, which only outvote a clock that is behind
	floorStep     = 100_000                // revisions between two writes of the floor: a tenth of a second of the date
)
