package testbed

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"veche/internal/daemon/server"
	"veche/internal/dev/child"
	"veche/internal/dev/testenv"
	"veche/internal/local/cgroup"
	"veche/internal/local/loopback"
	"veche/transport"
)

// host is the real machine, on whose loopback interface all members are.
type host struct {
	proxy    *loopback.Proxy
	lastPort int
	founders sync.Map      // from the id that a member would have as a founder, and from its URL, to its name
	group    *cgroup.Group // nil until a process has a limit of memory
}

// Processes returns a cluster of that many servers, which are real processes: n1, n2 and so on. There may be none.
func Processes(t testing.TB, servers int) *Cluster {
	t.Helper()
	return Options{}.Processes(t, servers)
}

// Processes is the function Processes with options.
func (o Options) Processes(t testing.TB, servers int) *Cluster {
	t.Helper()
	if o.Program == "" {
		o.Program = testenv.Veche(t)
	}
	c := &Cluster{TB: t, options: o, timeout: child.Timeout, history: child.NewTimeline(t), host: &host{}}
	c.T, _ = t.(*testing.T)
	c.host.proxy = loopback.NewProxy(c.host.identify)
	t.TempDir() // the first call arranges the removal of all, which must follow the end
	t.Cleanup(c.host.proxy.Close)
	c.begin(servers)
	return c
}

// Spawn starts a process that is no member, such as a client. Its lines appear on the time line.
func (c *Cluster) Spawn(cmd *exec.Cmd) *child.Process {
	c.Helper()
	return c.history.Start(filepath.Base(cmd.Path), cmd)
}

// Veche runs the program to its end, and returns its exit code and its output, which its messages follow.
// It needs Processes. The tests of cmd/veche run its commands in virtual time, with Context.
func (c *Cluster) Veche(args ...string) (code int, text string) {
	c.Helper()
	c.needProcesses("Veche")
	p := c.Spawn(exec.Command(c.options.Program, args...))
	p.In.Close()
	return p.Exit(), p.Out.String() + p.Log.String()
}

// ChangeVoters runs a command line that must succeed, and returns its output. It asks again only while the leader finds
// too few voters healthy, as it does for some seconds after a busy machine has delayed one.
func (c *Cluster) ChangeVoters(program string, args ...string) string {
	c.Helper()
	c.needProcesses("ChangeVoters")
	var p *child.Process
	c.Await(func(context.Context) error {
		p = c.Spawn(exec.Command(program, args...))
		if p.Exit() != 0 && strings.Contains(p.Log.String(), "nothing was changed: after this change, too few of the voters would answer") {
			return errors.New(p.Log.String())
		}
		return nil
	})
	p.MustExit(0)
	return p.Out.String()
}

// MemoryGroup returns what limits the memory of processes.
func (c *Cluster) MemoryGroup() cgroup.Group {
	if c.host.group == nil {
		c.host.group = new(cgroup.Make())
		c.Cleanup(c.host.group.Remove)
	}
	return *c.host.group
}

// place gives a member its ports. As in virtual time, addresses rise in the order of Add, since the lowest one has
// a role of its own among ephemeral candidates.
func (h *host) place(m *Member) {
	port := func() uint16 {
		l := testenv.ListenAbove(m.c, h.lastPort)
		defer loopback.Release(l)
		h.lastPort = l.Addr().(*net.TCPAddr).Port
		return uint16(h.lastPort)
	}
	m.IP = netip.AddrFrom4([4]byte{127, 0, 0, 1})
	m.ports = ports{client: port(), peer: port(), http: port(), zooKeeper: port()}
	m.ports.front = m.ports.peer
	if m.c.options.Proxied {
		l := testenv.Listen(m.c)
		m.ports.front = l.Addr().(*net.TCPAddr).AddrPort().Port()
		h.founders.Store(server.FounderID(m.Name), m.Name)
		h.founders.Store("http://"+m.PeerAddr(), m.Name)
		h.proxy.Serve(l, m.Name, m.addr(m.ports.peer))
	}
}

// identify reads a peer's hello, and returns the name of its sender.
func (h *host) identify(r io.Reader) (string, []byte, error) {
	hello, raw, err := transport.PeekHello(r)
	if errors.Is(err, transport.ErrMagic) {
		return h.identifyEtcd(io.MultiReader(bytes.NewReader(raw), r))
	}
	if name, known := h.founders.Load(hello.From); known {
		return name.(string), raw, err
	}
	return "", raw, errors.New("the connection comes from no founder")
}

// identifyEtcd is identify for a real etcd. Only its requests for Raft name their sender, so no fault hits the others.
func (h *host) identifyEtcd(r io.Reader) (string, []byte, error) {
	var raw bytes.Buffer
	request, err := http.ReadRequest(bufio.NewReader(io.TeeReader(r, &raw)))
	if err != nil {
		return "", nil, err
	}
	sender, _ := h.founders.Load(request.Header.Get("X-PeerURLs"))
	name, _ := sender.(string)
	return name, raw.Bytes(), nil
}
