package transport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"veche/internal/sys/network"
	"veche/internal/sys/secure"
	"veche/raft"
)

// Config configures a Transport. Self, Boot, Listener and Receive are required.
type Config struct {
	Cluster     raft.ClusterID // zero until the cluster is founded; see SetCluster
	Self        raft.NodeID
	Boot        raft.Boot
	Incarnation raft.Incarnation
	// Process distinguishes this process from others that run over copies of its data
	// directory, whose Boot may be the same. If it is zero, New draws it at random.
	Process uint64
	// Listener accepts the connections of others. Once New has succeeded it belongs to the
	// Transport, which closes it.
	Listener net.Listener
	// Advertise is the address at which others reach Listener. Nodes that have no working
	// address of this node use it.
	Advertise string
	// Dial connects to a peer; nil means a net.Dialer. On Linux its connections fail if
	// sent data is not acknowledged within Limits.HandshakeTimeout. Life lanes, by which others
	// notice the end of this process sooner, need nil; see life.go.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
	// NoLifeLanes makes this node believe no end of a life lane, and make none itself. It is for
	// networks where others can write packets, since TCP does not sign the end of a connection.
	NoLifeLanes bool
	// Keys, if not nil, add TLS to the connections of Listener and Dial. The certificate of a
	// member must have the name that Name returns for its id, if the keys have roles.
	Keys *Keys
	// Admit, if not nil, may refuse the other end of a connection before its hello counts. dialed is
	// the address that this node has dialed, or "" if it has accepted the connection. The error is sent
	// to a dialer. Admit is called from several goroutines, and not for DialRequests or ReadNotice.
	Admit func(conn net.Conn, dialed string) error
	// Clients, if not nil, serves an accepted connection that has passed TLS, and begins as HTTP does. head has
	// the bytes that were read from it. The connection is closed when Clients returns, or when ctx ends.
	Clients func(ctx context.Context, conn net.Conn, head []byte)
	// Peers are the addresses of the others at the start. Self is ignored.
	Peers map[raft.NodeID]string
	// Hints are further addresses of members, at most 4 each. They are dialed if the
	// address that SetPeer named does not work, and left when it works again.
	Hints map[raft.NodeID][]string
	// Receive is called with received messages, never with an empty slice, by one goroutine
	// for each connection. It must be safe for concurrent use and must not block for long.
	// It may keep the elements and all they refer to, but not the slice.
	Receive func(ms []raft.Message)
	// PeerDown is called when the last connection with that boot of that peer has closed,
	// in whichever direction and lane; PeerUp when the first one has opened. Life lanes do not
	// count, but the end of one closes the others. Calls for one run of a peer alternate,
	// beginning with PeerUp, and there is one call at a time. What closes and opens again
	// during an earlier call is not reported. Every Receive with messages of that run has
	// returned when PeerDown is called. They must not block, and must not call Close. PeerUp
	// may be nil. Neither is called once Close has begun.
	PeerDown func(peer raft.NodeID, boot raft.Boot)
	PeerUp   func(peer raft.NodeID, boot raft.Boot)
	// PeerDied is called when the process with that boot of that peer has certainly ended; see
	// life.go. Where that cannot be known, it is not called. It needs a Listener that Listen has
	// made. PeerDown may come before it, or some 20 ms after it. It must not block, must not call Close, and may
	// be nil.
	PeerDied func(peer raft.NodeID, boot raft.Boot)
	// Refused is called each time a peer refuses this node, with a sentence that says what
	// to do. After RefusedCopy this process should stop, since another one has its vote. It
	// is not called for a refusal at an address that is known only from a hello, which may
	// be a stranger's. It may be nil, is called from several goroutines, must not block,
	// and must not call Close.
	Refused func(peer raft.NodeID, r Refusal, sentence string)
	// Sought is called when a member of a cluster asks for another member at this node's address,
	// while this node belongs to no cluster. The connection is refused. Like Refused, it may be nil,
	// is called from several goroutines, must not block, and must not call Close.
	Sought func(Hello)
	// Claimed is like Sought, for a member that asks for this very node. Its connection is accepted.
	Claimed func(Hello)
	// Foreign is like Sought, for a member of another cluster that dials while this node belongs to one.
	Foreign func(Hello)
	// Requests serves a connection of DialRequests, and returns when it has ended or ctx ends. from
	// is the name of the dialer, or "". If it is nil, such connections are refused.
	Requests func(ctx context.Context, conn net.Conn, from string)
	// Notice returns the answer to ReadNotice, of at most 1 MiB. It is called from several goroutines.
	// If it is nil, such connections are refused.
	Notice func() []byte
	// Logger logs peers that connect, disconnect and are refused; nil disables it.
	Logger *slog.Logger
	// Name returns the name of a peer, or "" if it has none or is unknown. It may be nil, and
	// is called from several goroutines.
	Name   func(raft.NodeID) string
	Limits Limits
}

