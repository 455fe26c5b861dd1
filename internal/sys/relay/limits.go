package relay

import "time"

const (
	// linesMax limits the log lines that wait for a handler: about a megabyte, and far more
	// than a change of leader or members causes. Further lines are dropped and counted.
	linesMax = 4096

	// FlushMax is how long a member that stops waits for its queues. A logger that works
	// needs much less, even on a busy machine. It is less than the second after which
	// Node.Close blames the state machine.
	FlushMax = 500 * time.Millisecond
)
