package listen

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"veche/internal/service/auth"
	"veche/internal/sys/secure"
)

// protocol is what a connection speaks, according to its first bytes.
type protocol uint8

const (
	protocolUndecided protocol = iota // more bytes are needed
	protocolGRPC                      // HTTP/2 with prior knowledge
	protocolHTTP                      // HTTP/1
	protocolTLS                       // a TLS hello inside a connection, or on a port without TLS
	protocolUnknown                   // anything else
)

// preface is what every HTTP/2 client sends first (RFC 9113 §3.4).
const preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"

// methods are the words that an HTTP/1 request may begin with.
var methods = [...]string{
	"GET ", "HEAD ", "POST ", "PUT ", "PATCH ", "DELETE ", "OPTIONS ", "CONNECT ", "TRACE ",
}

// detectProtocol returns the protocol of a connection that began with first. It needs
// at most len(preface) bytes.
func detectProtocol(first []byte) protocol {
	if len(first) == 0 {
		return protocolUndecided
	}
	if first[0] == 0x16 {
		return protocolTLS
	}
	if prefixesMatch(first, preface) {
		if len(first) >= len(preface) {
			return protocolGRPC
		}
		return protocolUndecided
	}
	for _, m := range methods {
		if !prefixesMatch(first, m) {
			continue
		}
		if len(first) >= len(m) {
			return protocolHTTP
		}
		return protocolUndecided
	}
	return protocolUnknown
}

// prefixesMatch reports whether one of the two is a prefix of the other.
func prefixesMatch(got []byte, want string) bool {
	n := min(len(got), len(want))
	return bytes.Equal(got[:n], []byte(want[:n]))
}

// muxCounts counts the connections of the client port by outcome.
type muxCounts struct {
	grpc, http, tls, unknown, silent, full, disconnected atomic.Uint64
}

// Mux accepts the connections of one listener and passes each, according to its
// first bytes, to one of two others: grpc or http.
type Mux struct {
	Roles bool // clients need a role, by a certificate or token; set before Serve
	Raw   bool // the port has another protocol, and all its connections go to HTTP; likewise
	// SilentMax, unless it is 0, limits the connections of one address that are late in calling Conn.Spoke; likewise.
	SilentMax int

	listener net.Listener
	grpc     *muxListener
	http     *muxListener
	slots    *Slots
	timeout  time.Duration // for the first bytes of a connection
	counts   muxCounts
	silent   silentCounts
	traffic  struct{ sent, received atomic.Uint64 } // bytes over gRPC

	comebacks reconnects

	mu      sync.Mutex // guards: closed, additions to routing; locked before that of slots
	closed  bool
	routing sync.WaitGroup
}

// NewMux returns a Mux whose connections take slots, and must send their first bytes within wait.
func NewMux(l net.Listener, slots *Slots, wait time.Duration) *Mux {
	return &Mux{listener: l, slots: slots, timeout: wait, grpc: newMuxListener(l.Addr()), http: newMuxListener(l.Addr())}
}

// Serve accepts connections until the listener is closed.
func (m *Mux) Serve() error {
	for {
		c, err := m.listener.Accept()
		if err != nil {
			if errors.Is(err, net.ErrClosed) {
				return nil
			}
			select { // most likely out of file descriptors, which other connections will free
			case <-time.After(acceptRetry):
				continue
			case <-m.http.done:
				return nil
			}
		}
		m.add(c)
	}
}

// add finds a slot for the connection, and starts to read its first bytes.
func (m *Mux) add(c net.Conn) {
	conn := &Conn{Conn: c, owner: m, Began: time.Now()}
	if at, ok := c.RemoteAddr().(*net.TCPAddr); ok {
		conn.IP = at.AddrPort().Addr().Unmap()
	}
	conn.Open, conn.cancel = context.WithCancel(context.Background())
	_ = c.SetReadDeadline(time.Now().Add(m.timeout))
	limitUnsent(c)
	var displaced []*Conn
	m.mu.Lock()
	ok := !m.closed
	if ok {
		displaced, ok = m.slots.take(conn)
	}
	if ok {
		m.routing.Add(1)
		go m.route(conn)
	}
	m.mu.Unlock()
	for _, other := range displaced {
		m.counts.full.Add(1)
		m.slots.memory.Refusals.Add(LimitConnections, other.Conn.RemoteAddr())
		_ = other.Close()
	}
	if !ok {
		_ = conn.Close()
	}
}

