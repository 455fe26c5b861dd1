package reach

import "time"

const (
	// askMax is how long a lost machine can delay an explanation.
	askMax = 2 * time.Second
	// rereadEvery is how often a command that watches reads the witness. That is less often than a leader does.
	rereadEvery = 2 * time.Second
	// cookieFileMax is far above the 255 characters of an atom.
	cookieFileMax = 4096
)
