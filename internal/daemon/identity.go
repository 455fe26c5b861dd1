package daemon

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"veche/internal/cli"
	"veche/internal/format2/service"
	"veche/internal/refound"
	"veche/raft"
	"veche/server"
	"veche/wal"
)

// peer is one server of the initial cluster.
type peer struct {
	Name string
	Addr string // host:port that the others dial
}

// founderID returns the id that p has as a founder. One from DNS has no name.
func (p peer) founderID() raft.NodeID { return server.FounderID(cmp.Or(p.Name, p.Addr)) }

// origin is who a server is, and how it comes to its cluster if its data directory
// is empty. What the directory holds goes before everything else.
type origin struct {
	id      wal.Identity
	known   bool               // the directory says so
	initial raft.Configuration // the founders, or the members that a newcomer was told of
	cluster raft.ClusterID     // the one that took a newcomer
	format2 service.Origin     // if the directory is of that format
}

// founders is the configuration that the servers of --initial-cluster found.
func founders(peers []peer) (c raft.Configuration) {
	for _, p := range peers {
		m := raft.Member{ID: p.founderID(), Name: p.Name, PeerAddr: p.Addr}
		c.Members = append(c.Members, m)
		c.Voters = append(c.Voters, m.ID)
	}
	slices.Sort(c.Voters)
	slices.SortFunc(c.Members, func(a, b raft.Member) int { return cmp.Compare(a.ID, b.ID) })
	return c
}

// whoAmI returns what the data directory says; if it is empty, what --initial-cluster
// says or the cluster of --join answers. The error is a sentence about what to change.
func (c *Config) whoAmI(ctx context.Context, join func(context.Context) (*origin, error)) (*origin, error) {
	id, known, err := wal.ReadIdentity(wal.OS(), c.DataDir)
	switch {
	case err != nil:
		return nil, cli.Failf("%v", err)
	case known && !c.mayOwn(id):
		return nil, cli.Usagef("the data directory %s belongs to %s, and this is %s; name the right directory with --data-dir", c.DataDir, id.Name, c.Name)
	case known && c.Found && !c.Embedded && isFormat2(id):
		return nil, c.foundedError(id.Name)
	case isFormat2(id):
		return c.format2Origin(id)
	case known && !c.AsEtcd && c.given["cluster-token"] && c.ClusterToken != id.Token && id.Token != unknownToken:
		return nil, cli.Usagef("the data directory %s belongs to a cluster with the token %q, and --cluster-token is %q; name the right directory with --data-dir", c.DataDir, id.Token, c.ClusterToken)
	case known:
		c.Name = id.Name
		return &origin{id: id, known: true, initial: founders(c.peers)}, nil
	case c.Name == "":
		return nil, cli.Usagef("this server has no name, and the data directory %s is empty; give it a name with --name", c.DataDir)
	case c.Join != "" || c.wasAdded():
		return join(ctx)
	}
	return c.founderOrigin(ctx)
}

// founderOrigin is whoAmI for a founder with an empty data directory.
func (c *Config) founderOrigin(ctx context.Context) (*origin, error) {
	if err := c.discover(ctx); err != nil {
		return nil, err
	}
	k := slices.IndexFunc(c.peers, c.isListedAs)
	switch {
	case k < 0:
		return nil, cli.Usagef("the name %q is not in the initial cluster, which has %s", c.Name, peerNames(c.peers))
	case c.AdvertisePeer != "" && !samePlace(ctx, c.AdvertisePeer, c.peers[k].Addr):
		return nil, cli.Usagef("--advertise-peer is %s, but %s tells the others to dial %s elsewhere; make them equal", c.AdvertisePeer, c.peersFlag(), c.Name)
	}
	return &origin{id: wal.Identity{Member: c.peers[k].founderID(), Name: c.Name, Token: c.ClusterToken}, initial: founders(c.peers)}, nil
}

// isListedAs reports whether p is this server. One from DNS has only its address.
func (c *Config) isListedAs(p peer) bool { return p.Name == c.Name || p == peer{Addr: c.AdvertisePeer} }

// mayOwn reports whether a data directory with that identity may be this server's.
func (c *Config) mayOwn(id wal.Identity) bool {
	return c.Name == "" || c.defaultName || c.Name == id.Name
}

// peerNames lists the names with commas between.
func peerNames(peers []peer) string {
	text := ""
	for i, p := range peers {
		if i > 0 {
			text += ", "
		}
		text += p.Name
	}
	return text
}

// emptyAlone returns what an empty directory may mean when there is no other server to ask.
func (c *Config) emptyAlone() string {
	return fmt.Sprintf(`the data directory %s is empty, and %s names no other server that could tell why. `+
		`If this is the first start of a cluster of one: veche found, with the same settings, once. `+
		`If the disk was lost: restore a backup (veche restore), or join the others (veche serve --join ADDRESS). `+
		`If the volume is not mounted: mount it, and start again`, c.DataDir, c.peersFlag())
}

// rejoin asks the cluster, or DNS, once more if the process ended before the log knew
// of the answer.
func (c *Config) rejoin(ctx context.Context, o *origin, l *wal.Log, log *slog.Logger) error {
	disk := l.Restored(theGroup)
	_, recorded := refound.Configuration(&disk)
	switch {
	case !o.known || disk.Hard.Standing != raft.Fresh || disk.Hard.Cluster != (raft.ClusterID{}), recorded && c.Join == "":
		return nil
	case c.Join == "" && !c.wasAdded():
		err := c.discover(ctx)
		if c.srv.domain != "" {
			o.initial = founders(c.peers)
		}
		return err
	}
	again, err := c.join(ctx, log)
	switch {
	case err != nil:
		return err
	case again.id.Member != o.id.Member:
		return cli.Usagef("the data directory %s was made for the member %x, which the cluster does not know any more; remove it, and start again", c.DataDir, uint64(o.id.Member))
	}
	o.initial, o.cluster = again.initial, again.cluster
	return nil
}

// peerAddr returns where the others dial this server. recorded is the address that its
// data directory knows; a list that was written before it moved there does not change it.
func (c *Config) peerAddr(recorded string) string {
	listed := slices.IndexFunc(c.peers, func(p peer) bool { return p.Name == c.Name })
	switch {
	case c.AdvertisePeer != "":
		return c.AdvertisePeer
	case recorded != "" && (recorded == c.ListenPeer || listed < 0):
		return recorded
	case listed >= 0:
		return c.peers[listed].Addr
	}
	return c.ListenPeer
}

// bootNow is the least number for the boot of a process that starts now. Since it
// grows with the time, a data directory that was put back from a copy repeats none.
func bootNow() raft.Boot { return raft.Boot(max(0, time.Now().UnixMilli())) }
