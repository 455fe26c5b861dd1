package daemon

// srvDiscovery is where DNS names the founders.
type srvDiscovery struct {
	domain, suffix string
}
