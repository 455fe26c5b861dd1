package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"veche/internal/protocols/etcdapi"
	"veche/internal/protocols/zkapi"
	"veche/internal/service"
	"veche/internal/service/auth"
	"veche/internal/service/listen"
	"veche/internal/service/monitor"
	"veche/internal/sys/network"
	"veche/internal/sys/secure"
	"veche/raft"
)

// Config configures a Server. Node, Self and Client are required.
type Config struct {
	// Node is the running host. The server does not stop it.
	Node Node
	// Self and Name identify this member.
	Self raft.NodeID
	Name string

	// Client is the listener for clients: gRPC and HTTP. The server closes it.
	Client net.Listener
	// HTTP is the listener for the dashboard, metrics and health checks; nil disables
	// it. The server closes it.
	HTTP net.Listener
	// ProbesOnly leaves connections to HTTP that have no TLS only metrics and health checks,
	// as is always the case with Keys.
	ProbesOnly bool
	// Keys are those of this member: both listeners speak TLS, and a client may do what its
	// certificate or token allows. If nil, there is no TLS, and everybody may do all.
	// Keys from secure.OpenFiles have no roles.
	Keys *secure.Keys
	// PeerKeys are those of the peer port, whose expiry the status and the metrics show. They may be nil.
	PeerKeys *secure.Keys
	// Peer is the listener for requests of other members, and DialPeer connects to theirs. Every
	// request at Peer has a member's rights, unless PermitPeer refuses it. Without them, members are asked at
	// their client ports. The server closes Peer.
	Peer     net.Listener
	DialPeer func(ctx context.Context, address string) (net.Conn, error)
	// PermitPeer, if not nil, may refuse a request that has arrived at Peer over a connection.
	PermitPeer func(net.Conn, *http.Request) error
	// ClientConns and HTTPConns limit the open connections of the two listeners; 0
	// selects half of the files that the process may open, and 512. Memory may allow fewer.
	ClientConns, HTTPConns int
	// ConnStreams limits the requests in progress on one gRPC connection; more wait at the
	// client. 0 lets one connection use all that the server has.
	ConnStreams uint32
	// PingMin is how often a gRPC client may ping. The server pings a connection that has been silent
	// for PingEvery, and closes it without an answer in PingWait. 0 selects etcd's default; a
	// negative PingEvery or PingWait means never.
	PingMin, PingEvery, PingWait time.Duration
	// HostNames are the host names that HTTP requests may address, in addition to
	// localhost and all IP addresses: names without a port, or *.example.com for all
	// names below example.com, or * for all. Those in the certificate are allowed too.
	HostNames []string
	// Origins are the web sites whose pages may use this server; * means all.
	Origins []string

	// Logins configures how etcd's users log in.
	Logins Logins

	// ZooKeeper configures the port for ZooKeeper's clients.
	ZooKeeper ZooKeeper

	// Journal is the journal in which the host records its events; if nil, an empty one
	// is used.
	Journal *Journal
	// Collectors are additional metrics of the packages below.
	Collectors []prometheus.Collector

	// ElectionMin, ElectionMax, Heartbeat and the following are the settings of the
	// host, for display and for the defaults of timeouts.
	ElectionMin, ElectionMax, Heartbeat raft.Duration
	FastDetection, LeaseReads           bool
	AutoTiming, Realtime                bool

	// Memory is the memory of the process in bytes; requests and answers get a part of
	// it. 0 selects the limit of the Go runtime.
	Memory int64

	// RequestBytes limits the size of a request for keys; 0 selects DefaultRequestBytes.
	RequestBytes int
	// TxnOps limits each list of a transaction, as etcd's --max-txn-ops; 0 selects 128. A
	// transaction that writes and exceeds 128 needs feature level 4 on all members.
	TxnOps int
	// EtcdSnapshots sends backups in etcd's format to etcd's Go client, and so to etcdctl.
	EtcdSnapshots bool
	// RequestTimeout limits the duration of a request; 0 selects DefaultRequestTimeout, or
	// 5 s and an election timeout if that is longer.
	RequestTimeout time.Duration
	// LeaderWait is how long writes, and streams that require a leader, wait for a new one,
	// counted from the loss of the last; 0 selects 4 s, or three election timeouts if that
	// is longer. With a negative value requests do not wait.
	LeaderWait time.Duration

	// NoLifeLanes refuses the connections whose end proves that a steward of veche elect has died with its
	// application. Set it if others can forge packets. They work only at listeners from transport.Listen.
	NoLifeLanes bool

	// WatchProgress is how often idle watches learn the progress if they want it; 0
	// selects DefaultWatchProgress.
	WatchProgress time.Duration

	// Quota limits the size of the store in bytes while this member leads; 0 means no limit.
	// The least host.Config.Capacity of the members also limits what it has in memory.
	Quota int64
	// Compaction is the history that is kept while this member leads.
	Compaction Compaction

	// Version is the version of the program, for display.
	Version string
	// Log receives messages for the operator; nil disables it.
	Log *slog.Logger
}

