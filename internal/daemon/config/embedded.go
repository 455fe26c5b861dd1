package config

import (
	"net"
	"strconv"

	"veche/internal/daemon/cli"
	"veche/internal/sys/endpoint"
)

// PeersFlag returns the flag by which the user has named the founders.
func (c *Config) PeersFlag() string {
	if c.Embedded {
		return "--peers"
	}
	if c.SRV.Domain != "" {
		return "--discovery-srv"
	}
	return "--initial-cluster"
}

// closed reports whether the port of a setting, such as listen-client, is not opened.
func (c *Config) closed(setting string) bool {
	return c.Embedded && setting != "listen-peer" && !c.Given[setting]
}

// checkEmbedded replaces the default addresses of an embedded server: it has client and HTTP
// ports only if they were set, and listens for peers where the list says that it is.
func (c *Config) checkEmbedded() error {
	if !c.Embedded {
		return nil
	}
	if c.closed("listen-client") {
		if c.Given["advertise-client"] {
			return cli.Usagef("--advertise-client names a client port, and there is none; open it with --listen-client")
		}
		c.ListenClient, c.AdvertiseClient = "", ""
	}
	if c.closed("listen-http") {
		c.ListenHTTP = ""
	}
	if c.Given["listen-peer"] || c.InitialCluster == "" {
		return nil
	}
	peers, err := c.parsePeers(c.InitialCluster)
	if err != nil {
		return cli.Usagef("--peers: %v", err)
	}
	for _, p := range peers {
		if p.Name != c.Name {
			continue
		}
		urls, _ := endpoint.Parse(p.Addr) // parsed
		host, port := urls[0].HostPort()
		switch {
		case cli.Loopback(host), urls[0].IsSocket():
			c.ListenPeer = p.Addr
		case !c.OwnKeys() && !c.Insecure:
			return cli.Usagef("--peers has %s at %s, which can be reached from beyond this machine and has no TLS: give it keys with --tls (veche certs makes them) or a secret in VECHE_SECRET (veche secret makes one), or pass --insecure-i-understand if the network is yours alone", p.Name, p.Addr)
		default: // the address may be a name, or belong to a NAT
			c.ListenPeer = net.JoinHostPort("", strconv.Itoa(port))
		}
		return nil
	}
	return cli.Usagef("the name %q is not in --peers, which has %s; say with --name which of them this is", c.Name, PeerNames(peers))
}
