package testbed

import (
	"fmt"
	"os"
	"path/filepath"

	"veche/internal/dev/testenv"
	"veche/internal/sys/lookup"
)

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
