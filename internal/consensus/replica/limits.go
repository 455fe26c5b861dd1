package replica

import "veche/raft"

const (
	// pendingMax limits the pending commands of a member, including the ended ones between
	// them. 16,384 commands arrive in a third of a second at 50,000 a second.
	pendingMax = 1 << 14

	// pendingBytesMax limits the same in bytes. The leader has a limit of its own; this one
	// keeps a follower without a leader small.
	pendingBytesMax = 64 << 20

	// commandBytesMax is the default limit for a command with its stamp, as in raft.
	commandBytesMax = 4 << 20

	// forwardBytesMax and forwardEntriesMax limit one message of forwarded commands, so
	// that a heartbeat never waits long behind it.
	forwardBytesMax   = 512 << 10
	forwardEntriesMax = 1024

	// retryMax limits the pause before a command is forwarded again. The pause starts at
	// the election timeout and doubles: copies help if a message was lost, but not if the
	// leader is slow.
	retryMax = 4 * raft.Second
	// The pause is longer by slowTime for each slowBytes of commands. They cross a link of 6 Mbit/s three times in that.
	slowBytes, slowTime = 32 << 10, 125 * raft.Millisecond

	// readsMax limits the pending reads of a group. A read takes a few words.
	readsMax = 1 << 16

	// readRoundsMax limits the read rounds in flight. Further reads wait for the next
	// round, which serves any number of them.
	readRoundsMax = 48
	// notedRounds more are only for reads with notes, so that lost plain reads delay no renewal of a lease.
	notedRounds = 8

	// ApplyAhead limits the batches that the Applier has: the one it applies, and enough
	// others that it never waits. The rest stays in the group, as slices of the log, which
	// is in memory anyway.
	ApplyAhead = 4

	// applyBytesMax and applyEntriesMax limit one batch, so that a reader waits for the
	// state machine's lock no longer than a few milliseconds.
	applyBytesMax   = 1 << 20
	applyEntriesMax = 4096

	// snapshotBytesDefault is how many applied bytes make a snapshot due: a restart applies
	// no more than that again, in about a second.
	snapshotBytesDefault = 64 << 20

	// A snapshot may rest until the log has grown by one leisurePart of what makes the next one due.
	leisurePart = 4
	// pieceBytesDefault fills a peer's window twice, so that reading the disk does not slow its catch-up.
	pieceBytesDefault = 16 << 20

	// snapshotPiece is the size of the buffer for reading a snapshot.
	snapshotPiece = 32 << 10

	// chunkBytes is the size of a chunk in which a snapshot is sent: it occupies the lane
	// for some milliseconds, and its header costs nothing in comparison.
	chunkBytes = 256 << 10

	// fetchWindow limits the chunks that a member requests at a time, and those that wait
	// to be written to its disk: 2 MiB, enough for 40 MB/s with a round trip of 50 ms.
	fetchWindow = 8

	// serveMax limits the chunks that are read for one peer at a time, servesMax those for
	// all: a peer requests fetchWindow, and may begin anew meanwhile.
	serveMax  = 2 * fetchWindow
	servesMax = 4 * serveMax

	// changesMax limits the pending changes of the members. The core works on one at a time
	// and refuses the others.
	changesMax = 64

	// sessionsMax limits the rows of the session table for the members of a configuration,
	// as raft does. There may be as many rows for members that it removed.
	sessionsMax = 64

	// inboxMessagesMax and inboxBytesMax limit the received messages that wait for a turn.
	// Further ones are dropped and counted; Raft treats them as lost. Leaders keep far less
	// in flight.
	inboxMessagesMax = 1 << 14
	inboxBytesMax    = 128 << 20

	// inboxRequestsMax limits the requests that wait for a turn; further ones fail with
	// ErrOverloaded at once.
	inboxRequestsMax = 1 << 16

	// digestsKept is how many of the latest digests a member keeps, at 16 bytes each: as
	// many entries as it may apply before the leader's request for one arrives.
	digestsKept = 1 << 13

	// roundsKept is how many rounds of digests a leader keeps open: a member that is more
	// than two seconds behind is compared once it has caught up.
	roundsKept = 8

	// heardMax limits the members whose messages are counted: as many as a configuration
	// can have.
	heardMax = 64

	// heardBoots limits the processes of a member whose forwarded batches are
	// distinguished: the one that runs, and earlier ones whose messages may still arrive.
	heardBoots = 4

	// tailMax is how many of the newest entries Status has: a row of cells on a wide
	// screen.
	tailMax = 64
)

const (
	// readPause is the pause after a failed read round: a round trip, not a noticeable
	// delay.
	readPause = 5 * raft.Millisecond

	// digestEvery is how often the members compare their data. Request, reply and result
	// take two periods and a few turns, so a difference is found within a second.
	digestEvery = 250 * raft.Millisecond

	// fetchRetryMax limits the pause before a chunk is requested again. It is longer than
	// retryMax because a slow link may need that long for a chunk.
	fetchRetryMax = 30 * raft.Second

	// fetchPatience is how long a snapshot is fetched after the core has last asked for it:
	// it asks at every heartbeat, but not during an election.
	fetchPatience = 10 * raft.Second

	// serveIdle is how long a file is kept open for a peer that requests nothing.
	serveIdle = 10 * raft.Second

	// serveLookEvery is how often a leader looks whether its peers have installed their files.
	serveLookEvery = 200 * raft.Millisecond

	// snapshotRest is the pause after a snapshot that could not be saved: a full disk does
	// not get room in a moment, and another attempt may cost as much as the snapshot.
	snapshotRest = 10 * raft.Second

	// yieldRest is the shortest time that a member leads although it cannot accept writes:
	// if no disk has room, leadership moves no faster than that.
	yieldRest = raft.Second

	// entryOverhead is what an entry costs in bytes besides its data, so that many empty
	// commands lead to snapshots and short batches, too.
	entryOverhead = 48
)

// Limits of the reports on room; see room.go.
const (
	// A group looks at its room after roomLookEvery. It sends a changed report after roomChangeEvery, and
	// the same one after roomRepeatEvery. A member is silent when two were lost.
	roomLookEvery   = 25 * raft.Millisecond
	roomChangeEvery = 100 * raft.Millisecond
	roomRepeatEvery = raft.Second
	roomSilentAfter = 3 * raft.Second
	// A silent member gets a report after roomProbeEvery. That is well above the transport's pause between two connections.
	roomProbeEvery = 2 * raft.Second
	// A group also looks whenever its log has grown by roomLookBytes.
	roomLookBytes = 1 << 20
	// refeedAfter is how long a paused member may free garbage before it is offered a snapshot.
	refeedAfter = 2 * raft.Second
)

// Limits of the waits for a batch; see gather.go.
const (
	// After a batch that took less than gatherCheap, nothing waits: a wait would cost more than it saves.
	gatherCheap = raft.Millisecond / 4

	// Fewer than crowdMin commands are not waited for, so that a few writers keep their latency. A backlog of
	// crowdMax fills a batch of the library. The wait lasts as long as the latest batch took, but at most crowdWait,
	// which is about a round of replication on one network.
	crowdMin, crowdMax = 8, 1024
	crowdWait          = 2 * raft.Millisecond

	// A rest is restPerBatch times as long as the latest batch took, but at most restMax, which is below a heartbeat.
	// It ends at restEntries, since a read or a new leader would have to apply them first.
	restPerBatch = 8
	restMax      = 20 * raft.Millisecond
	restEntries  = 128
	// A follower rests only restAfter after its latest request, so that one which serves reads stays up to date.
	restAfter = raft.Second
)
