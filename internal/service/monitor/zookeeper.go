package monitor

import "veche/internal/service/api"

// A ZooKeeperPort describes the port for ZooKeeper's clients.
type ZooKeeperPort struct {
	Address, TLSAddress string
	Settings            map[string]string // as in api.ZooKeeperReport
	// Logins is set if its clients can prove identities, and Required if they must.
	Logins, Required bool
	// Counts returns the numbers of its connections that hold a session, and of their watches.
	Counts  func() (connections, watches int)
	Figures func() []api.Figure
	// Visit returns nil unless the latest connection of a session was made to this port.
	Visit func(session int64) *api.VisitReport
}

const etcdSnapshotsWarning = "etcdctl snapshot save gets etcd's format from it, which leaves out ZooKeeper's nodes; use veche backup"

const openTreeWarning = "ZooKeeper's clients log in, but each client of etcd's port can make a backup with all their nodes, and change the members. " +
	"Enable users for that port, or use --tls"

// trustsAll reports whether the other ports give each of their clients all rights.
func (s *Monitor) trustsAll() bool { return !s.cfg.Keys.HasRoles() && !s.cfg.Service.Auth().Enabled }

// OpenTreeWarning says so if etcd's port is a way around the logins of ZooKeeper's clients. Otherwise it returns "".
func (s *Monitor) OpenTreeWarning() string {
	if port := s.cfg.ZooKeeper; port != nil && port.Logins && s.trustsAll() {
		return openTreeWarning
	}
	return ""
}

// zooKeeperReport returns nil unless there is a tree or a port.
func (s *Monitor) zooKeeperReport() *api.ZooKeeperReport {
	r := api.ZooKeeperReport{TreeReport: s.cfg.Service.Tree()}
	if port := s.cfg.ZooKeeper; port != nil {
		r.Address, r.TLSAddress, r.Settings = port.Address, port.TLSAddress, port.Settings
		r.Connections, r.Watches = port.Counts()
	} else if r.Nodes == 0 {
		return nil
	}
	return &r
}

func (g gatherer) zooKeeper(r *api.ZooKeeperReport) {
	if r == nil {
		return
	}
	g.gauge("veche_zookeeper_nodes", "Nodes of ZooKeeper's tree.", float64(r.Nodes))
	g.gauge("veche_zookeeper_bytes", "The part of etcd_mvcc_db_total_size_in_bytes that is ZooKeeper's tree, which is always in memory.", float64(r.Size))
	g.gauge("veche_zookeeper_zxid", "Zxid of the newest write to ZooKeeper's tree.", float64(r.Zxid))
	g.gauge("veche_zookeeper_sessions", "Sessions of ZooKeeper's clients in the whole cluster.", float64(r.Sessions))
	g.gauge("veche_zookeeper_connections", "Connections of ZooKeeper's clients to this member that hold a session.", float64(r.Connections))
	g.gauge("veche_zookeeper_watches", "Paths that ZooKeeper's clients watch through this member.", float64(r.Watches))
}

// zooKeeperPort sends the metrics that ZooKeeper's own dashboards and alerts read. Their names have no prefix.
func (g gatherer) zooKeeperPort(port *ZooKeeperPort) {
	if port == nil {
		return
	}
	for _, f := range port.Figures() {
		if f.Counter {
			g.counter(f.Name, f.Help, f.Value)
		} else {
			g.gauge(f.Name, f.Help, f.Value)
		}
	}
}
