package ephemeral

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"veche/internal/elect/sharedport"
	"veche/internal/sys/endpoint"
	"veche/internal/sys/network"
)

// A kind is what a connection is for.
type kind int

const (
	forClients  kind = iota // over HTTP/2
	forCommands             // over HTTP/1.1
	forMembers
	forStatuses
	forReady
)

// router passes each connection of the ports to where its first bytes say.
type router struct {
	*Node
	statuses, ready, noServer, dialers *outlet
	forwards                           chan struct{} // has a value for each connection that is forwarded

	mu        sync.Mutex             // guards: the rest
	strangers [strangersMax]net.Conn // nil for one that has shown who it is
	next      int
}

// greeted is a connection whose first bytes have been read, and are read again.
type greeted struct {
	net.Conn
	unread []byte
	known  func() // takes it off the strangers
}

// Read implements net.Conn.
func (c *greeted) Read(p []byte) (int, error) {
	if len(c.unread) == 0 {
		return c.Conn.Read(p)
	}
	n := copy(p, c.unread)
	c.unread = c.unread[n:]
	return n, nil
}

// NetConn returns the connection that the port has accepted.
func (c *greeted) NetConn() net.Conn { return network.Unwrap(c.Conn) }

// CloseWrite lets the other side read why TLS has failed.
func (c *greeted) CloseWrite() error {
	return c.NetConn().(interface{ CloseWrite() error }).CloseWrite()
}

// serve accepts connections until the ports are closed.
func (n *Node) serve() {
	addr := n.ports.peer.Addr()
	r := &router{
		Node: n, statuses: newOutlet(addr), ready: newOutlet(addr), noServer: newOutlet(addr), dialers: newOutlet(addr),
		forwards: make(chan struct{}, forwardsMax),
	}
	routes := http.NewServeMux()
	routes.HandleFunc("GET "+readyPath, n.serveReady)
	routes.HandleFunc("GET "+deployPath, n.serveDeployed)
	members := http.NewServeMux()
	members.HandleFunc("/", n.serveStatuses)
	members.HandleFunc(sharedport.ReportsRoute, n.serveReports)
	statuses, ready, noServer := n.newHTTP(members), n.newHTTP(routes), n.newHTTP(http.HandlerFunc(n.serveNoServer))
	statuses.ConnState = func(conn net.Conn, state http.ConnState) {
		if state != http.StateIdle && state != http.StateHijacked { // which follow a request, and so a handshake
			return
		}
		if _, plain := conn.(*greeted); !plain {
			conn = conn.(interface{ NetConn() net.Conn }).NetConn()
		}
		conn.(*greeted).known()
	}
	ready.SetKeepAlivesEnabled(false)
	noServer.SetKeepAlivesEnabled(false)
	n.tasks.Go(func() { _ = statuses.Serve(n.keys.ListenMembers(r.statuses)) }) // Close ends them
	n.tasks.Go(func() { _ = noServer.Serve(n.keys.ListenClients(r.noServer)) })
	n.tasks.Go(func() { _ = ready.Serve(r.ready) })
	n.tasks.Go(func() { n.serveDialers(n.keys.ListenMembers(r.dialers)) })
	var loops sync.WaitGroup
	for l := range n.ports.all {
		loops.Go(func() { r.accept(l) })
	}
	loops.Wait()
	_ = errors.Join(statuses.Close(), ready.Close(), noServer.Close(),
		r.statuses.Close(), r.ready.Close(), r.noServer.Close(), r.dialers.Close())
}

// connKey is that of a request's connection in its context.
type connKey struct{}

func (n *Node) newHTTP(h http.Handler) *http.Server {
	return &http.Server{
		Handler: h, ReadTimeout: greetingMax, WriteTimeout: 2 * greetingMax, IdleTimeout: idleMax, MaxHeaderBytes: greetingBytes,
		ConnContext: func(ctx context.Context, conn net.Conn) context.Context {
			return context.WithValue(ctx, connKey{}, conn)
		},
		BaseContext: func(net.Listener) context.Context { return n.ctx }, ErrorLog: slog.NewLogLogger(n.log.Handler(), slog.LevelDebug),
	}
}

func (r *router) accept(l net.Listener) {
	for {
		conn, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		} else if err != nil {
			r.log.Error("a connection could not be accepted; check the limit of open files", "err", err)
			r.pause(time.Second, nil)
			continue
		}
		go r.route(r.admit(network.Wrap(conn)), l)
	}
}

