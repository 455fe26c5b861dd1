package daemon

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/internal/daemon/config"
	"veche/internal/daemon/server"
	"veche/internal/service/api"
	"veche/internal/sys/endpoint"
)

// With --initial-cluster-state=existing a server joins as in etcd: an operator has added it, and it
// knows only the peer addresses of the others. It asks there, so it needs no password and no
// certificate for clients, and it never adds itself.

// seedFromPeers makes the other servers of the list the ones to ask.
func (c *Setup) seedFromPeers(ctx context.Context) error {
	if err := c.discover(ctx); err != nil {
		return err
	}
	c.AdvertisePeer, c.Seeds = c.PeerAddr(""), nil
	for _, p := range c.Peers {
		if !c.isOwn(p.Addr) {
			c.Seeds = append(c.Seeds, api.AtPeerPort(p.Addr))
		}
	}
	if len(c.Seeds) == 0 {
		return cli.Usagef("the data directory %s is empty, and %s names no other server of the cluster that exists. "+
			"Use the list that etcdctl member add prints, or --initial-cluster-state=new for a first start", c.DataDir, c.PeersFlag())
	}
	return nil
}

// newestReport returns the report of the member that has committed most, or nil if none has answered.
// answers must not be empty.
func newestReport(answers []view.Answer) *server.StatusReport {
	return slices.MaxFunc(answers, func(a, b view.Answer) int { return cmp.Compare(a.Committed(), b.Committed()) }).Report
}

// isOwn reports whether a member with that peer address is this server.
func (c *Setup) isOwn(address string) bool {
	return endpoint.Overlap(address, c.AdvertisePeer) ||
		slices.ContainsFunc(c.Peers, func(p config.Peer) bool { return p.Name == c.Name && endpoint.Overlap(address, p.Addr) })
}

// notAdded returns the error of a server that the cluster does not wait for. old is the member that
// has started at its address, if any. A follower may just lag behind, so only the leader's word is final.
func (c *Setup) notAdded(r *server.StatusReport, old *server.MemberReport) error {
	err := fmt.Errorf("the cluster has no member at %s. Add it first: etcdctl member add %s --peer-urls %s",
		c.AdvertisePeer, c.Name, cmp.Or(endpoint.Recorded(c.AdvertisePeer, c.OwnKeys())...))
	if old != nil {
		err = fmt.Errorf("the member %s at %s has started before, and the data directory %s is empty. %s", view.NameOrID(old.Name, old.ID), old.Peer, c.DataDir, c.etcdRejoin())
	}
	if r.Role == view.RoleLeader {
		return cli.Failf("%v", err)
	}
	return err
}
