package secondary

import (
	"time"

	"veche/internal/elect/sharedport"
)

const (
	// strangerMax is how long the port may stay with another candidate. That may be a predecessor with other
	// settings or of an earlier release, which releases its terms and then drains.
	strangerMax = 10 * time.Second
	// startMax is how long a primary may take for its first answer. A voter has 30 s to join, and then reads its log.
	// With askMax it is below the minute for which packages wait for hello, so that they get the cause.
	startMax = 50 * time.Second
	// askMax limits one attempt to get that answer.
	askMax = 5 * time.Second
	// The pause between two attempts is an eighth of the time that they have taken, within these bounds.
	pauseMin, pauseMax = 5 * time.Millisecond, 250 * time.Millisecond
	// warnAfter hides the moments in which a primary starts or leaves.
	warnAfter = time.Second
	// silenceMax is how long a report counts.
	silenceMax = 6 * sharedport.ReportEvery
	// trackAfter is how long the voters of a report count.
	trackAfter = 2 * sharedport.ReportEvery
	// socketLockMax is how long a process waits for another one to open a unix socket.
	socketLockMax = time.Second
)
