package etcdclient

import (
	"context"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"veche/internal/daemon/cli"
	"veche/internal/rules/election"
	"veche/internal/service/api"
	"veche/internal/sys/network"
	"veche/internal/sys/secure"
)

// endpoint is the client address of a member.
type endpoint struct {
	addr     atomic.Pointer[string] // empty if it is vacant; see SetVoters
	conn     *grpc.ClientConn
	access   access
	roams    bool                     // see AmongVoters
	inside   bool                     // the server is in this process
	socket   atomic.Pointer[socket]   // the latest; nil if conn is not ours
	refusal  atomic.Pointer[error]    // why TLS has failed; nil once the other side has sent data
	renewals atomic.Pointer[renewals] // a stream that is not in use; may be nil
	standing standing                 // guarded by Client.mu
	verdict  election.Verdict         // on its latest answer; guarded by Client.mu

	abort atomic.Pointer[context.CancelFunc] // ends the latest dial; nil until conn has tried to connect
}

// access is what it takes to connect to an endpoint.
type access struct {
	dial    network.DialFunc // with TLS and any greeting
	socket  network.DialFunc // what network.Dial calls within dial
	keys    bool
	options []grpc.DialOption
}

func (e *endpoint) name() string { return *e.addr.Load() }

// member returns the id of the member to which the endpoint is connected, or 0 if that is not known.
func (e *endpoint) member() uint64 {
	if s := e.socket.Load(); s != nil && !s.closed.Load() {
		return s.member.Load()
	}
	return 0
}

func dialEndpoint(ctx context.Context, addr string) (*endpoint, error) {
	return dialEndpointBy(ctx, addr, clientDialer(ctx))
}

// clientDialer returns the function that connects to a client port, with the keys of ctx.
func clientDialer(ctx context.Context) network.DialFunc {
	return secure.FromContext(ctx).URLDialer(network.Dial, "h2")
}

func dialEndpointBy(ctx context.Context, addr string, dial network.DialFunc) (*endpoint, error) {
	return access{dial, network.DialOf(ctx), secure.FromContext(ctx) != nil, cli.Lasting(ctx)}.open(addr)
}

// open returns an endpoint that connects when it is first used.
func (a access) open(addr string) (*endpoint, error) {
	e := &endpoint{access: a}
	e.addr.Store(&addr)
	var err error
	e.conn, err = cli.DialBy(addr, func(ctx context.Context, kind, _ string) (net.Conn, error) {
		conn, addr, err := e.dial(ctx, kind)
		if err != nil {
			e.refusal.Store(nil)
			return nil, err
		}
		s := &socket{Conn: conn, endpoint: e, addr: addr, began: time.Now()}
		s.latest, s.replace = context.WithCancel(context.Background())
		if before := e.socket.Swap(s); before != nil {
			before.replace()
		}
		if e.name() != addr {
			s.Close()
		}
		return s, nil
	}, append(slices.Clone(a.options), grpc.WithIdleTimeout(0), grpc.WithConnectParams(grpc.ConnectParams{
		// Hundreds of stewards may have lost the same server, and must not load its machine or their own.
		Backoff:           backoff.Config{BaseDelay: 4 * retryMin, Multiplier: 1.4, Jitter: 0.2, MaxDelay: retryMax},
		MinConnectTimeout: attemptMin,
	}))...)
	return e, err
}

// dial connects to the endpoint's address, and returns that. It begins again if the endpoint moves meanwhile.
func (e *endpoint) dial(ctx context.Context, kind string) (net.Conn, string, error) {
	attempt, abort := context.WithCancel(ctx)
	defer abort()
	e.abort.Store(&abort) // before the address is read, so that moveTo sees this or the attempt sees the move
	addr := e.name()
	if addr == "" {
		return nil, "", errVacant
	}
	conn, err := e.access.dial(network.WithDial(attempt, e.access.socket), kind, addr)
	if err != nil && attempt.Err() != nil && ctx.Err() == nil {
		return e.dial(ctx, kind)
	}
	return conn, addr, err
}

