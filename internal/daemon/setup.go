package daemon

import (
	"slices"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/config"
	"veche/internal/rules/founding"
	"veche/internal/sys/secure"
)

// A Setup is what a server runs with: its configuration, which it only reads, and what it learns
// at its start. Each field that hides a setting begins with the value of that setting.
type Setup struct {
	*config.Config

	Name          string        // the data directory has the last word
	Found         bool          // this start founds a cluster of one
	AdvertisePeer string        // from DNS or from the list, if it was not set
	Peers         []config.Peer // from DNS, with --discovery-srv; it also has a voter that its list omits
	Seeds         []string      // the other servers of the list, for one that was added

	MaxLogBytes, SnapshotBytes, ValuesInMemory cli.ByteSize // within the memory of the process

	Decision founding.Decision // of decideFounding

	clusterDiscards bool // this server has joined a cluster that discards history without a setting

	AutoTiming bool
	realtime   bool // this process has real-time priority

	Placed   *Origin     // of the next start, if a cluster has just added this voter; may be nil
	Assigned *Assignment // may be nil

	clientKeys, peerKeys *secure.Keys // from files or from --tls; nil without TLS
}

// NewSetup returns the setup of a server that has learned nothing yet.
func NewSetup(c *config.Config) *Setup {
	s := &Setup{
		Config: c, Name: c.Name, Found: c.Found, AdvertisePeer: c.AdvertisePeer, Peers: c.Peers, Seeds: c.Seeds,
		MaxLogBytes: c.MaxLogBytes, SnapshotBytes: c.SnapshotBytes, ValuesInMemory: c.ValuesInMemory, AutoTiming: c.AutoTiming,
	}
	if c.Omitted != "" {
		s.Peers = append(slices.Clone(c.Peers), config.Peer{Name: c.Name, Addr: c.Omitted})
	}
	return s
}

// chooseTiming turns automatic timing on if this process has real-time priority and no timing
// was set: then the network alone determines how short the election timeout can be. Lease reads
// keep it off, since short leases lapse easily.
func (c *Setup) chooseTiming() {
	set := c.Given["election-timeout"] || c.Given["heartbeat"] || c.Given["auto-timing"]
	c.AutoTiming = c.AutoTiming || c.realtime && !set && !c.LeaseReads
}

// isListed reports whether this is a voter with --peers.
func (c *Setup) isListed() bool { return c.Mode().ListedVoter() }
