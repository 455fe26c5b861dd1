package daemon

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"veche/host"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/datadir"
	"veche/internal/rules/founding"
	"veche/internal/rules/founding/voterlist"
	"veche/internal/sys/endpoint"
	"veche/raft"
)

// A server that is alone in its list cannot tell a first start from a lost disk. veche serve leaves
// that to the operator, who says veche found. A voter of veche elect, or a server that is called as
// etcd, founds a cluster by itself. If it belonged to one before, the others keep dialing it. So it
// listens first, and stops for good if they reach it later.

var (
	errSought = errors.New("a cluster has a member at this server's address, and the data directory is empty")
	errSecond = errors.New("another cluster has a member at this server's address, so the cluster that this server founded alone is a second one")
)

// foundingRest returns how long this server listens for an earlier cluster before it founds one. A
// long election timeout stands for a slow network.
func (c *setup) foundingRest() time.Duration {
	if !c.decision.Wary {
		return 0
	}
	return c.dialRest()
}

// dialRest returns how long the members of an earlier cluster may take to dial this server.
func (c *setup) dialRest() time.Duration {
	var rest time.Duration
	urls, _ := endpoint.Parse(c.ListenPeer) // checked
	for _, u := range urls {
		switch host, port := u.HostPort(); {
		case port == 0 && !u.IsSocket(): // no member can have dialed it
		case u.IsSocket() || cli.Loopback(host):
			rest = max(rest, restNearby, c.ElectionTimeout.Min)
		default:
			rest = max(rest, restFar, c.ElectionTimeout.Min)
		}
	}
	return rest
}

// dialed is called when another server has dialed this one, under whatever id. It stops this server
// if it is about to found a cluster.
func (c *setup) dialed(r host.Receiver) {
	if c.decision.Wary && r.(*host.Host).Status().Standing.Blank() {
		r.Refused(errSought)
	}
}

// dialedByAnother is called when a member of another cluster has dialed this server. It stops the
// server for good if its own cluster may be an accident.
func (m *member) dialedByAnother() {
	h := m.dialable.Load()
	if h == nil || !founding.GivesWay(m.cfg.mode(), m.own(), new(h.Status().Status)) {
		return
	}
	m.yield.Do(func() {
		m.claim()
		h.Refused(m.cfg.refusal(founding.Second, m.cfg.Name))
	})
}

// foreignDial is dialedByAnother, but a listed voter first asks the dialer, if it knows that one's address.
func (m *member) foreignDial(addr string) {
	if !m.cfg.isListed() || addr == "" {
		m.dialedByAnother()
		return
	}
	select {
	case m.listed.foreign <- addr:
	default: // it dials again
	}
}

// judgeDialers asks each member of another cluster that dials, until ctx ends. It stops this server if the dialer
// contests its cluster, or keeps failing to answer. A single failure may be that of a node which is about to join.
func (m *member) judgeDialers(ctx context.Context) {
	var failedAt time.Time
	for {
		select {
		case addr := <-m.listed.foreign:
			nodes := m.askNodes(ctx, []string{addr}, comebackAskMax, func([]voterlist.Node) bool { return false })
			switch failing := time.Since(failedAt); {
			case ctx.Err() != nil:
			case len(nodes) > 0 && !nodes[0].Contests(m.ownNode()):
				failedAt = time.Time{}
			case len(nodes) == 0 && failing > dialerLasts:
				failedAt = time.Now()
			case len(nodes) > 0, failing > restFar:
				m.dialedByAnother()
			}
		case <-ctx.Done():
			return
		}
	}
}

// own returns this server's id and disk.
func (m *member) own() raft.Member { return raft.Member{ID: m.self, Incarnation: m.wal.Incarnation()} }

// awaitFounding waits until this server leads the cluster that it founds, or has stopped.
// Clients wait in the queue of the listener meanwhile, as they do while etcd starts.
func (m *member) awaitFounding(ctx context.Context) {
	if !m.cfg.decision.Wary {
		return
	}
	m.log.Info("the data directory is empty; founding a cluster, unless an earlier one dials this server first", "wait", m.cfg.foundingRest().String())
	for {
		changed := m.host.Changed()
		if m.host.Status().Leader != 0 {
			return
		}
		select {
		case <-changed:
		case <-m.host.Done():
			return
		case <-ctx.Done():
			return
		}
	}
}

// claim records in the data directory that an earlier cluster has dialed this server.
func (m *member) claim() {
	dir := m.cfg.DataDir
	err := os.MkdirAll(dir, 0o700)
	if err == nil {
		err = datadir.Mark(dir, datadir.ClaimedName)
	}
	if err != nil {
		m.log.Warn("the data directory does not record that a cluster has dialed this server", "dir", dir, "err", err)
	}
}

// unclaim undoes claim, once that cluster is dead.
func (m *member) unclaim() {
	_ = os.Remove(filepath.Join(m.cfg.DataDir, datadir.ClaimedName)) // there is rarely one
}

// claimed reports whether claim was called for the data directory.
func (c *setup) claimed() bool { return datadir.Exists(c.DataDir, datadir.ClaimedName) }

// rejoinAdvice returns how a lone founder that has lost its data enters its cluster again.
func (c *setup) rejoinAdvice() string {
	if !c.Embedded {
		return c.etcdRejoin()
	}
	return fmt.Sprintf("Then start %s with the whole list in %s, and it joins the other cluster", c.Name, c.PeersFlag())
}

// etcdRejoin returns how a server that has lost its data enters its cluster again.
func (c *setup) etcdRejoin() string {
	return fmt.Sprintf("If %s has another data directory, start it with that. Otherwise remove it from the cluster if it is listed (etcdctl member list, etcdctl member remove), "+
		"add it (etcdctl member add %s --peer-urls URL), and start it with an empty directory and the settings that this prints. %s", c.Name, c.Name, withoutMajority)
}
