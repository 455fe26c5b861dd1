package config

import (
	"cmp"
	"errors"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/server"
	"veche/internal/protocols/zkapi"
	"veche/internal/sys/endpoint"
	"veche/raft"
)

// Check refuses what could not work or would not be safe, with a sentence for each problem, and
// fills in what follows from the rest.
func (c *Config) Check() error { return allProblems(c.check()) }

func (c *Config) check() error {
	c.AdvisesEtcdctl = c.AdvisesEtcdctl || c.etcdFile != "" // beside that file, no flag can take back its list
	c.checkStreams()
	keys := c.checkTLS() // first, since a certificate may name the server
	if c.EtcdHistory && c.Space.Mode == "revision" && !c.Given["auto-compaction-retention"] {
		c.Space.Retention = "0" // the hour of earlier releases is no number of revisions
	}
	return errors.Join(keys, c.checkNames(), c.checkSecret(), c.checkAddresses(), c.checkTimes(), c.checkSizes(), c.checkReads(), c.CheckLogs(), c.Space.check(), c.Users.check(), c.ZooKeeper.check(), c.checkZooKeeperLogins())
}

func (c *Config) checkAddresses() error {
	if c.Ephemeral != nil {
		return c.checkEphemeral()
	}
	if err := c.checkEmbedded(); err != nil {
		return err // the addresses follow from --peers
	}
	listen := c.checkListen()
	if _, err := endpoint.Parse(c.ListenPeer); err != nil && (c.InitialCluster == "" || c.etcdDefaults) {
		return errors.Join(listen, c.checkAdvertise()) // the list would follow from it
	}
	return errors.Join(listen, c.checkJoin(), c.checkCluster(), c.checkAdvertise())
}

func (c *Config) checkNames() error {
	if c.Name == "" && c.etcdDefaults {
		c.Name, c.DefaultName = etcdName, true
	}
	if c.Name == "" && (c.DataDir == "" || c.Found || c.Embedded) {
		host, _ := os.Hostname()
		c.Name, _, _ = strings.Cut(host, ".")
	}
	var problems []error
	switch {
	case c.Name == "" && c.DataDir == "":
		problems = append(problems, cli.Usagef("this machine has no name for the server; give it one with --name, or name the data directory of one that has with --data-dir"))
	case c.Name != "" && !GoodName(c.Name):
		problems = append(problems, cli.Usagef("the name %q cannot be used; a name has 1 to %d letters, digits, dots, dashes or underscores", c.Name, MaxNameBytes))
	case c.DataDir != "":
	case c.etcdDefaults:
		c.DataDir = c.Name + ".etcd"
	default:
		c.DataDir = c.Name + ".veche"
	}
	if !slices.Contains([]string{"", "new", "existing"}, c.ClusterState) {
		problems = append(problems, cli.Usagef("--initial-cluster-state is %q; it must be new or existing", c.ClusterState))
	}
	return errors.Join(append(problems, CheckToken(c.ClusterToken))...)
}

// CheckToken refuses a cluster token with which no server starts.
func CheckToken(token string) error {
	if len(token) > maxTokenBytes {
		return cli.Usagef("the cluster token has %d bytes; at most %d are allowed", len(token), maxTokenBytes)
	}
	return nil
}

// GoodName: what can stand in a list, a file name, a log line and a metric.
func GoodName(s string) bool {
	if s == "" || len(s) > MaxNameBytes {
		return false
	}
	return !strings.ContainsFunc(s, func(r rune) bool {
		switch {
		case r >= 'a' && r <= 'z', r >= 'A' && r <= 'Z', r >= '0' && r <= '9':
			return false
		}
		return !strings.ContainsRune("._-", r)
	})
}

// checkJoin: a server that joins is told of the others by the cluster.
func (c *Config) checkJoin() error {
	switch {
	case c.Join == "" && c.Learner:
		return cli.Usagef("--learner says how to join a cluster; name one of its members with --join")
	case c.Join == "":
		return nil
	case c.SRV.Domain != "":
		return cli.Usagef("--join and --discovery-srv exclude each other; to enter the cluster of the SRV records, use --initial-cluster-state=existing")
	case c.InitialCluster != "":
		return cli.Usagef("--join and %s exclude each other: the first enters a cluster that runs, the second founds one", c.PeersFlag())
	}
	seeds, err := cli.ParseEndpoints(c.Join)
	if err != nil {
		return cli.Usagef("--join: %v", err)
	}
	c.Seeds = seeds
	if c.AdvertisePeer == "" {
		c.AdvertisePeer = c.ListenPeer
	}
	_, err = c.parsePeers(cmp.Or(c.Name, "this") + "=" + c.AdvertisePeer)
	if err != nil {
		return cli.Usagef("the others must be able to dial this server; set its address with --advertise-peer: %v", err)
	}
	return nil
}