// check returns an error if a required field is missing or a value is invalid.
func (c *Config) check() error {
	switch {
	case c.Node == nil:
		return errors.New("server: Config.Node is missing")
	case c.Client == nil:
		return errors.New("server: Config.Client is missing")
	case c.Self == 0:
		return errors.New("server: Config.Self is missing")
	case c.Keys.HasRoles() && c.Keys.Self().Role != secure.Member:
		return fmt.Errorf("server: the keys are those of %s, and a server needs those of a member", c.Keys.Self())
	case c.ClientConns < 0 || c.HTTPConns < 0:
		return errors.New("server: a connection limit is negative")
	case c.Memory < 0:
		return errors.New("server: the memory is negative")
	case c.RequestBytes < 0 || c.RequestBytes > RequestBytesMax:
		return errors.New("server: the limit for the size of a request is out of range")
	case c.TxnOps < 0:
		return errors.New("server: the limit for the operations of a transaction is negative")
	case c.RequestTimeout < 0:
		return errors.New("server: the request timeout is negative")
	case c.Quota < 0 || c.Compaction.Period < 0 || c.Compaction.Revisions < 0:
		return errors.New("server: the quota or the retention is negative")
	case c.WatchProgress < 0:
		return errors.New("server: the interval of progress is negative")
	}
	return nil
}

// Server serves the clients of one member. Create one with New.
type Server struct {
	cfg Config

	service *service.Service
	space   *service.Space
	etcd    *etcdapi.Front
	monitor *monitor.Monitor

	gate   *auth.Gate
	guard  *listen.Guard
	memory *listen.Memory
	load   listen.Load

	mux         *listen.Mux
	slots       *listen.Slots // of mux
	clientHTTP  *http.Server  // on the client port
	monitorHTTP *http.Server  // on Config.HTTP; nil without it
	peerHTTP    *http.Server  // on Config.Peer; nil without it
	monitorMux  *listen.Mux   // of Config.HTTP; nil without it

	zooKeeper    *zkapi.Front // nil without its listener
	zooKeeperMux *listen.Mux

	stopOnce   sync.Once
	running    context.Context // ends when Stop begins
	endRunning context.CancelFunc
	stopped    chan struct{}  // closed when Stop has finished
	background sync.WaitGroup // goroutines that Serve starts, besides the listeners
}

// New returns a server that does not serve yet. Its listeners are already open, so that
// a port in use is found before a host is started. If New fails, they stay open.
func New(cfg Config) (*Server, error) {
	if err := cfg.check(); err != nil {
		return nil, err
	}
	if cfg.Journal == nil {
		cfg.Journal = NewJournal()
	}
	if cfg.RequestBytes == 0 {
		cfg.RequestBytes = DefaultRequestBytes
	}
	if cfg.RequestTimeout == 0 {
		cfg.RequestTimeout = max(DefaultRequestTimeout, requestWork+time.Duration(cfg.ElectionMax))
	}
	if cfg.WatchProgress == 0 {
		cfg.WatchProgress = DefaultWatchProgress
	}
	if cfg.ClientConns == 0 {
		cfg.ClientConns = listen.OpenFilesMax() / 2
	}
	if cfg.HTTPConns == 0 {
		cfg.HTTPConns = listen.HTTPConnsMax
	}
	cfg.Version = strings.TrimPrefix(cfg.Version, "veche ") // added again where it is shown
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	cfg.Client = cfg.Keys.ListenHTTP2(cfg.Client)
	if cfg.HTTP != nil {
		cfg.HTTP = cfg.Keys.ListenClients(cfg.HTTP)
	}
	s := &Server{cfg: cfg, stopped: make(chan struct{}), memory: listen.NewMemory(cfg.Memory)}
	s.memory.Refusals.Log = cfg.Log
	s.slots = listen.NewSlots(cfg.ClientConns, s.memory)
	s.mux = listen.NewMux(cfg.Client, s.slots, listen.HandshakeMax)
	if cfg.HTTP != nil {
		s.monitorMux = listen.NewMux(cfg.HTTP, listen.NewSlots(cfg.HTTPConns, s.memory), listen.HandshakeMax)
		s.monitorMux.Roles = cfg.Keys.HasRoles()
		_ = s.monitorMux.GRPC().Close() // this port has no gRPC
	}
	s.mux.Roles = cfg.Keys.HasRoles()
	s.running, s.endRunning = context.WithCancel(context.Background())
	if err := s.connect(); err != nil {
		return nil, fmt.Errorf("server: %w", err)
	}
	s.clientHTTP = s.guard.NewHTTP(etcdapi.WithBetaPaths(s.gate.NewMux(s.clientRoutes())))
	s.mux.ServeHTTP2(s.clientHTTP)
	if cfg.HTTP != nil {
		s.monitorHTTP = s.guard.NewHTTP(s.monitorHandler())
	}
	if cfg.Peer != nil {
		s.peerHTTP = s.guard.NewPeerHTTP(s.peerHandler(), cfg.PermitPeer)
	}
	return s, nil
}

