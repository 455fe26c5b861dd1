package daemon

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"veche/host"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/datadir"
	"veche/internal/rules/founding"
	"veche/internal/sys/endpoint"
	"veche/raft"
)

// A server that is alone in its list cannot tell a first start from a lost disk. veche serve leaves
// that to the operator, who says veche found. A voter of veche elect, or a server that is called as
// etcd, founds a cluster by itself. If it belonged to one before, the others keep dialing it. So it
// listens first, and stops for good if they reach it later.

var (
	errSought = errors.New("a cluster has a member at this server's address, and the data directory is empty")
	errSecond = errors.New("another cluster has a member at this server's address, so the cluster that this server " +
		"bootstrapped alone is a second one")
)

// foundingRest returns how long this server listens for an earlier cluster before it founds one. A
// long election timeout stands for a slow network.
func (c *Setup) foundingRest() time.Duration {
	if !c.Decision.Wary {
		return 0
	}
	return c.DialRest()
}

// DialRest returns how long the members of an earlier cluster may take to dial this server.
func (c *Setup) DialRest() time.Duration {
	var rest time.Duration
	urls, _ := endpoint.Parse(c.ListenPeer) // checked
	for _, u := range urls {
		switch host, port := u.HostPort(); {
		case port == 0 && !u.IsSocket(): // no member can have dialed it
		case u.IsSocket() || cli.Loopback(host):
			rest = max(rest, RestNearby, c.ElectionTimeout.Min)
		default:
			rest = max(rest, RestFar, c.ElectionTimeout.Min)
		}
	}
	return rest
}

// dialed is called when another server has dialed this one, under whatever id. It stops this server
// if it is about to found a cluster.
func (c *Setup) dialed(r host.Receiver) {
	if c.Decision.Wary && r.(*host.Host).Status().Standing.Blank() {
		r.Refused(errSought)
	}
}

// DialedByAnother is called when a member of another cluster has dialed this server. It stops the
// server for good if its own cluster may be an accident.
func (m *Member) DialedByAnother() {
	h := m.dialable.Load()
	if h == nil || !founding.GivesWay(m.cfg.Mode(), m.own(), new(h.Status().Status)) {
		return
	}
	m.yield.Do(func() {
		m.Claim()
		h.Refused(m.cfg.refusal(founding.Second, m.cfg.Name))
	})
}

// foreignDial is DialedByAnother, unless the extension first asks the dialer.
func (m *Member) foreignDial(addr string) {
	if addr == "" || !m.extension.Foreign(addr) {
		m.DialedByAnother()
	}
}

// own returns this server's id and disk.
func (m *Member) own() raft.Member { return raft.Member{ID: m.Self, Incarnation: m.wal.Incarnation()} }

// awaitFounding waits until this server leads the cluster that it founds, or has stopped.
// Clients wait in the queue of the listener meanwhile, as they do while etcd starts.
func (m *Member) awaitFounding(ctx context.Context) {
	if !m.cfg.Decision.Wary {
		return
	}
	m.Log.Info("the data directory is empty; bootstrapping a cluster, unless an earlier one dials this "+
		"server first", "wait", m.cfg.foundingRest().String())
	for {
		changed := m.Host.Changed()
		if m.Host.Status().Leader != 0 {
			return
		}
		select {
		case <-changed:
		case <-m.Host.Done():
			return
		case <-ctx.Done():
			return
		}
	}
}

// Claim records in the data directory that an earlier cluster has dialed this server.
func (m *Member) Claim() {
	dir := m.cfg.DataDir
	err := os.MkdirAll(dir, 0o700)
	if err == nil {
		err = datadir.Mark(dir, datadir.ClaimedName)
	}
	if err != nil {
		m.Log.Warn("the data directory does not record that a cluster has dialed this server", "dir", dir, "err", err)
	}
}

// Claimed reports whether claim was called for the data directory.
func (c *Setup) Claimed() bool { return datadir.Exists(c.DataDir, datadir.ClaimedName) }

// rejoinAdvice returns how a lone founder that has lost its data enters its cluster again.
func (c *Setup) rejoinAdvice() string {
	if !c.Embedded {
		return c.etcdRejoin()
	}
	return fmt.Sprintf("Then start %s with the whole list in %s, and it joins the other cluster", c.Name, c.PeersFlag())
}

// etcdRejoin returns how a server that has lost its data enters its cluster again.
func (c *Setup) etcdRejoin() string {
	return fmt.Sprintf("If %s has another data directory, start it with that. Otherwise remove it from the cluster if it is listed (etcdctl member list, etcdctl member remove), "+
		"add it (etcdctl member add %s --peer-urls URL), and start it with an empty directory and the settings that this prints. %s", c.Name, c.Name, withoutMajority)
}
