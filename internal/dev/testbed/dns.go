package testbed

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"veche/internal/dev/dnstest"
	"veche/internal/dev/testenv"
	"veche/internal/sys/lookup"
)

// A DNS is a name server on a machine of its own. It lists the same members under every name.
type DNS struct {
	c    *Cluster
	addr string

	mu      sync.Mutex // guards: the rest
	listed  []*Member
	delay   time.Duration
	dropped []dnsmessage.Type
}

// AddDNS starts a name server that lists some members.
func (c *Cluster) AddDNS(listed ...*Member) *DNS {
	c.Helper()
	c.virtualFault("add a name server")
	ip := c.newIP()
	d, sockets := &DNS{c: c, addr: netip.AddrPortFrom(ip, dnsPort).String()}, c.net.Start(ip)
	d.List(listed...)
	l, err := sockets.ListenUDP(d.addr)
	testenv.Check(c, err)
	c.Cleanup(func() { l.Close(); sockets.End() })
	c.tasks.Go(func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			c.tasks.Go(func() { d.answer(conn) })
		}
	})
	return d
}

// Peers returns the flag by which ephemeral candidates ask this server for a name.
func (d *DNS) Peers(name string) string {
	return fmt.Sprintf("--peers=dns://%s/%s:%d", d.addr, name, peerPort)
}

// List sets the members in the answers.
func (d *DNS) List(members ...*Member) {
	d.change(fmt.Sprint("lists ", members), func() { d.listed = slices.Clone(members) })
}

// Delay sets how late the answers are. Each has the members that were listed when its query came.
func (d *DNS) Delay(delay time.Duration) {
	d.change(fmt.Sprint("answers after ", delay), func() { d.delay = delay })
}

// Drop sets the types of the queries that get no answer. A candidate asks for A and AAAA.
func (d *DNS) Drop(types ...dnsmessage.Type) {
	d.change(fmt.Sprint("drops ", types), func() { d.dropped = slices.Clone(types) })
}

func (d *DNS) change(action string, f func()) {
	d.c.Notef("DNS at %s %s", d.addr, action)
	d.mu.Lock()
	defer d.mu.Unlock()
	f()
}

// answer serves one socket of a client, until that is closed.
func (d *DNS) answer(conn net.Conn) {
	defer conn.Close()
	query := make([]byte, 512)
	for n, err := conn.Read(query); err == nil; n, err = conn.Read(query) {
		dnstest.Answer(query[:n], &dnstest.Reply{}, d.fill, func(reply []byte) { _, _ = conn.Write(reply) }) // the client may have given up
	}
}

func (d *DNS) fill(r *dnstest.Reply) {
	d.mu.Lock()
	listed, delay := d.listed, d.delay
	r.Drop = slices.Contains(d.dropped, r.Type)
	d.mu.Unlock()
	for _, m := range listed {
		r.List(m.IP.String())
	}
	time.Sleep(delay)
}

// TakeHostName makes a host name lead to the member, even if another one has had it, and returns the peer address with
// that name. No name server is asked for it. Beyond loopback, a member needs keys or --insecure-i-understand.
func (m *Member) TakeHostName(host string) (peerAddr string) {
	m.c.Helper()
	m.c.virtualFault("lead the host name %s to %s at %s", host, m, m.IP)
	m.c.net.Name(host, m.IP)
	return fmt.Sprintf("%s:%d", host, m.ports.front)
}

// writeNames writes the resolv.conf and the hosts file of all members, so that those of the real machine do not count.
func (c *Cluster) writeNames() {
	dir := c.TempDir()
	c.names = lookup.Files{Conf: filepath.Join(dir, "resolv.conf"), Hosts: filepath.Join(dir, "hosts"), Port: dnsPort}
	testenv.Check(c, os.WriteFile(c.names.Conf, nil, 0o600))
	testenv.Check(c, os.WriteFile(c.names.Hosts, []byte("127.0.0.1 localhost\n"), 0o600))
}
