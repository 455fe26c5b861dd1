package config

import (
	"cmp"
	"net"
	"slices"
	"strconv"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/datadir"
	"veche/internal/sys/endpoint"
)

// PeersFlag returns the flag by which the user has named the founders.
func (c *Config) PeersFlag() string {
	if c.Embedded {
		return cmp.Or(c.ListSetting, "--peers")
	}
	if c.SRV.Domain != "" {
		return "--discovery-srv"
	}
	return "--initial-cluster"
}

// KeysName returns what the user calls the source of a voter's keys.
func (c *Config) KeysName() string {
	if c.ListSetting != "" {
		return "cookie or secret"
	}
	return "secret or authority"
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
	if c.InitialCluster == "" {
		return nil
	}
	peers, err := c.parsePeers(c.InitialCluster)
	if err != nil {
		return cli.Usagef("%s: %v", c.PeersFlag(), err)
	}
	if !slices.ContainsFunc(peers, func(p Peer) bool { return p.Name == c.Name }) {
		if own, err := c.parsePeers(c.Name + "=" + c.formerAddress()); err == nil {
			peers, c.Omitted, c.Found = own, own[0].Addr, false
		} else if datadir.Exists(c.DataDir, "identity") {
			return cli.Usagef("%s omits %s, and its data directory %s does not record its address. It has to vote until the "+
				"others have taken over, so name that address with --advertise-peer", c.PeersFlag(), c.Name, c.DataDir)
		}
	}
	if c.Given["listen-peer"] {
		return nil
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

// formerAddress returns the peer address of a voter that has run in the data directory, or "".
func (c *Config) formerAddress() string {
	recorded := datadir.ReadAddress(c.DataDir)
	switch {
	case recorded != "":
	case !datadir.Exists(c.DataDir, "identity"):
		return ""
	case c.Given["listen-peer"]:
		recorded = c.ListenPeer
	}
	return cmp.Or(c.AdvertisePeer, recorded)
}
