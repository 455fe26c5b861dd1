package config

import (
	"cmp"

	"veche/internal/daemon/cli"
	"veche/internal/sys/endpoint"
)

// srvDiscovery is where DNS names the members. Its records have no names, so the id of such a
// founder follows from its address, and each has its name recorded once there is a leader.
type srvDiscovery struct {
	Domain, Suffix string
	Own            string // the address by which this server finds itself in the records
}

// checkDiscovery leaves the peer address to the records, since certificates may cover only the names
// in them.
func (c *Config) checkDiscovery() error {
	if c.InitialCluster != "" {
		return cli.Usagef("--discovery-srv and --initial-cluster exclude each other: both name the founders")
	}
	c.SRV.Own, c.AdvertisePeer = cmp.Or(c.AdvertisePeer, c.ListenPeer), ""
	if _, err := endpoint.Parse(c.SRV.Own); err != nil {
		return cli.Usagef("--advertise-peer is %q: %v", c.SRV.Own, err)
	}
	return nil
}