// route reads the first bytes of a connection and passes it on, or closes it.
func (m *Mux) route(c *Conn) {
	defer m.routing.Done()
	m.watchSilence(c)
	var buf [len(preface)]byte
	n, kind := 0, protocolUndecided
	var err error
	for last := false; kind == protocolUndecided && err == nil; {
		var got int
		got, err = c.Conn.Read(buf[n:])
		n += got
		if kind = detectProtocol(buf[:n]); m.Raw && n > 0 {
			kind = protocolHTTP
		}
		if !last && isTimeout(err) {
			// In a burst of connections the bytes of an evicted one may have arrived already.
			last, err = true, nil
			_ = c.Conn.SetReadDeadline(time.Now().Add(lastLook))
		}
	}
	c.From.Conn, c.From.Addr = c, c.Conn.RemoteAddr()
	secured, isSecure := c.Conn.(*secure.Conn)
	if isSecure {
		c.From.Identity = secured.Identity()
		c.From.CommonName, c.From.Certified = secured.CommonName()
		if kind == protocolGRPC && secured.OfferedHTTP1() {
			kind = protocolHTTP // its requests may be of either kind; see http2.go
		}
	}
	c.plain = kind == protocolGRPC && !isSecure
	m.slots.decided(c, kind == protocolGRPC || kind == protocolHTTP, m.Roles && c.From.Role == secure.Nobody)

	var to *muxListener
	switch kind {
	case protocolGRPC:
		m.counts.grpc.Add(1)
		to, c.counted = m.grpc, true
	case protocolHTTP:
		m.counts.http.Add(1)
		to = m.http
	case protocolTLS:
		m.counts.tls.Add(1)
	case protocolUnknown:
		m.counts.unknown.Add(1)
	default:
		switch {
		case isTimeout(err):
			m.counts.silent.Add(1)
			m.slots.memory.Refusals.Add(LimitHandshakes, c.From.Addr)
		case isSecure && !secured.ConnectionState().HandshakeComplete:
			m.counts.tls.Add(1)
		default:
			m.counts.disconnected.Add(1)
		}
	}
	if to == nil {
		_ = c.Close()
		return
	}
	c.first = bytes.Clone(buf[:n])
	if kind == protocolGRPC {
		m.holdGreeting(c)
	}
	_ = c.Conn.SetReadDeadline(time.Time{})
	if !to.deliver(c) {
		_ = c.Close()
	}
}

func isTimeout(err error) bool {
	var e net.Error
	return errors.As(err, &e) && e.Timeout()
}

// GRPC returns the listener for the connections that speak gRPC. If it is closed, so are they.
func (m *Mux) GRPC() net.Listener { return m.grpc }

// HTTP returns the listener for the connections that speak HTTP/1.
func (m *Mux) HTTP() net.Listener { return m.http }

// Stats are the numbers of a Mux.
type Stats struct {
	SlotStats
	// All connections, by outcome. Those of GRPC and HTTP were served, the others closed.
	GRPC, HTTP, TLS, Unknown, Silent, Full, Disconnected uint64
	// The bytes over gRPC.
	Sent, Received uint64
}

// Stats returns the present numbers.
func (m *Mux) Stats() Stats {
	n := &m.counts
	return Stats{
		SlotStats: m.slots.Stats(),
		GRPC:      n.grpc.Load(), HTTP: n.http.Load(), TLS: n.tls.Load(), Unknown: n.unknown.Load(),
		Silent: n.silent.Load(), Full: n.full.Load(), Disconnected: n.disconnected.Load(),
		Sent: m.traffic.sent.Load(), Received: m.traffic.received.Load(),
	}
}

// Close stops accepting, closes both listeners and every undecided connection, and
// waits for route to end.
func (m *Mux) Close() error {
	err := m.listener.Close()
	m.mu.Lock()
	m.closed = true
	m.mu.Unlock()
	m.slots.wake(m)
	m.grpc.shut()
	m.http.shut()
	m.routing.Wait()
	if errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}

// Conn is a connection of a Mux. Read first replays the bytes that were used to
// detect the protocol.
type Conn struct {
	net.Conn
	owner  *Mux
	IP     netip.Addr      // of the client; not valid for a unix socket
	Open   context.Context // ends when the connection is closed
	Began  time.Time
	frames frames
	cancel context.CancelFunc
	first  []byte // already received, to be returned by Read
	closed atomic.Bool

	visit    visit
	sentAway sync.Once

	slot
	progress
	Unproven atomic.Int64 // requests over gRPC in progress without a certificate or token

	// Set before the connection is delivered.
	plain   bool        // gRPC without TLS
	counted bool        // in owner.traffic
	From    auth.Caller // by its certificate
	spoke   func()      // nil unless its silence is watched
}

