package daemon

import (
	"context"
	"fmt"
	"log/slog"
	"slices"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/config"
	"veche/internal/daemon/datadir"
	"veche/internal/daemon/datadir/format2/service"
	"veche/internal/rules/founding"
	"veche/raft"
	"veche/wal"
)

// Origin is who a server is, and how it comes to its cluster if its data directory
// is empty. What the directory holds goes before everything else.
type Origin struct {
	id       wal.Identity
	known    bool               // the directory says so
	initial  raft.Configuration // the founders, or the members that a newcomer was told of
	cluster  raft.ClusterID     // the one that took a newcomer
	authSeen uint64             // the revision of its users, if they were enabled
	format2  service.Origin     // if the directory is of that format
}

// whoAmI returns what the data directory says; if it is empty, what --initial-cluster
// says or the cluster of --join answers. The error is a sentence about what to change.
func (c *Setup) whoAmI(ctx context.Context, join func(context.Context) (*Origin, error)) (*Origin, error) {
	id, known, err := wal.ReadIdentity(wal.OS(), c.DataDir)
	switch {
	case err != nil:
		return nil, cli.Failf("%v", err)
	case c.Assigned != nil:
		return c.assignedOrigin(known), nil
	case known && !c.mayOwn(id):
		return nil, cli.Usagef("the data directory %s belongs to %s, and this is %s; name the right directory with --data-dir", c.DataDir, id.Name, c.Name)
	case datadir.IsFormat2(id):
		if d := founding.Decide(c.Mode(), founding.Disk{Known: known, Stage: founding.Member}); d.Action == founding.Refuse {
			return nil, c.refusal(d.Reason, id.Name) // before the directory is converted
		}
		return c.format2Origin(id)
	case known && !c.IgnoresToken && c.Given["cluster-token"] && c.ClusterToken != id.Token && id.Token != datadir.UnknownToken:
		return nil, cli.Usagef("the data directory %s belongs to a cluster with the token %q, and --cluster-token is %q; name the right directory with --data-dir", c.DataDir, id.Token, c.ClusterToken)
	case known:
		c.Name = id.Name
		return &Origin{id: id, known: true, initial: config.Founders(c.Peers)}, nil
	case c.Name == "":
		return nil, cli.Usagef("this server has no name, and the data directory %s is empty; give it a name with --name", c.DataDir)
	case c.Placed != nil:
		return c.Placed, nil
	case c.Mode().Joins():
		return join(ctx)
	}
	return c.founderOrigin(ctx)
}

// founderOrigin is whoAmI for a founder with an empty data directory.
func (c *Setup) founderOrigin(ctx context.Context) (*Origin, error) {
	if err := c.discover(ctx); err != nil {
		return nil, err
	}
	k := slices.IndexFunc(c.Peers, c.isListedAs)
	switch {
	case k < 0:
		return nil, cli.Usagef("the name %q is not in the initial cluster, which has %s", c.Name, config.PeerNames(c.Peers))
	case c.AdvertisePeer != "" && !samePlace(ctx, c.AdvertisePeer, c.Peers[k].Addr):
		return nil, cli.Usagef("--advertise-peer is %s, but %s tells the others to dial %s elsewhere; make them equal", c.AdvertisePeer, c.PeersFlag(), c.Name)
	}
	return &Origin{id: wal.Identity{Member: c.Peers[k].FounderID(), Name: c.Name, Token: c.ClusterToken},
		initial: config.Founders(c.Peers)}, nil
}

// isListedAs reports whether p is this server. One from DNS has only its address.
func (c *Setup) isListedAs(p config.Peer) bool {
	return p.Name == c.Name || p == config.Peer{Addr: c.AdvertisePeer}
}

// mayOwn reports whether a data directory with that identity may be this server's.
func (c *Setup) mayOwn(id wal.Identity) bool {
	return c.Name == "" || c.DefaultName || c.Name == id.Name
}

// emptyAlone returns what an empty directory may mean when there is no other server to ask.
func (c *Setup) emptyAlone() string {
	return fmt.Sprintf(`the data directory %s is empty, and %s names no other server that could tell why. `+
		`If this is the first start of a cluster of one: veche found, with the same settings, once. `+
		`If the disk was lost: restore a backup (veche restore), or join the others (veche serve --join ADDRESS). `+
		`If the volume is not mounted: mount it, and start again`, c.DataDir, c.PeersFlag())
}

// rejoin asks the cluster, or DNS, once more if the process ended before the log knew
// of the answer.
func (c *Setup) rejoin(ctx context.Context, o *Origin, l *wal.Log, log *slog.Logger) error {
	d := founding.Read(new(l.Restored(datadir.Group)), raft.Member{ID: o.id.Member, Incarnation: l.Incarnation()}, o.initial, o.cluster)
	switch d.Known = o.known; {
	case !d.Known: // whoAmI has just asked
	case founding.Decide(c.Mode(), d).Action == founding.Join:
		return c.joinAgain(ctx, o, log)
	case d.Stage == founding.Empty && c.SRV.Domain != "":
		err := c.discover(ctx)
		o.initial = config.Founders(c.Peers)
		return err
	}
	return nil
}

// joinAgain asks the cluster for the rest of an origin that has only its identity.
func (c *Setup) joinAgain(ctx context.Context, o *Origin, log *slog.Logger) error {
	again, err := c.join(ctx, log)
	switch {
	case err != nil:
		return err
	case again.id.Member != o.id.Member:
		return cli.Usagef("the data directory %s was made for the member %x, which the cluster does not know any more; move it away, and start again", c.DataDir, uint64(o.id.Member))
	}
	o.initial, o.cluster, o.authSeen = again.initial, again.cluster, again.authSeen
	return nil
}

// PeerAddr returns where the others dial this server. recorded is the address that its
// data directory knows; a list that was written before it moved there does not change it.
func (c *Setup) PeerAddr(recorded string) string {
	listed := slices.IndexFunc(c.Peers, func(p config.Peer) bool { return p.Name == c.Name })
	switch {
	case c.AdvertisePeer != "":
		return c.AdvertisePeer
	case recorded != "" && (recorded == c.ListenPeer || listed < 0):
		return recorded
	case listed >= 0:
		return c.Peers[listed].Addr
	}
	return c.ListenPeer
}
