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
	"veche/internal/cli"
	"veche/internal/endpoint"
	"veche/internal/refound"
	"veche/raft"
)

// A server that is alone in its list cannot tell a first start from a lost disk. veche serve leaves
// that to the operator, who says veche found. Called as etcd, it founds a cluster by itself, but
// first listens: if it was the founder of a cluster that has grown, the others keep dialing it.

// claimedName is the file by which an empty data directory remembers that a cluster has dialed it.
// Without it, the server would found a second one as soon as the others had removed it.
const claimedName = "claimed"

var errSought = errors.New("a cluster has a member at this server's address, and the data directory is empty")

// decideFounding sets Found to whether this start founds a cluster of one.
func (c *Config) decideFounding(o *origin, disk *raft.Restored, log *slog.Logger) error {
	first, recorded := refound.Configuration(disk)
	if !recorded {
		first = o.initial
	}
	_, listed := first.Member(o.id.Member)
	unfounded := disk.Hard.Standing == raft.Pledged || disk.Hard.Standing == raft.Fresh && disk.Hard.Cluster == raft.ClusterID{}
	switch alone := unfounded && o.cluster == (raft.ClusterID{}) && listed && len(first.Members) == 1; {
	case !alone && c.Found && o.known && !c.Embedded:
		return c.foundedError(o.id.Name)
	case !alone:
		c.Found = false
		_ = os.Remove(filepath.Join(c.DataDir, claimedName)) // there is rarely one; if it stays, checkClaimed names it
	case c.AsEtcd && c.ClusterState != "existing":
		c.Found = true
	case !c.Found:
		log.Warn(c.emptyAlone())
	}
	return nil
}

func (c *Config) foundedError(name string) error {
	return cli.Usagef("the data directory %s belongs to %s already; found is given once, so start it with: %s", c.DataDir, name, c.againCommand())
}

// foundingRest returns how long this server listens for an earlier cluster before it founds one. A
// long election timeout stands for a slow network.
func (c *Config) foundingRest() time.Duration {
	if !c.Found || !c.AsEtcd {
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
func (c *Config) dialed(r host.Receiver) {
	if c.Found && c.AsEtcd && r.(*host.Host).Status().Standing.Blank() {
		r.Refused(errSought)
	}
}

// awaitFounding waits until this server leads the cluster that it founds, or has stopped.
// Clients wait in the queue of the listener meanwhile, as they do while etcd starts.
func (m *member) awaitFounding(ctx context.Context) {
	if !m.cfg.Found || !m.cfg.AsEtcd {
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

// refusedAsEtcd is refused with etcdctl's commands.
func (m *member) refusedAsEtcd(why error) error {
	c := m.cfg
	if c.Found && c.AsEtcd {
		err := os.MkdirAll(c.DataDir, 0o700)
		if err == nil {
			err = markDir(c.DataDir, claimedName)
		}
		if err != nil {
			m.log.Warn("the data directory does not record that a cluster has dialed this server", "dir", c.DataDir, "err", err)
		}
	}
	return cli.Failf("%v. %s", why, c.etcdRejoin())
}

// etcdRejoin returns how a server that has lost its data enters its cluster again.
func (c *Config) etcdRejoin() string {
	return fmt.Sprintf("If %s has another data directory, start it with that. Otherwise remove it from the cluster if it is listed (etcdctl member list, etcdctl member remove), "+
		"add it (etcdctl member add %s --peer-urls URL), and start it with an empty directory and the settings that this prints", c.Name, c.Name)
}

// checkClaimed keeps a server that a cluster has dialed from founding another one by itself.
func (c *Config) checkClaimed() error {
	name := filepath.Join(c.DataDir, claimedName)
	if _, err := os.Lstat(name); err != nil || !c.AsEtcd || c.ClusterState == "existing" || c.Join != "" || len(c.peers) > 1 {
		return nil
	}
	return cli.Failf("%v, so it founds no other. %s. If that cluster is gone for good, remove %s", errSought, c.etcdRejoin(), name)
}

// markDir makes an empty file in dir, durably.
func markDir(dir, name string) error {
	if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
		return err
	}
	return cli.SyncDir(dir)
}
