package lookup

import "time"

const (
	// serverLead is how long ForDialing waits for one server alone. Most answers take a few milliseconds.
	serverLead = 150 * time.Millisecond

	// serversMax is the limit of resolv.conf(5).
	serversMax = 3
)
