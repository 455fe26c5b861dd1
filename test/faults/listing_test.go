//go:build faults && linux

package faults

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"
	"golang.org/x/sys/unix"

	"veche/internal/dev/dnstest"
	"veche/internal/dev/testenv"
)

// container is a node with its own files for names.
type container struct {
	*node
	t *testing.T
}

func newContainer(t *testing.T, w *wire, n byte, hosts string) *container {
	c := &container{newNode(t, w, n, t.TempDir()), t}
	testenv.Check(t, os.Mkdir(c.dir, 0o700))
	for name, text := range map[string]string{"hosts": hosts, "resolv.conf": "nameserver 127.0.0.1\nsearch test\n", "nsswitch.conf": "hosts: files\n"} {
		own := filepath.Join(c.dir, name)
		testenv.Check(t, os.WriteFile(own, []byte(text), 0o600))
		testenv.Check(t, c.do(func() error { return unix.Mount(own, "/etc/"+name, "", unix.MS_BIND, "") }))
	}
	return c
}

func (c *container) serveDNS(fill func(*dnstest.Reply)) {
	testenv.Check(c.t, c.do(func() error { _, err := dnstest.ServeAt(c.t, "127.0.0.1:53", fill); return err }))
}

// Goal: the search list does not turn a failed query for SRV records into their absence. Method: only the domain itself refuses.
func TestListing_OfSRVRecordsFails(t *testing.T) {
	c := newContainer(t, &wire{}, 1, "")
	c.serveDNS(func(r *dnstest.Reply) {
		if r.RCode = dnsmessage.RCodeNameError; r.Name == "_etcd-server-ssl._tcp.example." {
			r.RCode = dnsmessage.RCodeRefused
		}
	})
	cmd := exec.Command(testenv.Veche(t), "serve", "--name=a", "--discovery-srv=example", "--data-dir="+filepath.Join(c.dir, "data"))
	testenv.Check(t, c.launch(cmd))
	if _, err := c.expectEnd(2 * time.Minute); err != nil || !strings.Contains(c.log(), "server misbehaving") {
		t.Errorf("it has not failed because of DNS: %v", err)
	}
}