// admit adds a connection to the strangers, and closes the one that was added strangersMax connections ago if it still is one.
func (r *router) admit(conn net.Conn) *greeted {
	r.mu.Lock()
	defer r.mu.Unlock()
	place := &r.strangers[r.next]
	if *place != nil {
		_ = (*place).Close() // most have ended by themselves
	}
	*place, r.next = conn, (r.next+1)%strangersMax
	return &greeted{Conn: conn, known: func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		if *place == conn {
			*place = nil
		}
	}}
}

func (r *router) route(conn *greeted, port net.Listener) {
	flag := r.ports.all[port].Flag
	_ = conn.SetDeadline(time.Now().Add(greetingMax)) // an error also appears in the next read
	k, read, err := kindOf(conn.Conn)
	_ = conn.SetDeadline(time.Time{})
	conn.unread = read
	server, atPeerPort := r.ports.outlets.Load(), flag == "listen-peer"
	switch {
	case err != nil:
		_ = conn.Close()
	case k == forReady:
		r.ready.pass(conn)
	case k == forStatuses && atPeerPort:
		r.statuses.pass(conn)
	case server == nil && flag != "listen-http" && k != forMembers:
		if r.forward(conn) {
			return
		} else if k == forCommands {
			r.noServer.pass(conn)
		} else {
			_ = conn.Close() // an answer would cost each waiting steward a handshake per attempt
		}
	case server == nil && atPeerPort && r.heedsDialers():
		r.dialers.pass(conn)
	case server == nil:
		_ = conn.Close()
	default:
		conn.known() // the server has limits of its own
		to := server.client
		if flag == "listen-http" {
			to = server.http[port]
		} else if k == forMembers && atPeerPort {
			to = server.peer
		}
		to.pass(conn)
	}
}

// kindOf reads the beginning of a connection, and returns what is to be read again.
func kindOf(conn net.Conn) (_ kind, read []byte, err error) {
	head := make([]byte, len("HEAD "+readyPath))
	if _, err := io.ReadFull(conn, head); err != nil {
		return 0, nil, err
	}
	switch text := string(head); {
	case strings.HasPrefix(text, statusPreface):
		return forStatuses, head[len(statusPreface):], nil
	case strings.HasPrefix(text, "GET "+readyPath), text == "HEAD "+readyPath, text == "GET "+deployPath, strings.HasPrefix("HEAD "+deployPath, text):
		return forReady, head, nil
	case strings.HasPrefix(text, "VCHP"): // the transport's hello
		return forMembers, head, nil
	case strings.HasPrefix(text, "PRI "):
		return forClients, head, nil
	case head[0] != 22: // no TLS
		return forCommands, head, nil
	}
	// Clients name a protocol in their first message of TLS, and members do not.
	k, seen := forMembers, bytes.NewBuffer(bytes.Clone(head))
	in := io.MultiReader(bytes.NewReader(head), io.TeeReader(io.LimitReader(conn, greetingBytes), seen))
	_ = tls.Server(mute{conn, in}, &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if slices.Contains(hello.SupportedProtos, "http/1.1") {
			k = forCommands
		} else if len(hello.SupportedProtos) > 0 {
			k = forClients
		}
		return nil, io.EOF
	}}).Handshake() // the server makes the real one, and reports what is wrong
	return k, seen.Bytes(), nil
}

// mute is a connection that reads from elsewhere, and sends nothing.
type mute struct {
	net.Conn
	in io.Reader
}

func (m mute) Read(p []byte) (int, error) { return m.in.Read(p) }
func (mute) Write([]byte) (int, error)    { return 0, io.ErrClosedPipe }

// forward connects a client with the leader, so that commands work at any candidate. TLS ends only there.
// It returns when the connection has ended, or false if it has not begun.
func (r *router) forward(conn *greeted) bool {
	select {
	case r.forwards <- struct{}{}:
		defer func() { <-r.forwards }()
	default:
		return false
	}
	stamp, _ := r.watchStamp()
	urls, err := endpoint.Parse(stamp.Leader)
	if err != nil {
		return false
	}
	leader, err := network.DialWithin(r.ctx, askMax, "tcp", urls[0].Addr)
	if err != nil {
		return false
	}
	defer conn.Close()
	conn.known()
	go func() { _, _ = io.Copy(leader, conn); _ = leader.Close() }() // either end closes both
	_, _ = io.Copy(conn, leader)
	return true
}