// alonePeerAddr returns the peer address of a server that was given none. As etcd's default, it is at
// localhost if the server cannot be dialed where it listens, which does not matter while it is alone.
func (c *Config) alonePeerAddr() string {
	urls, _ := endpoint.Parse(c.ListenPeer) // checked
	if _, err := parsePeers(etcdName+"="+c.ListenPeer, c.OwnKeys(), false); err == nil || !c.laxAddresses {
		return c.ListenPeer
	}
	_, port := urls[0].HostPort()
	return endpoint.URL{Scheme: urls[0].Scheme, Addr: "localhost:" + strconv.Itoa(cmp.Or(port, 2380))}.String()
}

// checkCluster reads the list of founders, which names this server alone if there is
// none.
func (c *Config) checkCluster() (err error) {
	switch {
	case c.Join != "":
		return nil
	case c.SRV.Domain != "":
		return c.checkDiscovery()
	case c.InitialCluster == "" && !GoodName(c.Name):
		return nil // the data directory knows, or checkNames has refused it
	case c.InitialCluster == "", c.etcdDefaults && c.InitialCluster == etcdName+"=http://localhost:2380": // etcd's default, which it renames
		c.InitialCluster = c.Name + "=" + cmp.Or(c.AdvertisePeer, c.alonePeerAddr())
	}
	list := c.InitialCluster
	if c.ClusterState == "existing" { // etcdctl member add prints no name for a member that has not started
		list = strings.Join(slices.DeleteFunc(cli.SplitList(list), func(p string) bool { return p[0] == '=' }), ",")
	}
	if c.Peers, err = c.parsePeers(list); err != nil {
		return cli.Usagef("%s: %v", c.PeersFlag(), err)
	}
	if c.Found && len(c.Peers) > 1 {
		return cli.Usagef("found makes a cluster of this server alone, and %s names %d; leave it out, and let the others join: veche serve --join", c.PeersFlag(), len(c.Peers))
	}
	return nil
}

func (c *Config) checkTimes() error {
	c.WatchProgress = max(c.WatchProgress, 100*time.Millisecond) // as in etcd
	if c.ScrubEvery < 0 {
		return cli.Usagef("--scrub-every is %v; it must be a time like 6h, or 0", c.ScrubEvery)
	}
	if least := heartbeatsPerTimeout * c.Heartbeat; !c.Given["election-timeout"] && c.ElectionTimeout.Min < least {
		c.ElectionTimeout = cli.TimeRange{Min: least, Max: 2 * least}
	}
	t := c.ElectionTimeout
	if err := raft.CheckTiming(raft.Duration(c.Heartbeat), raft.Duration(t.Min), raft.Duration(t.Max)); err != nil {
		return cli.Usagef("--heartbeat is %v and --election-timeout %v: %v", c.Heartbeat, t.String(), err)
	}
	if t.Min > maxElectionTimeout || t.Max > 2*maxElectionTimeout {
		return cli.Usagef("the election timeout %v is longer than %v; a cluster without a leader would wait that long", t.String(), maxElectionTimeout)
	}
	return nil
}

func (c *Config) checkSizes() error {
	if z := &c.ZooKeeper; z.maxBuffer > zkapi.FrameCeiling {
		c.warn("--zookeeper-max-buffer is lowered to 31MiB, since larger requests delay all others", "given", z.maxBuffer.String())
		z.maxBuffer = zkapi.FrameCeiling
	}
	if c.RequestBytes > server.RequestBytesMax { // etcd takes any size
		c.warn("--max-request-bytes is lowered to 32MiB, since larger requests delay all others", "given", c.RequestBytes.String())
		c.RequestBytes = server.RequestBytesMax
	}
	if c.MaxLogBytes < c.SnapshotBytes {
		return cli.Usagef("--max-log-bytes %v is less than --snapshot-bytes %v: writes would be refused before a snapshot could help", c.MaxLogBytes.String(), c.SnapshotBytes.String())
	}
	return nil
}

// checkReads: what lease reads exclude.
func (c *Config) checkReads() error {
	switch {
	case c.Level > uint8(raft.LevelNow):
		return cli.Usagef("--level is %d, and this program knows only up to %d", c.Level, raft.LevelNow)
	case !c.LeaseReads && c.Given["clock-drift"]:
		return cli.Usagef("--clock-drift applies to lease reads; pass --lease-reads too")
	}
	return nil
}