// Transport sends messages to other hosts and receives theirs. It is safe for concurrent
// use.
type Transport struct {
	cfg        Config
	limits     Limits
	dialSocket network.DialFunc // what cfg.Dial calls below TLS; nil if the caller has set that
	log        *slog.Logger
	ctx        context.Context // canceled by Close
	cancel     context.CancelFunc
	tasks      sync.WaitGroup // all goroutines
	presence   presence
	routes     atomic.Pointer[map[raft.NodeID]*peer] // a copy of peers, for Send
	totals     totals
	logLimiter logLimiter
	began      time.Time
	life       [lanesBound]lifeHolder // of the life lanes and ties, or nil; guarded by mu with NoLifeLanes

	mu       sync.Mutex              // guards: all below, and the fields of peer, link and lane that name it
	cluster  raft.ClusterID          // sent in new hellos
	closed   bool                    // nothing new may start
	peers    map[raft.NodeID]*peer   // members by SetPeer, and strangers
	conns    map[net.Conn]struct{}   // all that are open, with or without a hello
	accepted map[*link]struct{}      // those that others made
	sources  map[string]int          // the number of accepted connections by source; see sourceOf
	heard    map[raft.NodeID][]*link // accepted connections with a complete hello
}

// peer is another member, or a stranger: a node that SetPeer did not name and whose
// messages are received nevertheless. A stranger is removed with the last connection that
// it made.
type peer struct {
	id     raft.NodeID
	lanes  [lanesBound]*lane // index 0 is unused; all are nil for a stranger without an address
	ctx    context.Context   // canceled when the peer is removed
	cancel context.CancelFunc

	addrs    addresses // guarded by Transport.mu
	stranger bool      // guarded by Transport.mu
	reached  int       // guarded by Transport.mu; the number of connected lanes
	ended    uint64    // guarded by Transport.mu; the process whose life lane ended last
	died     bool      // guarded by Transport.mu; PeerDied was called for it
	undead   bool      // guarded by Transport.mu; PeerDied was called for a living process

	received received
}

// link is a connection with complete hellos.
type link struct {
	conn  net.Conn
	hello Hello       // of the other side
	named bool        // the certificate has the name of the peer; see verify
	muted atomic.Bool // PeerDied was called for the other side; see lifeEnded

	// For an accepted connection:
	from      string            // its source; see sourceOf
	lastHeard atomic.Int64      // Transport.now when it was accepted, or the last frame arrived
	peer      *peer             // guarded by Transport.mu; nil until the hello is complete
	late      bool              // its hello was answered after the life lane of the process had ended
	replaced  bool              // guarded by Transport.mu; the peer has connected this lane again
	done      chan struct{}     // closed when no more messages will be delivered
	received  []raft.Message    // memory for decodeBatch
	direct    bool              // guarded by Transport.mu; a life lane without a proxy in between
	greeted   bool              // guarded by Transport.mu; this node's hello was written
	answers   []chan<- struct{} // guarded by Transport.mu; for the answers to open questions, in order

	// For a dialed connection:
	addr      string
	prompt    network.Prompt  // below conn, or nil
	kept      bool            // prompt has kept bytes that are not written yet
	failure   error           // of a write by Send
	lookAt    time.Time       // when stalled asks the kernel again
	questions atomic.Int32    // that are not answered yet
	open      context.Context // canceled when the connection has closed
	close     context.CancelFunc
}

type dialFunc = func(ctx context.Context, addr string) (net.Conn, error)

// overTLS returns a function that connects by dial to host:port, with TLS if there are keys, or to a
// list of URLs.
func overTLS(keys *secure.Keys, dial func(ctx context.Context, network, addr string) (net.Conn, error)) dialFunc {
	dial = keys.URLDialer(dial)
	return func(ctx context.Context, addr string) (net.Conn, error) { return dial(ctx, "tcp", addr) }
}

