package zkapi

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"veche/host"
	"veche/internal/protocols/zkauth"
	"veche/internal/protocols/zkconn"
	"veche/internal/service"
	"veche/internal/service/listen"
	"veche/internal/state/store"
	"veche/internal/state/zkwire"
)

// Settings are those of the port.
type Settings struct {
	// TimeoutMin and TimeoutMax limit the session timeouts that are granted; 0 selects the default.
	TimeoutMin, TimeoutMax time.Duration
	// FrameMax limits the bytes of a request, up to FrameCeiling; 0 selects zkwire.FrameMax.
	FrameMax int
	// ClientConnsMax, unless it is 0, limits the connections of one address.
	ClientConnsMax int
	// Commands are the four-letter commands that are answered besides those that always are; "*" stands for all.
	Commands []string
	// Logins say who can log in, and who must.
	Logins zkauth.Rules
	// ReapEvery replaces a minute as the time for which an emptied container stays. Tests use it.
	ReapEvery time.Duration
}

// Config configures a Front. No field may be nil.
type Config struct {
	Settings
	Service *service.Service
	Memory  *listen.Memory
	Panics  *service.Panics
	// Running ends when the server begins to stop, which closes all connections.
	Running context.Context
	Log     *slog.Logger
	Version string
	// Address and TLSAddress list the addresses without and with TLS, comma-separated.
	Address, TLSAddress string
	// Clock, if not nil, replaces that of the machine.
	Clock func() time.Duration
}

// A Front serves ZooKeeper's clients. Create one with New.
type Front struct {
	cfg     Config
	clock   func() time.Duration
	hub     *zkconn.Hub
	renewer renewer
	lists   listen.Budget // counts the lists of watches and nodes that are being sent

	started  time.Time
	traffic  traffic
	caughtUp atomic.Bool // it has been level with a leader since its start

	addresses addresses

	mu         sync.Mutex           // guards: all below
	warned     map[string]time.Time // when each reason for a refusal was last logged
	spares     int                  // sessions that were opened in a full store
	sparesFrom time.Time
}

// New returns a front end that follows the service's tree.
func New(cfg Config) *Front {
	cfg.TimeoutMax = cmp.Or(cfg.TimeoutMax, DefaultTimeoutMax)
	cfg.TimeoutMin = cmp.Or(cfg.TimeoutMin, min(DefaultTimeoutMin, cfg.TimeoutMax))
	cfg.ReapEvery = cmp.Or(cfg.ReapEvery, reapEvery)
	cfg.FrameMax = cmp.Or(cfg.FrameMax, zkwire.FrameMax)
	if cfg.Clock == nil {
		cfg.Clock = host.EagerClock()
	}
	f := &Front{cfg: cfg, started: time.Now(), clock: cfg.Clock, hub: zkconn.NewHub(new(sync.Mutex)), warned: map[string]time.Time{}}
	f.lists.Max, f.lists.Minor = listsMax, 1
	f.renewer = newRenewer(cfg.Service)
	cfg.Service.FollowTree(f.hub)
	f.warnOfFrameLimit()
	return f
}

func (f *Front) now() zkconn.Time { return zkconn.Time(f.clock()) }

// Serve serves the connections of a listen.Mux until that is closed, and returns when they have ended.
func (f *Front) Serve(l net.Listener) error {
	ctx, stop := context.WithCancel(f.cfg.Running)
	var all sync.WaitGroup
	defer all.Wait()
	defer stop()
	all.Go(func() { f.renewer.run(ctx) })
	all.Go(func() { f.reap(ctx) })
	all.Go(func() { f.expire(ctx) })
	all.Go(func() { f.checkDigests(ctx) })
	for {
		accepted, err := l.Accept()
		if err != nil {
			return err
		}
		c := &conn{Front: f, socket: accepted.(*listen.Conn)}
		all.Go(func() {
			defer context.AfterFunc(ctx, c.close)()
			c.serve()
		})
	}
}

// Counts returns the numbers of this member's connections that hold a session, and of the paths that they watch.
func (f *Front) Counts() (connections, watches int) { return f.hub.Counts() }

// warn logs why a client is refused, unless it has done so recently. Clients try again many times a second.
func (f *Front) warn(why string, args ...any) {
	f.mu.Lock()
	due := time.Since(f.warned[why]) >= warnEvery
	if due {
		f.warned[why] = time.Now()
	}
	f.mu.Unlock()
	if due {
		f.cfg.Log.Warn(why, args...)
	}
}

// explain logs why a session cannot begin, unless the server has logged that.
func (f *Front) explain(client net.Addr, err error) {
	switch {
	case errors.Is(err, host.ErrLevel):
		f.warn("ZooKeeper's clients are refused until all members are upgraded", "client", client, "err", err)
	case errors.Is(err, host.ErrTooLarge):
		f.warn("a request of a ZooKeeper client is larger than the leader's log; raise --max-log-bytes or the memory of all members", "client", client)
	case errors.Is(err, store.ErrNoSpace):
		f.cfg.Memory.Refusals.Add(listen.LimitQuota, client)
	case errors.Is(err, host.ErrLogFull):
		f.cfg.Memory.Refusals.Add(listen.LimitLog, client)
	default:
		f.cfg.Log.Debug("a request of a ZooKeeper client has failed", "client", client, "err", err)
	}
}
