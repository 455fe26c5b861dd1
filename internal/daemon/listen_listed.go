package daemon

import (
	"net"
	"slices"
	"strconv"

	"veche/internal/daemon/config"
	"veche/internal/sys/endpoint"
)

// Without --listen-peer, a server listens at the port that --initial-cluster has for it. It keeps
// the default port too if it can, since a tunnel or a container may forward the one to the other.

// listedPort returns the default port for peers with the number that the list has for this server.
// It returns false if they are the same, or if an address for peers was set.
func (c *Setup) listedPort(usual config.Port) (config.Port, bool) {
	k := slices.IndexFunc(c.Peers, func(p config.Peer) bool { return p.Name == c.Name })
	if usual.Flag != "listen-peer" || c.Given["listen-peer"] || c.Given["advertise-peer"] || c.Embedded || k < 0 {
		return usual, false
	}
	urls, _ := endpoint.Parse(c.Peers[k].Addr) // checked
	_, number := urls[0].HostPort()
	host, usualNumber := usual.HostPort()
	usual.Addr = net.JoinHostPort(host, strconv.Itoa(number))
	return usual, number != 0 && number != usualNumber
}

// listenFor opens a port, and the listed one that goes with it. One of the two is enough.
func (c *Setup) listenFor(p config.Port, before *predecessor) (opened []net.Listener, err error) {
	if listed, ok := c.listedPort(p); ok {
		if l, err := c.listenAt(listed, before); err == nil {
			opened = append(opened, l)
		}
	}
	if len(opened) > 0 && slices.ContainsFunc(c.Peers, func(other config.Peer) bool {
		urls, _ := endpoint.Parse(other.Addr) // checked
		return config.IsLocal(other.Addr) && config.Collide(urls[0], p.URL)
	}) {
		return opened, nil // the default is that of another server on this machine
	}
	l, err := c.listenAt(p, before)
	switch {
	case err == nil:
		return append(opened, l), nil
	case len(opened) > 0:
		return opened, nil
	}
	return nil, err
}
