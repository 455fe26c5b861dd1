package service

import "time"

// Limits of one request.
const (
	// answerMargin is how long before the client's deadline a request ends, so that the
	// client gets the server's error and not its own timeout. If less than ten times
	// that is left, it is a tenth of what is left.
	answerMargin = 100 * time.Millisecond
	// changeRetryPause is the pause between two attempts to change the members while
	// the leader is busy with another change: a few round trips and syncs.
	changeRetryPause = 20 * time.Millisecond
	// changesMax limits the changes of one request, and LearnersMax the learners of a
	// cluster: each is sent the whole log, and a leader serves a few at once.
	changesMax  = 64
	LearnersMax = 15
	// lockedReadMax limits the versions that a read may look at while nothing is applied: about a
	// tenth of a millisecond. A longer read uses a clone, which costs the next write a few microseconds.
	lockedReadMax = 2000
	// pagedListsMax limits the lists whose counts are remembered, and pagedKeysMax the key and
	// end of each: 1 MiB in all.
	pagedListsMax = 512
	pagedKeysMax  = 2 << 10
	// A request loads values from disk with one goroutine for each loaderValues of them, so their
	// buffers add little to its memory, and with at most loadersMax.
	loaderValues = 16
	loadersMax   = 8
	// loaderBatch is how many values a loader reads at once, before it notices that its request has ended.
	loaderBatch = 64
	// The result of a write always has room for fewVersions: 10 KiB. Larger results without room in the memory for
	// responses may have one version for each unclaimedBytes of the clients' memory, and so take an eighth of it.
	fewVersions    = 128
	unclaimedBytes = 8 * 80
	// A read is not counted in advance if its limits allow no more than uncountedVersions: 256 KiB of its response.
	// rangesCountedMax limits the ranges of a transaction whose versions are counted exactly. That may
	// take as long as the read, and the cost of the transaction does not cover it.
	uncountedVersions = 1024
	rangesCountedMax  = 8
	// valueTurns is how many reads may compare values from disk at a time; each holds one value. A read that sorts
	// them holds more, and takes sortTurns.
	valueTurns = 8
	sortTurns  = 5
	// hashPiece is how many bytes HashKV reads at a time: a few milliseconds, in which
	// nothing is applied.
	hashPiece = 4 << 20
	// backupPiece is the size of the pieces of a backup. backupHeadMax limits its head:
	// 64 members of 4 KiB.
	backupPiece   = 256 << 10
	backupHeadMax = 1 << 20
)

// Limits of the time without a leader; see outage.go.
const (
	// electionGrace is long enough for an election after a split vote.
	electionGrace = 250 * time.Millisecond
	// statusEvery is how often the status of a Node is looked at that does not report its changes.
	statusEvery = 100 * time.Millisecond
	// briefOutage leaves a client with a lease of 5 s the time to renew it elsewhere.
	briefOutage = time.Second
	// levelCheck is how often a request that is held after a restart looks whether it may go on.
	levelCheck = 5 * time.Millisecond
	// leastTimeout lets clients outlast the network breaks that they outlast with etcd, whose
	// defaults end streams after 3 to 5 s. It is below the 5 s after which etcdctl times out.
	leastTimeout = 4 * time.Second
	// leaderLossElections is the number of election timeouts to which briefOutage and
	// leastTimeout are extended.
	leaderLossElections = 3
	// pauseMax is for how long the others may go on before a member without room ends its watches. A member that only
	// frees garbage is back sooner. A watch that is resumed may be lost to a compaction.
	pauseMax = 4 * time.Second
)

// Limits of leases, locks and elections.
const (
	// renewEvery is the longest that a renewal waits for others to share its command: a 25th
	// of the shortest time to live. For renewRun and renewGain see renewalLoad.
	renewEvery = 20 * time.Millisecond
	renewRun   = 32
	renewGain  = 3
	// renewalsMax limits the reads with renewals that are under way, and renewalCommandsMax the commands: those of an election.
	renewalsMax, renewalCommandsMax = 48, 16
	// renewalsUnpaced is how many of those reads may begin without a pause.
	renewalsUnpaced = 32
	// None may for strainLasts after one has taken longer than renewSlow.
	renewSlow, strainLasts = 60 * time.Millisecond, 2 * time.Second
	// renewTries limits how often one is proposed while the leader is overloaded, with pauses of
	// renewRetry: for about a second, half of etcd's shortest time to live.
	renewTries = 10
	renewRetry = 100 * time.Millisecond
	// The leader's records of kept leases may take one of recordParts of the store's memory. With more leases, renewals are commands.
	recordParts = 16
	// ClaimTTL is the time to live, in seconds, of the lease that a lock or an election
	// creates for a client without one, as in etcd. claimRenew is how often it is renewed
	// while the client waits.
	ClaimTTL   = 60
	claimRenew = ClaimTTL * time.Second / 3
	// claimScanMax limits the changes that are searched for whether a key has been the oldest.
	claimScanMax = 1000
	// claimRetry is the pause between two attempts to confirm or to remove a key while there
	// is no leader.
	claimRetry = 100 * time.Millisecond
)

// Limits of space.
const (
	// tidyChanges is how many changes are removed at a time after a compaction: some 200
	// microseconds, for which readers wait.
	tidyChanges = 100
	// spaceEvery is how often the space is looked after: fast clients fill a quarter of a small
	// quota in that time. hurryRest is the pause after a compaction for lack of space has failed.
	spaceEvery = 100 * time.Millisecond
	hurryRest  = time.Second
	// Once the store has not changed for spaceRestAfter, the space is looked after every spaceRest,
	// and at the next change. No event tells when other programs fill the disk.
	spaceRestAfter = 2 * time.Second
	spaceRest      = time.Second
	// A write that waits for room tries again after pauses from roomPauseMin to roomPauseMax.
	roomPauseMin = time.Millisecond
	roomPauseMax = 128 * time.Millisecond
	// exhaustedEvery is how often garbage is collected to see whether used-up memory has room again.
	exhaustedEvery = time.Second
	// deleteBytes is the memory that deleting a key takes until the next compaction. Up to
	// deleteAlways keys fit into the margin that a server keeps.
	deleteBytes  = 192
	deleteAlways = 10_000
	// backupCheckEvery is how often the memory is checked while a backup is sent.
	backupCheckEvery = 20 * time.Millisecond
	// revisionsEvery is how often the history is compacted to a number of revisions, as in
	// etcd.
	revisionsEvery = 5 * time.Minute
	// periodParts is how often the history is compacted within its period, so that it takes a tenth more space.
	periodParts = 10
)

// spaceWarnings are the parts of a limit at which the log warns, in percent.
var spaceWarnings = [...]int64{80, 95}

// Limits of the log of ZooKeeper's sessions.
const (
	// expiryBacklogMax limits the lines that wait for the log, each of which takes expiryBytes and its paths.
	// That is 100,000 sessions with a short path each.
	expiryBacklogMax, expiryBytes = 16 << 20, 128
	// expiryPathShown limits a path in such a line, in runes.
	expiryPathShown = 200
)
