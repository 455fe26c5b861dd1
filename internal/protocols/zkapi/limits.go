package zkapi

import (
	"time"

	"veche/raft"
)

const (
	// DefaultTimeoutMin and DefaultTimeoutMax are the range of session timeouts that is granted, as by a ZooKeeper
	// with the usual tickTime of 2 s. Some clients ask for less, and rely on that. No range begins below TimeoutFloor.
	DefaultTimeoutMin, DefaultTimeoutMax = 4 * time.Second, 40 * time.Second
	TimeoutFloor, TimeoutCeiling         = 500 * time.Millisecond, 24 * time.Hour

	// FrameFloor and FrameCeiling are the range of Settings.FrameMax. A request and its client's identities must fit into a command of 32 MiB.
	FrameFloor   = 1 << 10
	FrameCeiling = 31 << 20
	// framePart is the part of the memory for requests that one frame may take, as for etcd's clients.
	framePart = 2
	// partBytes is about the memory of a decoded part of a multi. partsAlways is more parts than a frame of the default size can have.
	partBytes, partsAlways = 128, 75_000

	// helloBytesMax limits the first frame, which comes before any memory is charged.
	helloBytesMax = 1 << 10

	// idleBytes is the size of the buffers that a connection keeps, and burstBytes that of its input while that fills them.
	idleBytes, burstBytes = 4 << 10, 128 << 10
	// requestCopies is how often a large input buffer is charged: as received, decoded, and as a command or its replies.
	requestCopies = 3
	// requestsMax limits the requests that are decoded at a time, since a small one takes ten times its size then.
	requestsMax = 1024
	// freeBytes is how much output a connection may have without a charge.
	freeBytes = 16 << 10

	// batchPart is the part of the free memory for large replies that the reads of one batch may fill, up to batchBytesMax.
	// replyCopies is how often they are charged, since their buffer grows by copying.
	batchPart, batchBytesMax, replyCopies = 8, 16 << 20, 2
	// gatherBytesMax limits a buffer that grows for further requests, so that their command is no larger than that of one frame may be.
	// logPart does so for a small log, which would have to be empty for a command of its own size.
	gatherBytesMax, logPart = 1_000_000, 8
	// A command waits for further requests until none has come for gatherGap. In all it waits for a quarter of the latest
	// commit, but from gatherMin to gatherMax.
	gatherGap, gatherMin, gatherMax = time.Millisecond, 3 * time.Millisecond, 10 * time.Millisecond
	// slowCommit is the commit from which a gatherGap pays although no request is on its way.
	slowCommit = 8 * gatherGap
	// aloneMax is after how many such waits in vain only one in as many commands waits.
	aloneMax = 8

	// spareSessions is how many sessions a member opens in a full store within the longest timeout. Without a session
	// no client could delete a node.
	spareSessions = 256
	// warnEvery is how often the log repeats why clients are refused, at most.
	warnEvery = time.Minute

	// listsMax limits the lists of watches and nodes that are sent at a time. Each has a buffer, and may keep a few deleted paths.
	listsMax = 32
	// rowsAtOnce is how many sessions or nodes dump reads while no command is applied.
	rowsAtOnce = 512

	// peerSilenceMax is for how long a silent member counts as a follower in mntr, unless the election timeout is longer.
	peerSilenceMax = 2 * raft.Second

	// A hello waits for a majority for cutOffMin to cutOffMax, counted from the loss of that.
	cutOffMin, cutOffMax = time.Second, 4 * time.Second

	// busyPause is how long a write waits after the leader has had too many.
	busyPause = 10 * time.Millisecond
	// reapEvery is for how long an emptied container stays at least, as in ZooKeeper.
	reapEvery = time.Minute
	// expireEvery is how often a member looks for nodes whose TTL has ended.
	expireEvery = time.Second
)
