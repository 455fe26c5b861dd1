package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"veche/host"
	"veche/internal/consensus/survivor"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/datadir"
	"veche/internal/rules/founding/successor"
	"veche/internal/sys/endpoint"
	"veche/raft"
	"veche/wal"
)

// A server that is alone in its list cannot tell a first start from a lost disk. veche serve leaves
// that to the operator, who says veche found. A voter of veche elect, or a server that is called as
// etcd, founds a cluster by itself. If it belonged to one before, the others keep dialing it. So it
// listens first, and stops for good if they reach it later.

var (
	errSought = errors.New("a cluster has a member at this server's address, and the data directory is empty")
	errSecond = errors.New("another cluster has a member at this server's address, so the cluster that this server founded alone is a second one")
)

// foundsUnasked reports whether this server founds a cluster of one if its directory is empty.
func (c *setup) foundsUnasked() bool {
	return (c.FoundsAlone || c.Embedded) && c.seat == nil && c.ClusterState != "existing" && c.Join == "" && len(c.Peers) <= 1
}

// decideFounding sets Found to whether this start founds a cluster of one.
func (c *setup) decideFounding(o *origin, disk *raft.Restored, self raft.Member, log *slog.Logger) error {
	first, recorded := survivor.Configuration(disk)
	if !recorded {
		first = o.initial
	}
	_, listed := first.Member(o.id.Member)
	unfounded := disk.Hard.Standing == raft.Pledged || disk.Hard.Standing == raft.Fresh && disk.Hard.Cluster == raft.ClusterID{}
	switch alone := unfounded && o.cluster == (raft.ClusterID{}) && listed && len(first.Members) == 1; {
	case !alone && c.Found && o.known && !c.Embedded:
		return c.foundedError(o.id.Name)
	case !alone && c.claimed() && successor.SelfFounded(self, disk.Hard.Cluster, disk.Hard.Term):
		return c.secondError()
	case !alone:
		c.Found = false
		_ = os.Remove(filepath.Join(c.DataDir, datadir.ClaimedName)) // there is rarely one
	case c.claimed() && c.foundsUnasked():
		return c.claimedError()
	case c.FoundsAlone && c.ClusterState != "existing":
		c.Found = true
	case !c.Found:
		log.Warn(c.emptyAlone())
	}
	return nil
}

func (c *setup) foundedError(name string) error {
	return cli.Usagef("the data directory %s belongs to %s already; the cluster already exists, so start the server with: %s", c.DataDir, name, c.againCommand())
}

// foundingRest returns how long this server listens for an earlier cluster before it founds one. A
// long election timeout stands for a slow network.
func (c *setup) foundingRest() time.Duration {
	if !c.listedVoter() && (!c.Found || !c.FoundsAlone) {
		return 0
	}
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
	if c.Found && c.foundsUnasked() && r.(*host.Host).Status().Standing.Blank() {
		r.Refused(errSought)
	}
}

// dialedByAnother is called when a member of another cluster has dialed this server. It stops the
// server for good if its own cluster may be an accident. One that is called as etcd goes on if its
// cluster has grown, since tools like kubeadm keep a list of one on the first member.
func (m *member) dialedByAnother() {
	h := m.dialable.Load()
	if h == nil || !m.cfg.foundsUnasked() {
		return
	}
	s := h.Status()
	if !successor.SelfFounded(m.own(), s.Cluster, s.Term) || m.cfg.FoundsAlone && len(s.Config.Voters) > 1 {
		return
	}
	m.yield.Do(func() {
		m.claim()
		h.Refused(m.cfg.secondError())
	})
}

// own returns this server's id and disk.
func (m *member) own() raft.Member { return raft.Member{ID: m.self, Incarnation: m.wal.Incarnation()} }

// secondError returns the error for a data directory that holds a second cluster.
func (c *setup) secondError() error {
	return cli.Failf("%v, and has ended for good. Move the data directory %s away. %s. If the other cluster is the one to give up, stop its members and remove %s",
		errSecond, c.DataDir, c.rejoinAdvice(), filepath.Join(c.DataDir, datadir.ClaimedName))
}

// awaitFounding waits until this server leads the cluster that it founds, or has stopped.
// Clients wait in the queue of the listener meanwhile, as they do while etcd starts.
func (m *member) awaitFounding(ctx context.Context) {
	if !m.cfg.Found || !m.cfg.foundsUnasked() {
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

// claimed reports whether claim was called for the data directory.
func (c *setup) claimed() bool {
	_, err := os.Lstat(filepath.Join(c.DataDir, datadir.ClaimedName))
	return err == nil
}

// rejoinAdvice returns how a lone founder that has lost its data enters its cluster again.
func (c *setup) rejoinAdvice() string {
	if !c.Embedded {
		return c.etcdRejoin()
	}
	return fmt.Sprintf("If %s has another data directory, start it with that. Otherwise replace it in the cluster (%s), and start %s",
		c.Name, c.replaceCommand(c.Name, "CLIENT-ADDRESS"), c.joinCommand("CLIENT-ADDRESS"))
}

// etcdRejoin returns how a server that has lost its data enters its cluster again.
func (c *setup) etcdRejoin() string {
	return fmt.Sprintf("If %s has another data directory, start it with that. Otherwise remove it from the cluster if it is listed (etcdctl member list, etcdctl member remove), "+
		"add it (etcdctl member add %s --peer-urls URL), and start it with an empty directory and the settings that this prints. %s", c.Name, c.Name, withoutMajority)
}

// checkClaimed keeps a server that a cluster has dialed from founding another one by itself. If the
// directory is not empty, decideFounding does.
func (c *setup) checkClaimed() error {
	if _, known, _ := wal.ReadIdentity(wal.OS(), c.DataDir); known || !c.claimed() || !c.foundsUnasked() {
		return nil
	}
	return c.claimedError()
}

func (c *setup) claimedError() error {
	return cli.Failf("%v, so it founds no other. %s. If that cluster is gone for good, remove %s", errSought, c.rejoinAdvice(), filepath.Join(c.DataDir, datadir.ClaimedName))
}
