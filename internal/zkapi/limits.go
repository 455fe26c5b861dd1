package zkapi

import "time"

const (
	// DefaultTimeoutMin and DefaultTimeoutMax are the range of session timeouts that is granted. No range begins below TimeoutFloor.
	DefaultTimeoutMin, DefaultTimeoutMax = 2 * time.Second, 40 * time.Second
	TimeoutFloor, TimeoutCeiling         = 500 * time.Millisecond, 24 * time.Hour

	// helloBytesMax limits the first frame, which comes before any memory is charged.
	helloBytesMax = 1 << 10
	// IdentityBytesMax limits the identities of a connection. Each of its writes carries them through the log.
	IdentityBytesMax = 16 << 10

	// idleBytes is the size of the buffers that a connection keeps, and burstBytes that of its input while that fills them.
	idleBytes, burstBytes = 4 << 10, 128 << 10
	// freeBytes is how much output a connection may have without a charge.
	freeBytes = 16 << 10

	// busyPause is how long a write waits after the leader has had too many.
	busyPause = 10 * time.Millisecond
	// reapEvery is for how long an emptied container stays at least, as in ZooKeeper.
	reapEvery = time.Minute
)