// New starts a Transport. If it returns an error, the Listener still belongs to the caller.
func New(cfg Config) (*Transport, error) {
	limits, err := cfg.Limits.withDefaults()
	switch {
	case err != nil:
		return nil, fmt.Errorf("start the transport: %w", err)
	case cfg.Listener == nil:
		return nil, errors.New("start the transport: Config.Listener is missing")
	case cfg.Receive == nil:
		return nil, errors.New("start the transport: Config.Receive is missing")
	case cfg.PeerDown == nil:
		return nil, errors.New("start the transport: Config.PeerDown is missing, without which a dead leader is noticed only after the election timeout")
	case cfg.Self == 0:
		return nil, errors.New("start the transport: Config.Self is missing")
	case cfg.Boot == 0:
		return nil, errors.New("start the transport: Config.Boot is missing")
	case len(cfg.Advertise) > addrMax:
		return nil, fmt.Errorf("start the transport: the advertised address has more than %d bytes", addrMax)
	}
	for id, hints := range cfg.Hints {
		if len(hints) > hintsMax {
			return nil, fmt.Errorf("start the transport: member %v has %d further addresses; name at most %d", id, len(hints), hintsMax)
		}
	}
	ownDial := cfg.Dial == nil
	var dialSocket network.DialFunc
	if given := cfg.Dial; given != nil { // its addresses may have any form
		dial := cfg.Keys.Dialer(func(ctx context.Context, _, addr string) (net.Conn, error) { return given(ctx, addr) })
		cfg.Dial = func(ctx context.Context, addr string) (net.Conn, error) { return dial(ctx, "tcp", addr) }
	} else if port, ok := cfg.Listener.(network.Port); ok {
		cfg.Listener, ownDial = port.Listener, false
		dialSocket = port.Network.Dialer(limits.HandshakeTimeout)
		cfg.Dial = overTLS(cfg.Keys, dialSocket)
	} else {
		dialSocket = network.WrapDial(network.NewDialer(limits.HandshakeTimeout, 0).DialContext)
		cfg.Dial = overTLS(cfg.Keys, dialSocket)
	}
	cfg.Listener = cfg.Keys.ListenMembers(cfg.Listener)
	for cfg.Process == 0 {
		cfg.Process = rand.Uint64()
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	t := &Transport{
		cfg: cfg, limits: limits, dialSocket: dialSocket, log: cfg.Logger, cluster: cfg.Cluster,
		presence: presence{up: cfg.PeerUp, down: cfg.PeerDown, runs: map[run]*counted{}},
		began:    time.Now(),
		peers:    map[raft.NodeID]*peer{},
		conns:    map[net.Conn]struct{}{},
		accepted: map[*link]struct{}{},
		sources:  map[string]int{},
		heard:    map[raft.NodeID][]*link{},
	}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	t.publish()
	if ownDial && !cfg.NoLifeLanes {
		for lane := LaneLife; lane <= LaneSpare && err == nil; lane++ {
			t.life[lane], err = newLifeHolder(t.tasks.Go)
		}
		if err != nil {
			t.log.Info("no life lanes: if this process is killed, the others notice it only when its memory has been freed, and a pledge to it lasts its full time", "err", err)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(cfg.Peers)) {
		t.SetPeer(id, cfg.Peers[id])
	}
	t.tasks.Go(t.accept)
	return t, nil
}

// Send writes or queues messages for their receivers, and never waits. It encodes them before it
// returns, and keeps nothing of ms. Messages to this node itself, to an unknown node, or to
// one whose queue is full are dropped and counted.
func (t *Transport) Send(ms []raft.Message) {
	routes := *t.routes.Load()
	var touched [touchedMax]*lane
	n := 0
	for i := range ms {
		m := &ms[i]
		p := routes[m.To]
		if p == nil || p.lanes[LaneControl] == nil {
			t.totals.unroutable(m.To == t.cfg.Self)
			continue
		}
		l := p.lanes[laneOf(m.Kind)]
		switch {
		case !l.queue.put(m): // no signal is needed
		case n < touchedMax:
			touched[n] = l
			n++
		default:
			l.queue.signal()
		}
	}
	for _, l := range touched[:n] {
		l.send()
	}
}

// SetCluster sets the cluster that new hellos name. Open connections stay, whatever they
// have named.
func (t *Transport) SetCluster(id raft.ClusterID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.cluster = id
}

// SetPeer sets the recorded address of a member. Connections to the previous recorded
// address stay while they work; those to any other address are replaced as soon as the
// member answers at this one. It does nothing for this node itself.
func (t *Transport) SetPeer(id raft.NodeID, addr string) {
	if id == t.cfg.Self || id == 0 {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return
	}
	p := t.addPeer(id)
	p.stranger = false
	moved := p.addrs.recorded != addr
	p.addrs.recorded = addr
	t.connect(p)
	for _, l := range p.lanes {
		if l != nil && moved {
			l.cancelDial() // the old address may never answer
			l.dialNow()
		}
	}
}

// RemovePeer removes a member. While connections that it made are open it remains as a
// stranger, and messages can be sent to it; then its connections are closed.
func (t *Transport) RemovePeer(id raft.NodeID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.peers[id]
	if p == nil {
		return
	}
	p.stranger = true
	t.forgetIfUnheard(p)
}

// addPeer returns the peer with that id, and creates it if needed. The caller holds mu.
func (t *Transport) addPeer(id raft.NodeID) *peer {
	p := t.peers[id]
	if p == nil {
		p = &peer{id: id, addrs: addresses{hints: t.cfg.Hints[id]}}
		p.ctx, p.cancel = context.WithCancel(t.ctx)
		t.peers[id] = p
	}
	return p
}

// connect starts the lanes to a peer if an address is known. The caller holds mu.
func (t *Transport) connect(p *peer) {
	if p.lanes[LaneControl] != nil || !p.addrs.known() {
		return
	}
	for lane := LaneControl; lane < lanesBound; lane++ {
		if lane.isLife() && (t.cfg.NoLifeLanes || t.life[lane] == nil) {
			continue
		}
		l := newLane(t, p, lane)
		p.lanes[lane] = l
		t.tasks.Go(l.loop)
	}
	t.publish()
}

// peerSeen makes the lanes to a peer dial at once, since its hello h has arrived. A
// connection to an earlier process over its data directory is closed: if the machine of
// that one lost power, the kernel would keep sending to it for minutes.
func (t *Transport) peerSeen(p *peer, h *Hello) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, l := range p.lanes {
		if l == nil {
			continue // a stranger without an address
		}
		if l.link != nil && l.link.sameDirectory(h) {
			l.link.conn.Close()
		}
		l.dialNow()
	}
}

// forgetIfUnheard removes a stranger without accepted connections. The caller holds mu.
func (t *Transport) forgetIfUnheard(p *peer) {
	if !p.stranger || len(t.heard[p.id]) > 0 || t.peers[p.id] != p {
		return
	}
	delete(t.peers, p.id)
	p.cancel()
	t.publish()
}

// publish updates the copy of peers for Send. The caller holds mu, or is New. The lanes of
// a peer are set before it is published, and never changed.
func (t *Transport) publish() {
	routes := make(map[raft.NodeID]*peer, len(t.peers))
	for id, p := range t.peers {
		if p.lanes[LaneControl] != nil {
			routes[id] = p
		}
	}
	t.routes.Store(&routes)
}

// addConn adds a dialed connection. It returns false if the Transport is closing.
func (t *Transport) addConn(conn net.Conn) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return false
	}
	t.conns[conn] = struct{}{}
	return true
}

