package testbed

import "time"

const (
	// timeout is how long the bed waits for anything, in virtual time.
	timeout = time.Minute
	// Await looks again after pollMin at first, and after pollMax at most. Each look may cost a handshake of TLS.
	pollMin, pollMax = 10 * time.Millisecond, 250 * time.Millisecond
	// statusMax is how long a member may take to report its status.
	statusMax = 2 * time.Second

	// linesMax is how many lines of a steward may be unread before its pipe fills.
	linesMax = 1024

	// diskBytes is the smallest disk that a server accepts. It has the smallest segments, which are the cheapest to fill.
	diskBytes = 160 << 20
	// A disk that has roomyBytes free admits creditBytes before its files are measured again. The log fills a segment
	// in thousands of small writes, and a measurement for each would take a quarter of a test's time.
	roomyBytes  = 64 << 20
	creditBytes = 1 << 20
	// memoryBytes is the usual memory of a member.
	memoryBytes = 256 << 20
)

// The ports of each member. They are unusual and its address is one of loopback, in case some code dials past the bed.
const (
	clientPort = 701 + iota
	peerPort
	httpPort
	zooKeeperPort
	apiPort
)