// platformOf returns the dial function and the clock that a node was given. Each is nil on the real machine.
func platformOf(node Node) (network.DialFunc, func() time.Duration) {
	if n, ok := node.(interface {
		Platform() (network.DialFunc, func() time.Duration)
	}); ok {
		return n.Platform()
	}
	return nil, nil
}

// connect makes the service and its front ends, and gives each what it needs.
func (s *Server) connect() (err error) {
	cfg := &s.cfg
	dial, clock := platformOf(cfg.Node)
	panics := service.NewPanics(cfg.Log)
	s.gate = auth.NewGate(cfg.Keys, cfg.Name, cfg.Log)
	s.guard = &listen.Guard{HostNames: cfg.HostNames, Origins: cfg.Origins, Keys: cfg.Keys, Gate: s.gate, Log: cfg.Log, Panicked: panics.Log}
	s.service = service.New(service.Config{
		Node: cfg.Node, Self: cfg.Self, Running: s.running, Log: cfg.Log, Panics: panics,
		RequestBytes: cfg.RequestBytes, RequestTimeout: cfg.RequestTimeout, LeaderWait: cfg.LeaderWait,
		WatchProgress: cfg.WatchProgress, ElectionMax: cfg.ElectionMax, FixedNames: cfg.Keys.HasRoles(),
		Watchers: &s.memory.Watchers, EventBytes: s.memory.Events, Protocol: etcdapi.Protocol{Keys: cfg.Keys, Peers: cfg.DialPeer, Dial: dial},
	})
	s.memory.Refusals.Scarcest = func() listen.Limit { return listen.Limit(s.service.Scarcest()) }
	s.memory.Loan = s.service.Loan()
	s.space = service.NewSpace(s.service, cfg.Quota, cfg.Compaction)
	if err := errors.Join(s.serveUsers(), s.connectZooKeeper(panics, clock)); err != nil {
		return err
	}
	s.etcd, err = etcdapi.New(etcdapi.Config{
		Service: s.service, Gate: s.gate, Panics: panics, Memory: s.memory, Load: &s.load, Running: s.running,
		EtcdSnapshots: cfg.EtcdSnapshots,
		ConnStreams:   cfg.ConnStreams, PingMin: cfg.PingMin, PingEvery: cfg.PingEvery, PingWait: cfg.PingWait,
		Self: cfg.Self, Name: cfg.Name, Version: cfg.Version, RequestBytes: cfg.RequestBytes, TxnOps: cfg.TxnOps, TLS: cfg.Keys.HasRoles(),
	})
	if err != nil {
		return err
	}
	s.monitor = monitor.New(monitor.Config{
		Service: s.service, Journal: cfg.Journal, Running: s.running, Keys: cfg.Keys, DialPeer: cfg.DialPeer, Dial: dial, ErrorText: etcdapi.ErrorText,
		Member: monitor.Member{
			Self: cfg.Self, Name: cfg.Name, Version: cfg.Version,
			ElectionMin: cfg.ElectionMin, ElectionMax: cfg.ElectionMax, Heartbeat: cfg.Heartbeat,
			FastDetection: cfg.FastDetection, LeaseReads: cfg.LeaseReads, AutoTiming: cfg.AutoTiming, Realtime: cfg.Realtime, EtcdSnapshots: cfg.EtcdSnapshots,
		},
		Panics: panics, Gate: s.gate, Guard: s.guard, Memory: s.memory, Load: &s.load, Client: s.mux, HTTP: s.monitorMux, ZooKeeper: s.zooKeeperPort(),
		Collectors: append(s.etcd.Collectors(), cfg.Collectors...), PeerKeys: cfg.PeerKeys,
	})
	return nil
}

