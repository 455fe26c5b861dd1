package postgres

import "time"

const (
	// schemaMax is the length at which the server cuts an identifier off.
	schemaMax = 63

	// hostLead is how long a host or an address is tried alone. Most connections are made in less.
	hostLead = 500 * time.Millisecond
	// dialMax lets the caller begin again before the kernel's pauses grow long. A lost SYN is repeated after a second.
	dialMax = 2 * time.Second
	// closeMax limits the goodbye to a server.
	closeMax = 100 * time.Millisecond
)