// hangUpIfSilent closes a connection on which nothing has arrived since a time. After a long
// partition TCP would wait up to minutes for its next retransmission; a new connection does not.
func (e *endpoint) hangUpIfSilent(since time.Time) {
	if s := e.socket.Load(); s != nil {
		if heard := s.heard.Load(); heard != nil && heard.Before(since) {
			s.Close()
		}
	}
}

// hangUpIfReferred closes a connection whose member tells its clients to ask another one. The address may be a
// balancer's, and a member of an earlier release keeps its connections.
func (e *endpoint) hangUpIfReferred(err error) {
	if s := e.socket.Load(); isReferral(err) && s != nil && time.Since(s.began) >= retryMax {
		s.Close()
	}
}

// isReferral reports whether an error says that the client should go on at another member.
func isReferral(err error) bool {
	for _, detail := range status.Convert(err).Details() {
		if info, ok := detail.(*errdetails.ErrorInfo); ok && info.Domain == api.ErrorDomain {
			return info.Reason == api.Referred
		}
	}
	return false
}

// refuses reports whether an error will come again until an operator acts.
func (e *endpoint) refuses(err error) bool {
	switch status.Code(err) {
	case codes.PermissionDenied, codes.Unauthenticated, codes.InvalidArgument, codes.OutOfRange, codes.Unimplemented:
		return true
	case codes.Unavailable:
		return e.refusal.Load() != nil
	}
	return false
}

// unanswered reports whether an attempt is under way, or has timed out.
func unanswered(err error) bool { return err == nil || status.Code(err) == codes.DeadlineExceeded }

// explain returns the cause of an error for a person; nil means that there is no answer yet.
func (e *endpoint) explain(err error) string {
	if refusal := e.refusal.Load(); refusal != nil {
		return (*refusal).Error()
	}
	text := status.Convert(err).Message()
	switch {
	case unanswered(err):
		return "no answer in time"
	case strings.Contains(text, "connection refused"):
		return "connection refused"
	case e.roams && strings.Contains(text, " preface"):
		return "it runs no voter at present"
	case !e.access.keys && strings.Contains(text, " preface"):
		return "it closes the connection: it is no client port, or it needs this client's keys with --tls"
	case strings.Contains(text, " preface"):
		return "it closes the connection: it is no client port, or it does not speak TLS"
	}
	return strings.TrimPrefix(text, "veche: ")
}

// socket is a connection that notes what gRPC would report only as text.
type socket struct {
	net.Conn
	endpoint  *endpoint
	addr      string // that the endpoint had when it dialed
	began     time.Time
	latest    context.Context // ends when the endpoint has a newer one
	replace   context.CancelFunc
	heard     atomic.Pointer[time.Time]
	stalledAt atomic.Pointer[time.Time] // nil if it was never found stalled
	cluster   atomic.Uint64             // for which it is verified; 0 if it is not
	member    atomic.Uint64             // that has answered then
	closed    atomic.Bool
}

// whileLatest returns a context for a stream, which ends when the endpoint connects anew. A member that has told its
// clients to do so keeps their old streams open, and may never send anything on them again. ctx must end some time.
func (s *socket) whileLatest(ctx context.Context) context.Context {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(s.latest, cancel)
	context.AfterFunc(ctx, func() { stop() })
	return ctx
}

func (s *socket) Close() error {
	s.closed.Store(true)
	return s.Conn.Close()
}

func (s *socket) Read(p []byte) (int, error) {
	n, err := s.Conn.Read(p)
	if n > 0 && s.heard.Swap(new(time.Now())) == nil {
		s.endpoint.refusal.Store(nil)
	}
	return n, s.note(err)
}

func (s *socket) Write(p []byte) (int, error) {
	n, err := s.Conn.Write(p)
	return n, s.note(err)
}

func (s *socket) note(err error) error {
	if secure.IsRefusal(err) {
		s.endpoint.refusal.Store(&err)
	}
	return err
}