// closeConn closes a connection and removes it.
func (t *Transport) closeConn(conn net.Conn) {
	conn.Close()
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.conns, conn)
}

// hello returns this node's hello to a peer.
func (t *Transport) hello(to raft.NodeID, lane Lane) Hello {
	t.mu.Lock()
	cluster := t.cluster
	t.mu.Unlock()
	return Hello{
		Cluster: cluster, From: t.cfg.Self, To: to,
		Boot: t.cfg.Boot, Incarnation: t.cfg.Incarnation, Process: t.cfg.Process,
		Lane: lane, Addr: t.cfg.Advertise,
	}
}

// Close closes the listener and all connections, drops queued messages, and returns when
// all goroutines of the Transport have ended. Further calls do nothing. The error is the
// listener's.
func (t *Transport) Close() error {
	t.mu.Lock()
	var err error
	if !t.closed {
		t.closed = true
		t.presence.mute()
		t.cancel()
		err = t.cfg.Listener.Close()
		for conn := range t.conns {
			conn.Close()
		}
		for _, l := range t.life {
			if l != nil {
				l.close()
			}
		}
	}
	t.mu.Unlock()
	t.tasks.Wait()
	return err
}

// now returns the time since the start, in nanoseconds.
func (t *Transport) now() int64 { return int64(time.Since(t.began)) }

// sortedPeers returns the peers in order of id. The caller holds mu.
func (t *Transport) sortedPeers() []*peer {
	return slices.SortedFunc(maps.Values(t.peers), func(a, b *peer) int { return cmp.Compare(a.id, b.id) })
}
