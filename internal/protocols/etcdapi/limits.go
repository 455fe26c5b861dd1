package etcdapi

import (
	"time"

	"veche/internal/service/listen"
)

// Limits of gRPC.
const (
	// requestWorkers serve one request after the other, so that the stack of a goroutine
	// does not grow for each. If all are busy, a request gets a goroutine of its own.
	requestWorkers = 256
	// readBuffer is what each connection keeps for reading, also while it is idle: dozens of small
	// requests. Larger frames are read without it.
	readBuffer = 4 << 10
	// PingEvery and PingWait are the defaults for the server's pings, and PingMin for how often a
	// client may ping, as in etcd. A ping waits behind all that a slow client has not read, so
	// frequent ones would cut it off; TCP's keepalive detects a client that has vanished.
	PingEvery = 2 * time.Hour
	PingWait  = 20 * time.Second
	PingMin   = 5 * time.Second
)

// Limits of one request.
const (
	// receiveOverhead is what gRPC may receive beyond Config.RequestBytes, as in etcd, so that a request
	// slightly too large gets etcd's error and not gRPC's.
	receiveOverhead = 512 << 10
	// forwardBytesMax limits the leader's answer to a forwarded request: 64 members of
	// 4 KiB.
	forwardBytesMax = 1 << 20
	// joiningWait is how long a new voter holds a request before it sends the client elsewhere.
	joiningWait = 50 * time.Millisecond
	// keepAlivesMax limits the renewals that one stream has under way.
	keepAlivesMax = 256
	// A renewal that needs the log holds up the later ones of its stream for overtakeAfter: longer than a commit, and a
	// tenth of the shortest TTL. transferMax limits those that are overtaken, which take about 200 bytes each.
	overtakeAfter = 50 * time.Millisecond
	asideMax      = 4096
)

// Memory for requests and answers; see listen.Memory.
const (
	// windowBytes is how much of a request a client may send before the server reads
	// it: the smallest possible window. connWindow is the same for a connection, which
	// holds no data.
	windowBytes = 64<<10 - 1
	connWindow  = 1 << 20
	// requestOverhead is the memory of a request besides its message. streamBytes is
	// the most that one holds while it is not read.
	requestOverhead = 4 << 10
	streamBytes     = windowBytes + 1 + requestOverhead
	// requestCopies is how many copies of a message exist at a time: as received,
	// decoded, as a command. gatewayCopies is the same for requests and answers in
	// JSON.
	requestCopies = 3
	gatewayCopies = 5
	// gatewayEventBytes times gatewayCopies is what an event in JSON takes beside its key and values:
	// three decoded messages, and the names of their fields.
	gatewayEventBytes = 192
	// watchHeadMax is more than a WatchResponse has beside its events.
	watchHeadMax = 64
	// SmallRequest limits the requests that hold no values.
	SmallRequest = 64 << 10
	// loginBytesMax limits an Authenticate, which may wait long with its memory.
	loginBytesMax = 4 << 10
	// bulkRequest and bulkAnswer are the sizes beyond which the memory of a request or an answer is
	// a bulk charge; see listen.Budget.
	bulkRequest = 256 << 10
	bulkAnswer  = listen.Piece
	// jsonStart is the size that a request in JSON is assumed to have until more has arrived.
	jsonStart = 4 << 10
	// smallAnswer is the size up to which an answer may be made before there is memory to send it.
	// recordBytes is the memory of a record in an answer, besides its key and value.
	smallAnswer = 256 << 10
	recordBytes = 256
	// encodedRecordMax is the part of recordBytes that the store's result leaves for a record's encoding.
	encodedRecordMax = recordBytes - 80
	// encodedRecordsMax limits the records that are encoded in advance, to about 3 MiB. They are
	// copied in one piece, and a garbage collection stops all requests until that is done.
	encodedRecordsMax = 16 << 10
	// operationBytes is the memory of an operation of a transaction, besides its keys and value. That of fewOperations
	// is covered by the request. Even the smallest server takes a transaction of operationsAlways.
	operationBytes   = 1 << 10
	fewOperations    = 16
	operationsAlways = 16 << 10
	// resultWait limits the time that the result of a write waits for memory, since it keeps its values on disk.
	resultWait = time.Minute
	// rangePiece is the size from which on a RangeStream sends what it has read.
	rangePiece = 192 << 10
	// leastTracked is the smallest buffer for which gRPC reports when it was sent.
	leastTracked = 1<<10 + 1
	// RoomWait limits the time that a request without a deadline waits for memory. Those that
	// hold it make progress, so it is long.
	RoomWait = time.Hour
)

// Limits of a member that sends its clients to the others.
const (
	// handlerGrace is how long a handler has to end its request itself. It may know the outcome.
	handlerGrace = 50 * time.Millisecond
	// writeGrace is that time for a write. It then has waited for longer than it would at etcd.
	writeGrace = 7 * time.Second
	// Without a leader, each of the 100 attempts of etcd's Go client takes at least unledWait.
	// A request with no more than shortDeadline left, which is etcdctl's default, fails instead.
	unledWait, shortDeadline = 75 * time.Millisecond, 5 * time.Second
	// An attempt takes up to a share of the outage or of its deadline, so all of them last for over two minutes.
	unledShare, unledWaitMax = 16, 2 * time.Second
	// loginReturnsMax is returnsMax for a login. That takes half a second, and etcdctl allows 2 s.
	loginReturnsMax = 3
	// returnsMax is how often in a row a client may come back with a refused watch before it is taken to know no other
	// member. That takes about 4 s, and etcd ends such a watch after 3 to 5 s.
	returnsMax = 10
	// A refused connection whose successor is greeted at once is kept for hangUpMin.
	hangUpMin = 250 * time.Millisecond
	// Of the clients that have come back, hangUpBurst are sent away at once, and then one each hangUpEvery.
	hangUpBurst, hangUpEvery = 1000, 10 * time.Millisecond
	// After hangUpCalm without a hang-up, no client counts as one that has come back. The burst is whole again by then.
	hangUpCalm = hangUpBurst * hangUpEvery
	// A member that merely lacks a leader begins after hangUpLeaderless.
	hangUpLeaderless = time.Second
	// refusalHold is how long a refusal in JSON stays open, as long as etcd is silent. Each refusalCheck, it ends if the
	// member serves again.
	refusalHold  = 7 * time.Second
	refusalCheck = 250 * time.Millisecond
)
