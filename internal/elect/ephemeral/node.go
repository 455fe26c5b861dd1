package ephemeral

import (
	"context"
	"encoding/binary"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"veche/internal/daemon/config"
	"veche/internal/elect/gate"
	"veche/internal/elect/voter"
	"veche/internal/rules/founding/diskless"
	"veche/internal/rules/founding/witness"
	"veche/internal/sys/lazytimer"
	"veche/internal/sys/longlock"
	"veche/internal/sys/process"
	"veche/internal/sys/secure"
)

// A Node is a running candidate.
type Node struct {
	cfg    *config.Config
	log    *slog.Logger
	keys   *secure.Keys
	voters func(cluster uint64, addrs []string)
	deploy *gate.Gate
	ports  *ports
	client *http.Client // for Statuses
	worker *witnessWorker
	local  string // localAddress

	ctx   context.Context // ends with Leave
	stop  context.CancelFunc
	tasks sync.WaitGroup
	wake  chan struct{} // of tend

	unfit   atomic.Bool // the job's health check fails
	checked atomic.Bool // it has passed once, or there is none
	broken  atomic.Bool // the command has failed at every start so far

	serving atomic.Pointer[voter.Seated] // seat.server, for the steward, which must not wait for mu

	crowd atomic.Int64 // countCrowd, as of the latest step

	mu      longlock.Mutex // guards: the rest; it is held while a server starts or stops
	rules   *witness.Node
	seat    seat
	stamp   diskless.Stamp
	changed chan struct{} // closed when stamp changes, or the seat
	report  report

	huddleLogged bool
}

func (n *Node) now() diskless.Time {
	clock := n.cfg.Platform.Clock
	if clock == nil {
		clock = process.Now
	}
	return 1 + diskless.Time(clock().Milliseconds())
}

// Start starts a candidate with the network and keys of ctx. settings must have Ephemeral set and be checked. voters is called
// with the cluster that the candidate's steward is to use, and the addresses of its voters, whenever these may have changed.
func Start(ctx context.Context, settings *config.Config, voters func(cluster uint64, addrs []string), deploy *gate.Gate, log *slog.Logger) (_ *Node, err error) {
	settings.LogNotes(log)
	n := &Node{cfg: settings, log: log, keys: secure.FromContext(ctx), voters: voters, deploy: deploy, wake: make(chan struct{}, 1), changed: make(chan struct{})}
	if n.ports, err = listen(ctx, settings, log); err != nil {
		return nil, err
	}
	if n.seat.home, err = makeHome(settings); err != nil {
		n.ports.close()
		return nil, err
	}
	n.local = n.localAddress()
	if err := n.makeRules(); err != nil {
		n.ports.close()
		n.seat.home.remove()
		return nil, err
	}
	n.rules.RunsOn(n.machine())
	n.client = newStatusClient(n.keys)
	n.ctx, n.stop = context.WithCancel(context.WithoutCancel(ctx))
	log.Info("listening for the other candidates", "peer", n.ports.peer.Addr().String(), "data", n.seat.home.dir)
	for _, task := range []func(){n.worker.run, n.serve, n.runQueries, n.tend} {
		n.tasks.Go(task)
	}
	return n, nil
}

// makeRules makes the rules and their witness worker.
func (n *Node) makeRules() error {
	e, random := n.cfg.Ephemeral, 1+rand.Uint64N(1<<63)
	s := diskless.Settings{Name: n.cfg.Name, Zone: e.FailureDomain}
	c, own, err := newWitnessWorker(n)
	if err != nil {
		return err
	}
	n.worker, n.rules = c, witness.NewNode(s, *own, random, n.now())
	c.api.Timeout = c.requestMax()
	return nil
}

// step calls f with the rules, and then does what follows from them.
func (n *Node) step(f func(now diskless.Time)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.observe()
	f(n.now())
	n.worker.stepped()
	reseated := n.reconcile()
	n.crowd.Store(int64(n.countCrowd()))
	if stamp := n.rules.Stamp(n.now()); stamp != n.stamp || reseated {
		n.stamp = stamp
		close(n.changed)
		n.changed = make(chan struct{})
		v := n.rules.View()
		n.voters(binary.BigEndian.Uint64(v.Cluster[:]), n.nearVoters())
		n.wakeUp()
	}
}

func (n *Node) wakeUp() {
	select {
	case n.wake <- struct{}{}:
	default:
	}
}

// tend lets time pass for the rules, and has a leader change the members.
func (n *Node) tend() {
	every := min(tendEvery, n.cfg.Ephemeral.Witness.TTL/10) // one of a pair must notice the other's silence within a term
	for {
		n.step(func(now diskless.Time) {
			n.rules.Unhealthy(n.ailment())
			n.worker.remind(now)
			n.logState(now)
			n.logHuddle(now)
			n.noteDeployed(now)
		})
		select {
		case <-time.After(lazytimer.UntilBeat(every)):
		case <-n.wake:
		case <-n.ctx.Done():
			return
		}
	}
}

// Address returns where this candidate's steward reaches it, or "" while that is unknown.
func (n *Node) Address() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.near(n.rules.Address(), n.rules.Address())
}

// pause waits, and reports false if the candidate has ended.
func (n *Node) pause(d time.Duration, until <-chan struct{}) bool {
	select {
	case <-time.After(d):
	case <-until:
	case <-n.ctx.Done():
	}
	return n.ctx.Err() == nil
}
