package bench

import "time"

// Bounds of the benchmarks.
const (
	maxKills           = 10_000
	stallEvery         = 5 * time.Millisecond  // far below a heartbeat
	lookEvery          = 50 * time.Millisecond // at a state that is awaited
	kvCallers          = 64                    // enough that commands travel in batches, as under real load
	kvConns            = 8                     // among the callers
	kvTurns            = 5                     // of which the median counts
	kvTurnOps          = 6400                  // half a second of processor time or more, of which a tick is 10 ms
	kvLoneFactor       = 10                    // a lone caller makes that many times the requests of one among many
	kvDeadline         = 2 * time.Minute       // of each request
	kvIdle             = 4 * time.Second
	kvKeys             = 10000 // that are overwritten
	kvStreams          = 100   // of the watchers
	kvFillers          = 256
	kvKeysMax          = 10_000_000 // more than memory holds
	kvWatchersMax      = 1_000_000
	kvQuiet            = time.Second
	kvQuietMax         = time.Minute
	kvRedial           = 5 * time.Millisecond // how finely the end of a restart is seen
	kvRestarts         = 3
	kvRestartMax       = 5 * time.Minute // of a million keys on a busy machine
	shapeSize          = 100_000         // keys in the list at 1×
	shapeSizeMin       = 2 * shapePage
	shapeGrowth        = 10
	shapeGrowthMax     = 2                      // of a unit's cost: deeper trees and colder caches, but far from 10
	shapeWindow        = 600 * time.Millisecond // a third of it is longer than etcd puts off its commits
	shapePutEvery      = 10 * time.Millisecond  // of a caller: how many puts fill a window
	shapeDeadline      = 30 * time.Minute       // for one shape, with the keys that it needs
	shapeBatch         = 100                    // operations in a transaction, below etcd's limit
	shapeProgressEvery = 100_000                // keys
	shapeStride        = 15_485_863             // a prime above kvKeysMax, which scatters the keys of any list
	shapeValueBytes    = 64
	shapePage          = 500    // as Kubernetes begins
	shapeLargePage     = 10_000 // as it ends
	shapeBusyEvents    = 20
	shapeTTL           = 3600                   // seconds, so that no lease ends by itself
	burnMax            = 2 * time.Hour          // a burner that outlives its bench must end by itself
	writeBeforeKill    = 200 * time.Millisecond // so that processors and disk are awake, as in a cluster that is used
	writeBeforeSilence = 5 * time.Second        // so that automatic timing has adapted
	restAfterKill      = 300 * time.Millisecond
)

// Bounds of veche bench store and veche bench large.
const (
	noQuota             = "--quota-backend-bytes=-1"
	dataKeysMax         = 50_000_000 // whose order takes 400 MB
	dataValueMax        = 1 << 20    // below the default limit of a request
	dataSample          = 2000       // keys that are verified
	dataProgressEvery   = 5 * time.Second
	dataMemoryEvery     = 20 * time.Millisecond // far shorter than a garbage collection of a large heap
	dataLogBytes        = 2000                  // shown of a server that has ended
	diskOverhead        = 20                    // stored data take at least a twentieth more than their size
	diskReserve         = 256 << 20             // more than servers write in largeDiskEvery
	storePuts           = 600_000               // in all rounds together, by default
	storeRoundsMax      = 60                    // by default
	storeIntervalRounds = 6                     // the fewest whose extremes contain the median with a confidence of 95 %
	storeTurns          = 32                    // of reads in all rounds together
	storeTurnsMin       = 4                     // in a round
	storeSmall          = 32 << 20              // bytes that cause no background work to disturb the other's turn
	storeTurnPuts       = 2000                  // into a small store
	storeTurnReads      = 3200                  // a tenth of a second, in which a machine's speed changes little
	storeTurnLoneReads  = 100
	storeTurnPages      = 5
	storeSettleMin      = 100 * time.Millisecond // after which etcd commits
	storeSettlePerMiB   = 2 * time.Millisecond   // the background work of a larger store has longer pauses
	storeSettleMax      = 2 * time.Second
	largeDiskEvery      = 250 * time.Millisecond
	largeRateMax        = 1_000_000
	largeMemoryMin      = 64 << 20 // below which an empty server hardly runs
)

// Limits of veche bench zookeeper.
const (
	zooKeeperNodesMax = 1_000_000 // in a turn
	zooKeeperSizeMax  = 1_000_000 // which leaves room for the path in a frame
	zooKeeperBytesMax = 1 << 30   // in a turn; an ensemble has them in memory
)