// Read replays the first bytes, then reads from the connection. It waits while a stranger has
// many requests in progress: also one that is refused or reset takes memory until its turn.
func (c *Conn) Read(p []byte) (n int, err error) {
	for pause := unprovenPause; c.Unproven.Load() > unprovenMax && c.Open.Err() == nil; pause = min(2*pause, unprovenPauseMax) {
		time.Sleep(pause)
	}
	if len(c.first) > 0 {
		n = copy(p, c.first)
		if c.first = c.first[n:]; len(c.first) == 0 {
			c.first = nil
		}
	} else {
		n, err = c.Conn.Read(p)
	}
	c.Received.Add(uint64(n))
	if c.counted {
		c.owner.traffic.received.Add(uint64(n))
	}
	return n, err
}

func (c *Conn) Write(p []byte) (int, error) {
	if !c.counted {
		return c.writePieces(p)
	}
	n, err := c.Conn.Write(p)
	if err == nil && c.frames.wrote(p) {
		_, err = io.WriteString(c.Conn, goAwayFrame)
	}
	c.owner.traffic.sent.Add(uint64(n))
	if n >= ProgressMin {
		c.taken.Add(uint64(n))
	}
	return n, err
}

// Close closes the connection and releases its slot, once.
func (c *Conn) Close() error {
	if !c.closed.CompareAndSwap(false, true) {
		return net.ErrClosed
	}
	c.cancel()
	c.owner.slots.release(c)
	return c.Conn.Close()
}

// Interrupt ends Open at once, and closes the connection soon after. Unlike Close, it takes no lock and never waits.
func (c *Conn) Interrupt() {
	if c.Open.Err() == nil {
		c.cancel()
		go c.Close() //nolint:errcheck // it may be closed
	}
}

// CloseWrite tells the client that nothing more follows, if the socket below can.
func (c *Conn) CloseWrite() {
	for below := c.Conn; ; {
		switch socket := below.(type) {
		case interface{ CloseWrite() error }:
			_ = socket.CloseWrite() // the client may be gone
			return
		case interface{ NetConn() net.Conn }:
			below = socket.NetConn()
		default:
			return
		}
	}
}

// RemoteAddr returns the client's address, through which gRPC's handlers find the
// connection.
func (c *Conn) RemoteAddr() net.Addr { return clientAddr{c.Conn.RemoteAddr(), c} }

type clientAddr struct {
	net.Addr
	conn *Conn
}

// ConnOf returns the connection whose RemoteAddr is addr, or nil if it is of no Mux.
func ConnOf(addr net.Addr) *Conn {
	at, _ := addr.(clientAddr)
	return at.conn
}

// muxListener is a net.Listener for the connections of one protocol.
type muxListener struct {
	addr  net.Addr
	conns chan net.Conn
	done  chan struct{}
	once  sync.Once
}

func newMuxListener(addr net.Addr) *muxListener {
	return &muxListener{addr: addr, conns: make(chan net.Conn, muxQueueMax), done: make(chan struct{})}
}

// deliver queues a connection for Accept. It returns false if the listener is closed.
func (l *muxListener) deliver(c net.Conn) bool {
	select {
	case <-l.done:
		return false
	default:
	}
	select {
	case l.conns <- c:
	case <-l.done:
		return false
	}
	select {
	case <-l.done:
		l.closeQueued() // shut may have emptied the queue before c was in it
	default:
	}
	return true
}

func (l *muxListener) Accept() (net.Conn, error) {
	select {
	case <-l.done:
		l.closeQueued()
		return nil, net.ErrClosed
	default:
	}
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.done:
		l.closeQueued()
		return nil, net.ErrClosed
	}
}

// shut closes the listener and the connections that were not accepted.
func (l *muxListener) shut() {
	l.once.Do(func() { close(l.done) })
	l.closeQueued()
}

func (l *muxListener) closeQueued() {
	for {
		select {
		case c := <-l.conns:
			_ = c.Close()
		default:
			return
		}
	}
}

// Close closes this listener, but not that of the Mux.
func (l *muxListener) Close() error { l.shut(); return nil }

func (l *muxListener) Addr() net.Addr { return l.addr }
