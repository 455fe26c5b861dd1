package raft

// PriorityMax is what a Change records for the priority 255. Programs below LevelRoom stop at a
// configuration with 255.
const PriorityMax = 254

const (
	// fastTriesMax is how often a candidate doubles its pause after the leader's
	// process ended. The pause is then longer than any election timeout.
	fastTriesMax = 6

	// membersMax is the largest number of members. Majorities are counted in arrays of
	// this size on the stack; more than nine voters are already unusual.
	membersMax = 64

	// forwardedReadsMax is how many reads a follower may have forwarded to its leader.
	// The host forwards all reads of a turn as one, so 1,024 are a second of turns
	// without a reply.
	forwardedReadsMax = 1024

	// leaderReadsMax is how many reads may wait at the leader for a round of
	// heartbeats, and followerReadsMax how many of them may come from one follower. A
	// follower's host forwards all reads of a turn as one, and has at most 48 forwarded
	// at a time.
	leaderReadsMax   = 1 << 16
	followerReadsMax = 64

	// awaitMax is how long a leader keeps the log for a member that fetches its
	// snapshot and does not answer. A restart may take that long.
	awaitMax = 30 * Second

	// foreignMax is how many servers of other clusters are recorded, and foreignRest
	// the shortest time between two refusals to one of them. So a server that connects
	// to this one by mistake causes little work.
	foreignMax  = 64
	foreignRest = 10 * Second

	// commitRest is how long after its last write a server writes a new commit index to
	// disk if there is nothing else to write, so that it is known after a restart. That
	// costs at most ten syncs per second, and none while there are other writes.
	commitRest = 100 * Millisecond

	// removedMax is how many removed members a configuration lists.
	removedMax = 64

	// skippedMax is how many skipped entries a configuration lists. Servers that still
	// have an older one in their logs have already applied entries after it.
	skippedMax = 64

	// chunkMax is the largest size of the data in a SnapshotChunk.
	chunkMax = 1 << 20

	// NoteMax limits the note of a read, and its answer. They share a connection with the heartbeats.
	NoteMax = 128 << 10

	// annexMax limits the Request of a SnapshotAnnex, which may name two keys of the largest size.
	annexMax = 128 << 20

	// durationMax is the longest Duration in a message: more than a day, far above any
	// timeout, and far below what could overflow when it is added to a Time.
	durationMax = 100_000 * Second

	// textMax is the longest name or address in a configuration, in bytes.
	textMax = 1024

	// probeBytes is the largest size of the entries in an AppendEntries that is sent to
	// a follower before the logs are known to agree. They may be refused and sent
	// again.
	probeBytes = 64 << 10

	// healthyAfter is how long a member must have answered without interruption, after
	// a silence, before a change of the voters relies on it.
	healthyAfter = 3 * Second

	// termLeap is how far a term may be above the current one on the word of a single
	// member, within termRest. It is a million elections, which take days. So a forged
	// term raises the cluster's by a tiny part of the range, and only a member that was
	// disconnected for longer, or is new, needs to hear from a majority. Without
	// termRest, many messages could raise a server's term to where no other member
	// follows.
	termLeap Term = 1 << 20
	termRest      = Second

	// termMax is the highest term. Each election adds one, so no cluster comes near it.
	// A higher term is forged, and incrementing it might overflow.
	termMax Term = 1 << 62
)
