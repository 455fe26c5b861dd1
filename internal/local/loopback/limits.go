package loopback

import "time"

// The range of ports from which HoldPorts chooses. The kernel uses higher ports for outgoing
// connections, and the fixtures of test/compat use lower ones.
const (
	demoPortMin = 23000
	demoPortMax = 32000
)

// Bounds of the network between the demo's servers.
const (
	maxProxyConns    = 4096                  // two a pair and lane, with room for redials during a cut
	proxyBuffer      = 64 << 10              // one read of a busy link
	proxyHelloMax    = 5 * time.Second       // a server says hello at once
	proxyDialMax     = 5 * time.Second       // on loopback: at once or never
	proxyAcceptRetry = 10 * time.Millisecond // when file descriptors ran out
)
