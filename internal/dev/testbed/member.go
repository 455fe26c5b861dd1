package testbed

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"testing/synctest"
	"time"

	"github.com/spf13/pflag"

	"veche/internal/daemon"
	"veche/internal/daemon/config"
	"veche/internal/dev/memnet"
	"veche/internal/dev/testenv"
)

// A Member is a machine, which runs one process at a time.
type Member struct {
	Name string
	IP   netip.Addr
	// Flags are given to each of its processes. At first they name the keys that the options ask for.
	Flags []string

	c       *Cluster
	disk    *disk
	root    string   // of its files
	process *process // the latest; nil before the first
	again   func()   // starts the like of it
	client  client
}

// Add adds a machine on which nothing runs yet.
func (c *Cluster) Add(name string) *Member {
	m := &Member{Name: name, IP: c.newIP(), c: c, Flags: c.keyFlags(name), disk: newDisk(c.options.Disk), root: c.TempDir()}
	c.Members = append(c.Members, m)
	return m
}

func (m *Member) String() string { return m.Name }

// ClientAddr returns the address for etcd's clients. An ephemeral candidate serves them at its peer port.
func (m *Member) ClientAddr() string {
	if m.process != nil && m.process.ephemeral {
		return m.PeerAddr()
	}
	return m.addr(clientPort)
}

// PeerAddr returns the address for other members.
func (m *Member) PeerAddr() string { return m.addr(peerPort) }

// HTTPAddr returns the address of the dashboard and the metrics.
func (m *Member) HTTPAddr() string { return m.addr(httpPort) }

// ZooKeeperAddr returns the address for ZooKeeper's clients.
func (m *Member) ZooKeeperAddr() string { return m.addr(zooKeeperPort) }

// Dir returns the data directory. Kill changes its path.
func (m *Member) Dir() string { return filepath.Join(m.root, "data") }

// Serve starts veche serve, and does not wait for it. The bed sets the name, directory, ports and Flags before the flags.
func (m *Member) Serve(flags ...string) {
	m.c.Helper()
	m.serve(false, flags)
}

// Found is Serve for veche found.
func (m *Member) Found(flags ...string) {
	m.c.Helper()
	m.serve(true, flags)
}

// Sockets returns the network for a part of the test that runs on the member's machine, and so has its links.
func (m *Member) Sockets() *memnet.Process {
	p := m.c.net.Start(m.IP)
	m.c.Cleanup(p.End)
	return p
}

// Start starts the latest command again, or veche serve after veche found.
func (m *Member) Start() {
	m.c.Helper()
	m.again()
}

// Runs reports whether the member has a process, which may be paused.
func (m *Member) Runs() bool { return m.process != nil && m.process.alive.Err() == nil }

// Stop asks the process to leave, and fails the test unless it does so without an error.
func (m *Member) Stop() {
	m.c.Helper()
	m.must(true, "stop")
	m.process.leave()
	if err := m.Exit(); err != nil {
		m.c.Fatalf("%s has left with an error: %v", m, err)
	}
}

// Kill ends the process at once. Its connections are closed, unless its links are cut. No time passes.
func (m *Member) Kill() {
	m.c.Helper()
	m.must(true, "kill")
	p, old := m.process, m.root
	m.root = m.c.TempDir()
	testenv.Check(m.c, copyFiles(old, m.root))
	p.cutOff()
	m.c.tasks.Go(func() {
		<-p.ended
		_ = os.RemoveAll(old) // it only takes room until the test ends
	})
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

// Exit waits for a process that was not killed to end, and returns its error.
func (m *Member) Exit() error {
	m.c.Helper()
	select {
	case <-m.process.ended:
	case <-time.After(patience):
		m.c.Fatalf("%s does not exit", m)
	}
	return m.process.err
}

// MustExit fails the test unless the process ends with an error that has all parts.
func (m *Member) MustExit(parts ...string) {
	m.c.Helper()
	if err := m.Exit(); err == nil || !hasAll(err.Error(), parts) {
		m.c.Fatalf("%s has exited with %v, want %q", m, err, parts)
	}
}

// Log returns what the latest process has logged.
func (m *Member) Log() string { return m.process.log.String() }

// MustLog waits for a line with all parts in that log, after the one that it has returned last.
func (m *Member) MustLog(parts ...string) (line string) {
	m.c.Helper()
	m.c.Await(func(context.Context) error {
		if line = m.process.log.next(parts); line == "" {
			return fmt.Errorf("%s has written no line with %q", m, parts)
		}
		return nil
	})
	return line
}

func (m *Member) addr(port uint16) string { return netip.AddrPortFrom(m.IP, port).String() }

// must notes an action once every goroutine rests, and ends the test unless the member is in the state for it.
func (m *Member) must(run bool, action string) {
	m.c.Helper()
	if synctest.Wait(); m.Runs() != run {
		m.c.Fatalf("cannot %s %s; it has a process: %v", action, m, !run)
	}
	m.c.Notef("%s %s", action, m)
}

// serve starts veche serve, or veche found.
func (m *Member) serve(found bool, flags []string) {
	m.c.Helper()
	m.again = func() { m.Serve(flags...) }
	zooKeeper := "--listen-zookeeper="
	if m.c.options.TLS {
		zooKeeper = "--listen-zookeeper-tls="
	}
	ports := []string{"--listen-client=" + m.addr(clientPort), "--listen-peer=" + m.PeerAddr(), "--listen-http=" + m.HTTPAddr(), zooKeeper + m.ZooKeeperAddr()}
	args := slices.Concat([]string{"--name=" + m.Name, "--data-dir=" + m.Dir()}, ports, m.c.options.Flags, m.Flags, flags)
	p := m.newProcess(flags)
	p.run(func(ctx context.Context) error {
		settings, fs := &config.Config{Found: found, Platform: p.platform}, pflag.NewFlagSet("serve", pflag.ContinueOnError)
		settings.Flags(fs)
		if err := settings.Read(fs, args, func(string) (string, bool) { return "", false }); err != nil {
			return err
		}
		if fs.Changed("discovery-srv") {
			return errors.New("--discovery-srv would ask the DNS of the real machine")
		}
		return daemon.Run(ctx, settings, config.NewLogger(settings, p.log))
	})
}
