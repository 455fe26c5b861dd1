package monitor

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"veche/internal/rules/termhistory"
	"veche/internal/service"
	"veche/internal/service/api"
	"veche/internal/service/auth"
	"veche/internal/service/listen"
	"veche/internal/state/store"
	"veche/internal/state/values"
	"veche/internal/sys/network"
	"veche/internal/sys/recent"
	"veche/internal/sys/secure"
	"veche/raft"
)

// A Service is what a Monitor reads of package service.
type Service interface {
	State() service.State
	Stats() service.Stats
	SpaceShort() bool
	Spills() bool
	KeepsHistory() bool
	ValueHealth() values.Health
	Warnings() []string
	Witness() *api.WitnessReport
	List() *api.ListReport
	ServesAtPeerPort() bool
	Auth() *store.Auth
	Tree() api.TreeReport
	Space() service.SpaceReport
	StoreFigures() service.StoreFigures
	Examine(context.Context)
	ViewClone(func(*store.Store))
	ViewValues(func(*store.Store))
	Read(ctx context.Context, local bool, f func(*store.Store) error) error
	Terms(ctx context.Context, q termhistory.Query, local bool) ([]termhistory.Term, error)
}

// Config configures a Monitor. Only Keys, PeerKeys, Dial, DialPeer, HTTP and ZooKeeper may be nil.
type Config struct {
	Service Service
	Journal *Journal
	// Running ends when the server begins to stop.
	Running context.Context
	// Keys, Dial and DialPeer are those with which other members are asked.
	Keys     *secure.Keys
	Dial     network.DialFunc
	DialPeer api.PeerDialer
	// ErrorText returns the text that clients get for an error, which health checks repeat.
	ErrorText func(error) string
	Member    Member

	// The sources of further metrics.
	PeerKeys     *secure.Keys
	Panics       *service.Panics
	Gate         *auth.Gate
	Guard        *listen.Guard
	Memory       *listen.Memory
	Load         *listen.Load
	Client, HTTP *listen.Mux
	ZooKeeper    *ZooKeeperPort
	Collectors   []prometheus.Collector
}

// A Member has the settings that reports show. They mean what they do in the configuration of a
// server.
type Member struct {
	Self                                raft.NodeID
	Name, Version                       string
	ElectionMin, ElectionMax, Heartbeat raft.Duration
	FastDetection, LeaseReads           bool
	AutoTiming, Realtime                bool
	EtcdSnapshots                       bool
}

// A Monitor tells people and monitors how a member and its cluster are. Create one with New.
type Monitor struct {
	cfg       Config
	started   time.Time
	metrics   *metrics
	dashboard *Dashboard
	leases    *recent.Value[api.LeasesReport]
	terms     recentTerms // owned by readLeases, of which one call runs at a time
}

// New returns a Monitor, which needs Run for some of its metrics. Close it after use.
func New(cfg Config) *Monitor {
	s := &Monitor{cfg: cfg, started: time.Now()}
	s.leases = recent.New(api.LeasesReport{}, s.readLeases)
	s.metrics = newMetrics(s)
	s.dashboard = s.newDashboard()
	s.dashboard.refusals = &cfg.Memory.Refusals
	return s
}

// Polling reports whether the dashboard has readers, or still asks members for the last one.
func (s *Monitor) Polling() bool { return s.dashboard.polling() }

// Close closes idle connections. It must be called after the last request.
func (s *Monitor) Close() { s.dashboard.Close() }