// clientRoutes returns what the client port has over HTTP.
func (s *Server) clientRoutes() map[string]http.Handler {
	routes := s.etcd.Routes()
	maps.Copy(routes, s.monitor.ClientRoutes())
	routes[laneRoute] = http.HandlerFunc(s.serveLane)
	return routes
}

// Change changes the configuration, through any member, and returns the new one. The
// errors are etcd's.
func (s *Server) Change(caller context.Context, q *ChangeRequest) (*ChangeReport, error) {
	return s.etcd.Change(caller, q)
}

// Serve serves until Stop is called, and then returns nil. If a listener fails, Serve
// stops the server and returns that error.
func (s *Server) Serve() error {
	ends := make(chan error, 9) // one for each of the goroutines below
	run := func(what string, serve func() error) {
		go func() {
			err := serve()
			if errors.Is(err, net.ErrClosed) || errors.Is(err, http.ErrServerClosed) {
				err = nil
			}
			if err != nil {
				err = fmt.Errorf("server: %s: %w", what, err)
			}
			ends <- err
		}()
	}
	n := 4
	run("accept clients", s.mux.Serve)
	run("serve grpc", func() error { return s.etcd.Serve(s.mux.GRPC()) })
	run("serve the gateway", s.etcd.ServeGateway)
	run("serve http to clients", func() error { return s.clientHTTP.Serve(s.mux.HTTP()) })
	if s.monitorHTTP != nil {
		n += 2
		run("accept people", s.monitorMux.Serve)
		run("serve http", func() error { return s.monitorHTTP.Serve(s.monitorMux.HTTP()) })
	}
	if s.peerHTTP != nil {
		n++
		run("serve members", func() error { return s.peerHTTP.Serve(s.cfg.Peer) })
	}
	if s.zooKeeper != nil {
		n += 2
		run("accept ZooKeeper's clients", s.zooKeeperMux.Serve)
		run("serve ZooKeeper's clients", func() error { return s.zooKeeper.Serve(s.zooKeeperMux.HTTP()) })
		s.background.Go(s.warnOfOpenTree)
	}
	s.background.Go(s.updateHealth)
	s.background.Go(s.monitor.Run)
	s.background.Go(s.service.Run)
	s.background.Go(s.space.Run)
	s.background.Go(func() { s.slots.KeepLoan(s.running, s.cfg.Log) })
	s.background.Go(func() { s.gate.RunAudit(s.running) })

	var first error
	for i := range n {
		err := <-ends
		if first == nil {
			first = err
		}
		if i == 0 && s.running.Err() == nil { // the first one to end ends all
			s.cfg.Log.Error("the server stops: a listener failed", "err", err)
			ctx, cancel := context.WithTimeout(context.Background(), drainMax)
			s.Stop(ctx)
			cancel()
		}
	}
	s.background.Wait()
	<-s.stopped
	return first
}

// Stop refuses new requests, lets those in progress finish, and aborts the rest when
// ctx ends or after drainMax. It returns when everything is closed, and may be called
// more than once.
func (s *Server) Stop(ctx context.Context) {
	s.stopOnce.Do(func() { s.stop(ctx) })
}

func (s *Server) stop(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, drainMax)
	defer cancel()
	s.endRunning()
	if s.zooKeeper != nil {
		_ = s.zooKeeperMux.Close()
	}

	var all sync.WaitGroup
	all.Go(func() { s.etcd.Drain(ctx) })
	for _, h := range []*http.Server{s.clientHTTP, s.monitorHTTP, s.peerHTTP} {
		if h == nil {
			continue
		}
		all.Go(func() {
			if h.Shutdown(ctx) != nil {
				_ = h.Close()
			}
		})
	}
	_ = s.cfg.Client.Close()
	if s.monitorMux != nil {
		_ = s.cfg.HTTP.Close()
	}
	all.Wait()
	_ = s.mux.Close()
	if s.monitorMux != nil {
		_ = s.monitorMux.Close()
	}
	s.monitor.Close()
	s.etcd.Close()
	close(s.stopped)
}

// updateHealth keeps the gRPC health service up to date until Stop: it serves if a
// leader is known.
func (s *Server) updateHealth() {
	for {
		changed := s.service.Changed() // before the check, so that no change is missed
		led := s.service.CheckLeader()
		var again <-chan time.Time
		if s.etcd.SetServing(led); !led {
			again = time.After(healthInterval)
		}
		select {
		case <-again:
		case <-changed:
		case <-s.running.Done():
			return
		}
	}
}
