package listen

import "time"

// Limits of a port. An unknown client costs at most one slot for the duration
// of a handshake.
const (
	// HTTPConnsMax limits the open connections of the port for people and monitors, unless the
	// process may open so many files that a thirty-second of them is more.
	HTTPConnsMax = 512
	// ReservePart is the part of a port's connections that ordinary requests may not use.
	ReservePart = 16
	lastLook    = 5 * time.Millisecond // for bytes that an evicted connection has received already
	// HandshakeMax limits the time until a connection has sent its first bytes, and
	// until a gRPC connection has finished its handshake. gRPC's clients wait 20 s.
	HandshakeMax = 20 * time.Second
	// silentAfter is when a connection begins to count towards Mux.SilentMax, so that a burst of probes is served.
	silentAfter = time.Second
	// IdleMax is when a connection without requests is closed; clients reconnect by themselves.
	IdleMax = 30 * time.Minute
	// muxQueueMax is how many connections may wait for gRPC or net/http to accept them.
	// Both do so at once, so the queue stays short.
	muxQueueMax = 64
	// acceptRetry is the pause after a failed accept (out of file descriptors).
	acceptRetry = 20 * time.Millisecond
	// unprovenMax is how many requests a client without a certificate or token may have in
	// progress on one connection before the server pauses to read from it. The pauses grow,
	// since some requests, such as a watch of the health, last long.
	unprovenMax      = 16
	unprovenPause    = time.Millisecond
	unprovenPauseMax = 100 * time.Millisecond
)

// Limits of one address on a full server.
const (
	// fairPart is the part of a resource that an address never gives up for another.
	fairPart = 4
	// fairConns is how many connections any address may have without losing its turn in the reserve. It is ZooKeeper's default limit.
	fairConns = 60
	// reserveLook limits the connections of the reserve that are examined for each new one.
	reserveLook = 256
)

// Limits of HTTP.
const (
	HeaderBytesMax = 16 << 10
	HTTPHeaderMax  = 10 * time.Second // to receive all headers
	// HTTPWriteMax limits the time in which a client takes the next piece of an answer. Memory
	// is reclaimed sooner if others need it; this frees the connection.
	HTTPWriteMax = 5 * time.Minute
	// HTTP2StreamsMax limits the requests on one connection of a client that offers both h2 and
	// http/1.1; proxies open more connections then. Each request may be http2Window ahead of its
	// handler, and one of gRPC has relayBytes for its answer. http2RequestBytes is the memory of each.
	HTTP2StreamsMax   = 128
	http2Window       = 64 << 10
	relayBytes        = 4 << 10
	http2RequestBytes = 64 << 10
	// peerWriteMax limits a whole answer to another member, and PeerIdleMax its unused connection.
	peerWriteMax = 30 * time.Second
	PeerIdleMax  = time.Minute
)

// The progress of transfers.
const (
	// A transfer has stalled if it has moved less than ProgressMin bytes in StallMax. A request
	// that has stalled for BodyMax is ended even if no other one needs its memory.
	ProgressMin = 4 << 10
	StallMax    = 5 * time.Second
	BodyMax     = 10 * time.Second

	sweepEvery   = 500 * time.Millisecond
	stallSweeps  = int(StallMax / sweepEvery)
	expirySweeps = int(BodyMax / sweepEvery)

	// Piece is the size of the writes by which the progress of an answer is seen, as of gRPC's.
	Piece = 32 << 10
	// unsentMax limits what the kernel holds for a connection beyond the bytes in flight. By
	// default that is megabytes, which hide a slow client's progress for minutes, delay the
	// answers to its pings and renewals, and count as the container's memory.
	unsentMax = 64 << 10

	// minorPart is the part of a budget that several large bulk charges leave to the others.
	// waitingPart is the part that charges may hold while they wait; then the oldest is ended.
	minorPart   = 4
	waitingPart = 2
)

// The memory of what clients keep open, with the stacks of its goroutines.
const (
	// ConnBytes is that of a connection with TLS and of its first stream of renewals, so that
	// each connection can have one.
	ConnBytes = 36<<10 + StreamBytes
	// PlainBytes is that of a connection of gRPC without TLS and without a stream.
	PlainBytes = 22 << 10
	// newcomerBytes is that of a connection until it is admitted.
	newcomerBytes = ConnBytes - StreamBytes
	// StreamBytes is that of a stream. One in JSON takes more, but is alone on its connection.
	StreamBytes = 24 << 10
	// RequestBytes is that of a request which waits, besides its message.
	RequestBytes = 8 << 10
)

// recallEvery is how often the store can recall its loan, and repayEvery how long a part of that
// must have been unused before it is returned.
const (
	recallEvery = 100 * time.Millisecond
	repayEvery  = 10 * time.Second
	// sharesEvery is how often the limits of clients follow the memory of the process while nothing is lent.
	sharesEvery = time.Second
)

// BackupsMax limits the backups that are sent at a time. Each may hold a second copy of the
// state, if all of it is overwritten meanwhile.
const BackupsMax = 2

// refusalsEvery is how often the log reports the refusals of one limit, at most.
const refusalsEvery = 10 * time.Second

// memoryGuess is assumed for the memory of the process if it has no limit, and filesGuess for
// the files that it may open if the system does not tell.
const (
	memoryGuess = 4 << 30
	filesGuess  = 1 << 16
)

// Limits of the clients that were sent away; see reconnect.go.
const (
	// reconnectWithin is longer than the round trips in which a client connects anew.
	reconnectWithin = time.Second
	// A greeting is held for holdMin at first, and for holdMax in the end. gRPC's clients wait 20 s for it.
	holdMin, holdMax = 250 * time.Millisecond, 15 * time.Second
	// holdCheck is how often a held connection looks whether the server is of use again.
	holdCheck = 100 * time.Millisecond
	// openingMax is more than the preface, the settings and the window of a client, and less than those with a request.
	openingMax = 96
)
