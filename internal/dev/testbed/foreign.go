package testbed

import (
	"net/netip"
	"slices"
	"strings"
)

// AddAt is Add for a machine whose addresses are given, as by stored data. The ports for peers, HTTP and ZooKeeper
// follow the one for clients. With processes, the test has to keep other tests away from those that it uses.
func (c *Cluster) AddAt(name, clientAddr string) *Member {
	c.Helper()
	m, at := c.Add(name), netip.MustParseAddrPort(clientAddr)
	p := at.Port()
	m.IP, m.ports = at.Addr(), ports{client: p, peer: p + 1, front: p + 1, http: p + 2, zooKeeper: p + 3}
	return m
}

// ServeAsEtcd starts Program with a command line of etcd, as one of some members. The flags of the options and
// Flags come last. Program is a real etcd, or a link of that name to veche.
func (m *Member) ServeAsEtcd(members ...*Member) {
	m.c.Helper()
	m.again = func() { m.ServeAsEtcd(members...) }
	m.exec(slices.Concat([]string{
		m.Program, "--name", m.Name, "--data-dir", m.Dir(), "--initial-cluster", URLList(members...),
		"--listen-client-urls", "http://" + m.ClientAddr(), "--advertise-client-urls", "http://" + m.ClientAddr(),
		"--listen-peer-urls", "http://" + m.addr(m.ports.peer), "--initial-advertise-peer-urls", "http://" + m.PeerAddr(),
	}, m.c.options.Flags, m.Flags))
}

// URLList is List as etcd writes it.
func URLList(members ...*Member) string { return strings.ReplaceAll(List(members...), "=", "=http://") }
