package testbed

import (
	"errors"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"veche/internal/daemon/cli"
	"veche/internal/dev/child"
	"veche/internal/dev/memnet"
	"veche/internal/dev/testenv"
)

// A Member is a machine, which runs one process at a time; see Beside for more. A change of its fields applies to the next process.
type Member struct {
	Name string
	IP   netip.Addr
	// Flags are given to each of its processes. At first they name the keys that the options ask for.
	Flags []string
	// Env has further variables, as NAME=value. A virtual steward gets none.
	Env []string
	// Memory, Program and Starter are those of the Options at first.
	Memory  int64
	Program string
	Starter []string
	// Host, if not empty, makes virtual members take themselves for containers on the machine of that name.
	Host string
	// ClockRate, if not 0, is the speed of a virtual process's clock, such as 1.1. Go's timers keep their speed.
	ClockRate float64
	// Prepare, if not nil, changes the command of each real process before it starts.
	Prepare func(*exec.Cmd)

	c      *Cluster
	ports  ports
	disk   *disk
	root   string // of its files
	client client

	sharers *[]*Member // all that have this machine; nil without Beside

	process   process        // the latest; nil before the first
	logs      []*child.Lines // of each process
	again     func()         // starts the like of the latest
	app       *Application   // nil for a server
	ephemeral bool
}

// ports are those of a member. The others dial front, which is peer unless a proxy is between them.
type ports struct{ client, peer, front, http, zooKeeper uint16 }

// A process is one run of a command: a guest or a program.
type process interface {
	runs() bool
	isPaused() bool
	pause(paused bool)
	leave()
	kill()
	ended() <-chan struct{}
	result() error // once it has ended
}

// Add adds a machine on which nothing runs yet.
func (c *Cluster) Add(name string) *Member {
	c.Helper()
	o := c.options
	m := &Member{Name: name, Flags: c.keyFlags(name), Memory: o.Memory, Program: o.Program, Starter: o.Starter, c: c, disk: newDisk(o.Disk), root: c.TempDir()}
	if c.isVirtual() {
		m.IP, m.ports = c.newIP(), ports{clientPort, peerPort, peerPort, httpPort, zooKeeperPort}
	} else {
		c.host.place(m)
	}
	c.Members = append(c.Members, m)
	return m
}

func (m *Member) String() string { return m.Name }

// ClientAddr returns the address for etcd's clients. An ephemeral candidate serves them at its peer port.
func (m *Member) ClientAddr() string {
	if m.ephemeral {
		return m.PeerAddr()
	}
	return m.addr(m.ports.client)
}

// PeerAddr returns the address for other members.
func (m *Member) PeerAddr() string { return m.addr(m.ports.front) }

// ListenPeerAddr returns where the member listens for them, which differs if a proxy is between them.
func (m *Member) ListenPeerAddr() string { return m.addr(m.ports.peer) }

// HTTPAddr returns the address of the dashboard and the metrics.
func (m *Member) HTTPAddr() string { return m.addr(m.ports.http) }

// ZooKeeperAddr returns the address for ZooKeeper's clients.
func (m *Member) ZooKeeperAddr() string { return m.addr(m.ports.zooKeeper) }

// Dir returns the data directory. In virtual time, Kill changes its path.
func (m *Member) Dir() string { return filepath.Join(m.root, "data") }

// Serve starts veche serve, and does not wait for it. The bed sets the name, directory, ports and Flags before the flags.
func (m *Member) Serve(flags ...string) {
	m.c.Helper()
	m.serve(false, flags)
}

// Found is Serve for veche found, which founds a cluster of one.
func (m *Member) Found(flags ...string) {
	m.c.Helper()
	m.serve(true, flags)
}

// Sockets returns the network for a part of the test that runs on the member's machine, and so has its links.
func (m *Member) Sockets() *memnet.Process {
	m.c.virtualFault("open sockets at %s", m)
	p := m.c.net.Start(m.IP)
	m.c.Cleanup(p.End)
	return p
}

// Start starts the latest command again, or veche serve after veche found.
func (m *Member) Start() {
	m.c.Helper()
	m.mustHaveStarted()
	m.again()
}

// Runs reports whether the member has a process, which may be paused.
func (m *Member) Runs() bool { return m.process != nil && m.process.runs() }

// Stop asks the process to leave, and fails the test unless it does so without an error.
func (m *Member) Stop() {
	m.c.Helper()
	m.Terminate()
	if err := m.Exit(); err != nil {
		m.c.Fatalf("%s has left with an error: %v", m, err)
	}
}

