//go:build faults && linux

package faults

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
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

// startContainer also starts an ephemeral candidate, which listens on all addresses.
func startContainer(t *testing.T, w *wire, n byte, hosts string) *container {
	c := newContainer(t, w, n, hosts)
	withCgo := testenv.Program(t, "veche-race", ".", "-race", "veche/cmd/veche") // only that build has the C library's resolver
	cmd := exec.Command(withCgo, "elect", "job", "--ephemeral", "--peers=dns:app:7000", "--expect=1", "--dns-delay=2s",
		"--insecure-i-understand", "--data-dir="+c.dir, "--", "sleep", "600")
	cmd.Env = append(os.Environ(), "GODEBUG=netdns=cgo")
	testenv.Check(t, c.launch(cmd))
	t.Cleanup(func() { c.end(unix.SIGTERM) })
	return c
}

func (c *container) await(what string, done func() bool) {
	c.t.Helper()
	testenv.Check(c.t, await(what, 2*time.Minute, done))
}

func (c *container) mustLog(text string) {
	c.t.Helper()
	c.await(text, func() bool { return strings.Contains(c.log(), text) })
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

// Goal: the program reads the machine's real files by its own rules, whatever nsswitch.conf and GODEBUG say. Method: two
// candidates have each other in their hosts files, and no DNS. A third has only itself there, and gets DNS later. Its answers for IPv4 then fail, and then are empty.
func TestListing_FromTheMachinesFiles(t *testing.T) {
	t.Parallel()
	const pair = "10.83.0.1 app\n10.83.0.2 app\n"
	w := &wire{}
	a, b, c := startContainer(t, w, 1, pair), startContainer(t, w, 2, pair), startContainer(t, w, 3, "127.0.1.1 app\n10.83.0.3 app\n")
	c.mustLog("/etc/hosts has only this candidate")

	var code atomic.Pointer[dnsmessage.RCode] // of the answers for IPv4, which are then empty
	var empty atomic.Int32
	c.serveDNS(func(r *dnstest.Reply) {
		if code := code.Load(); code == nil || r.Type != dnsmessage.TypeA {
			r.List("10.83.0.3", "::1")
		} else if r.RCode = *code; r.RCode == dnsmessage.RCodeSuccess {
			empty.Add(1)
		}
	})
	for _, x := range []*container{a, b, c} {
		x.mustLog("msg=ready")
	}
	if both := a.log() + b.log(); strings.Count(both, `msg="founding a cluster"`) != 1 {
		t.Errorf("the pair has logged:\n%s", both)
	}
	code.Store(new(dnsmessage.RCodeRefused))
	c.mustLog("stops serving until DNS lists it again")
	code.Store(new(dnsmessage.RCodeSuccess))
	c.await("empty answers for two delays", func() bool { return empty.Load() > 16 })
	code.Store(nil)
	c.await("the voter resumes", func() bool { return strings.Count(c.log(), "msg=serving") > 1 })
	if strings.Contains(c.log(), "no longer a voter") {
		t.Errorf("it has discarded its data:\n%s", c.log())
	}
}
