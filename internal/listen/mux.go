package listen

import (
	"bytes"
	"container/list"
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"veche/internal/auth"
	"veche/secure"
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

	listener     net.Listener
	grpc         *muxListener
	http         *muxListener
	max          int           // maximum number of open connections
	undecidedMax int           // maximum number of those whose protocol is not known yet
	timeout      time.Duration // for the first bytes of a connection
	counts       muxCounts
	traffic      struct{ sent, received atomic.Uint64 } // bytes over gRPC

	mu        sync.Mutex // guards all below
	open      int
	undecided *list.List // of *Conn, the oldest first
	strangers *list.List // of decided ones that have shown no certificate or token yet, if there are keys
	closed    bool
	routing   sync.WaitGroup
}

// NewMux returns a Mux for at most conns connections, which must send their first bytes within wait.
func NewMux(l net.Listener, conns int, wait time.Duration) *Mux {
	m := &Mux{listener: l, max: conns, undecidedMax: min(UndecidedMax, (conns+1)/2), timeout: wait, undecided: list.New(), strangers: list.New()}
	m.grpc = newMuxListener(l.Addr())
	m.http = newMuxListener(l.Addr())
	return m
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

// add counts the connection and starts to read its first bytes. If too many are
// undecided, it closes the oldest of those; if too many are open, the oldest stranger.
func (m *Mux) add(c net.Conn) {
	conn := &Conn{Conn: c, owner: m}
	conn.Open, conn.cancel = context.WithCancel(context.Background())
	_ = c.SetReadDeadline(time.Now().Add(m.timeout))
	m.mu.Lock()
	if e := m.strangers.Front(); e != nil && m.open >= m.max && !m.closed {
		stranger := e.Value.(*Conn)
		m.unlist(stranger)
		m.mu.Unlock()
		m.counts.full.Add(1)
		_ = stranger.Close()
		m.mu.Lock()
	}
	if m.closed || m.open >= m.max {
		full := !m.closed
		m.mu.Unlock()
		if full {
			m.counts.full.Add(1)
		}
		conn.cancel()
		_ = c.Close() // not conn.Close: the connection was not counted
		return
	}
	m.open++
	if m.undecided.Len() >= m.undecidedMax {
		oldest := m.undecided.Front().Value.(*Conn)
		m.unlist(oldest)
		oldest.evicted = true
		m.open--
		_ = oldest.Conn.SetReadDeadline(time.Unix(1, 0)) // wakes its route, which closes it
	}
	conn.list(m.undecided)
	m.routing.Add(1)
	m.mu.Unlock()
	go m.route(conn)
}

// route reads the first bytes of a connection and passes it on, or closes it.
func (m *Mux) route(c *Conn) {
	defer m.routing.Done()
	var buf [len(preface)]byte
	n, kind := 0, protocolUndecided
	var err error
	for last := false; kind == protocolUndecided && err == nil; {
		var got int
		got, err = c.Conn.Read(buf[n:])
		n += got
		kind = detectProtocol(buf[:n])
		if !last && isTimeout(err) {
			// In a burst of connections the bytes of an evicted one may have arrived already.
			last, err = true, nil
			_ = c.Conn.SetReadDeadline(time.Now().Add(lastLook))
		}
	}
	c.From.Conn, c.From.Addr = c, c.Conn.RemoteAddr()
	secured, isSecure := c.Conn.(*secure.Conn)
	if isSecure {
		c.From.Identity, c.From.CommonName = secured.Identity(), secured.CommonName()
	}
	m.mu.Lock()
	m.unlist(c)
	if c.evicted { // it counts again until it is closed
		c.evicted = false
		m.open++
	}
	if m.Roles && c.From.Role == secure.Nobody && (kind == protocolGRPC || kind == protocolHTTP) {
		c.list(m.strangers)
		c.stranger.Store(true)
	}
	m.mu.Unlock()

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
	_ = c.Conn.SetReadDeadline(time.Time{})
	if !to.deliver(c) {
		_ = c.Close()
	}
}

// unlist removes a connection from the list that it is in, if any. The caller holds mu.
func (m *Mux) unlist(c *Conn) {
	if c.queued != nil {
		c.queue.Remove(c.queued)
		c.queued = nil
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
	// The connections that are open; those of them whose protocol is not known yet; and those
	// that have shown no certificate or token, if there are keys.
	Open, Undecided, Strangers int
	// All connections, by outcome. Those of GRPC and HTTP were served, the others closed.
	GRPC, HTTP, TLS, Unknown, Silent, Full, Disconnected uint64
	// The bytes over gRPC.
	Sent, Received uint64
}

// Stats returns the present numbers.
func (m *Mux) Stats() Stats {
	m.mu.Lock()
	defer m.mu.Unlock()
	n := &m.counts
	return Stats{
		Open: m.open, Undecided: m.undecided.Len(), Strangers: m.strangers.Len(),
		GRPC: n.grpc.Load(), HTTP: n.http.Load(), TLS: n.tls.Load(), Unknown: n.unknown.Load(),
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
	for e := m.undecided.Front(); e != nil; e = e.Next() {
		_ = e.Value.(*Conn).SetReadDeadline(time.Unix(1, 0))
	}
	m.mu.Unlock()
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
	Open   context.Context // ends when the connection is closed
	cancel context.CancelFunc
	queue  *list.List    // owner.undecided or owner.strangers; guarded by owner.mu
	queued *list.Element // in queue; nil if it is in none; guarded by owner.mu
	first  []byte        // already received, to be returned by Read
	closed atomic.Bool

	evicted  bool         // its slot was given to another one; guarded by owner.mu
	stranger atomic.Bool  // it is in owner.strangers
	Unproven atomic.Int64 // requests over gRPC in progress without a certificate or token

	// Set before the connection is delivered.
	counted bool        // in owner.traffic
	From    auth.Caller // by its certificate
}

// list appends the connection to a list. The caller holds owner.mu.
func (c *Conn) list(l *list.List) { c.queue, c.queued = l, l.PushBack(c) }

// Known keeps the connection from being closed for another one: its client has shown a token.
func (c *Conn) Known() {
	if !c.stranger.Load() || !c.stranger.CompareAndSwap(true, false) {
		return
	}
	c.owner.mu.Lock()
	defer c.owner.mu.Unlock()
	c.owner.unlist(c)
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
	if c.counted {
		c.owner.traffic.received.Add(uint64(n))
	}
	return n, err
}

func (c *Conn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	if c.counted {
		c.owner.traffic.sent.Add(uint64(n))
	}
	return n, err
}

// Close closes the connection and releases its slot, once.
func (c *Conn) Close() error {
	if !c.closed.CompareAndSwap(false, true) {
		return net.ErrClosed
	}
	c.cancel()
	c.owner.mu.Lock()
	c.owner.open--
	c.owner.unlist(c)
	c.owner.mu.Unlock()
	return c.Conn.Close()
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