// Terminate asks the process to leave, and does not wait for it.
func (m *Member) Terminate() {
	m.c.Helper()
	m.must(true, "stop")
	m.process.leave()
}

// Kill ends the process at once. Its connections are closed, unless its links are cut. No virtual time passes.
func (m *Member) Kill() {
	m.c.Helper()
	m.must(true, "kill")
	m.process.kill()
}

// Pause stops the process, as SIGSTOP does.
func (m *Member) Pause() {
	m.c.Helper()
	m.must(true, "pause")
	m.process.pause(true)
}

// Resume ends a pause. The clock of the process jumps to the present.
func (m *Member) Resume() {
	m.c.Helper()
	m.must(true, "resume")
	m.process.pause(false)
}

// Wipe removes the data directory.
func (m *Member) Wipe() {
	m.c.Helper()
	m.must(false, "wipe")
	testenv.Check(m.c, os.RemoveAll(m.Dir()))
}

// Exit waits for a process that was not killed to end, and returns its error. That of a real process has
// the message that it has printed last.
func (m *Member) Exit() error {
	m.c.Helper()
	m.mustHaveStarted()
	select {
	case <-m.process.ended():
	case <-time.After(m.c.timeout):
		m.c.Fatalf("%s does not exit; it %s", m, m.state())
	}
	return m.process.result()
}

// MustExit fails the test unless the process ends with an error that has all parts.
func (m *Member) MustExit(parts ...string) {
	m.c.Helper()
	if err := m.Exit(); err == nil || !child.HasAll(err.Error(), parts...) {
		m.c.Fatalf("%s has exited with %v, want %q", m, err, parts)
	}
}

// MustExitWith is MustExit, and also checks the exit code.
func (m *Member) MustExitWith(code int, parts ...string) {
	m.c.Helper()
	m.MustExit(parts...)
	got := cli.Usage // as in cmd/veche
	if e, ok := errors.AsType[*cli.Error](m.Exit()); ok {
		got = e.Code
	}
	if got != code {
		m.c.Fatalf("%s has exited with the code %d, want %d", m, got, code)
	}
}

// Log returns what the latest process has logged.
func (m *Member) Log() string {
	m.c.Helper()
	m.mustHaveStarted()
	return m.logs[len(m.logs)-1].String()
}

// Logs returns what all its processes have logged.
func (m *Member) Logs() string {
	var all strings.Builder
	for _, log := range m.logs {
		all.WriteString(log.String())
	}
	return all.String()
}

// MustLog waits for a line of the latest process that has all parts, after the line that it has returned last.
func (m *Member) MustLog(parts ...string) string {
	m.c.Helper()
	m.mustHaveStarted()
	return m.logs[len(m.logs)-1].Await(parts...)
}

// begin makes a process the latest.
func (m *Member) begin(p process, log *child.Lines) {
	m.process, m.logs, m.app, m.ephemeral = p, append(m.logs, log), nil, false
}

func (m *Member) addr(port uint16) string { return netip.AddrPortFrom(m.IP, port).String() }

// must notes an action once every goroutine rests, and ends the test unless the member is in the state for it.
func (m *Member) must(run bool, action string) {
	m.c.Helper()
	if m.c.rest(); m.Runs() != run {
		m.c.Fatalf("cannot %s %s; it %s", action, m, m.state())
	}
	m.c.Notef("%s %s", action, m)
}

// serve starts veche serve, or veche found.
func (m *Member) serve(found bool, flags []string) {
	m.c.Helper()
	m.again = func() { m.Serve(flags...) }
	args := slices.Concat([]string{"--name=" + m.Name, "--data-dir=" + m.Dir()}, m.portFlags(), m.c.options.Flags, m.Flags, flags)
	switch {
	case m.c.isVirtual():
		m.newGuest(args).serve(found, args)
	case found:
		m.exec(append([]string{m.Program, "found"}, args...))
	default:
		m.exec(append([]string{m.Program, "serve"}, args...))
	}
}

func (m *Member) portFlags() []string {
	flags := []string{"--listen-client=" + m.addr(m.ports.client), "--listen-peer=" + m.addr(m.ports.peer), "--listen-http=" + m.HTTPAddr()}
	if m.ports.front != m.ports.peer {
		flags = append(flags, "--advertise-peer="+m.PeerAddr())
	}
	if o := m.c.options; o.ZooKeeper && o.TLS {
		flags = append(flags, "--listen-zookeeper-tls="+m.ZooKeeperAddr())
	} else if o.ZooKeeper {
		flags = append(flags, "--listen-zookeeper="+m.ZooKeeperAddr())
	}
	return flags
}
