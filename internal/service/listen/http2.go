package listen

import (
	"context"
	"io"
	"maps"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/test/bufconn"
)

// A client that offers both h2 and http/1.1 may be a proxy that carries gRPC, or curl. TLS must
// choose before the first request, so it chooses h2, and one connection may then have requests of
// both kinds. net/http serves it, and relays those of gRPC to gRPC's listener. gRPC's own handler
// for net/http would bypass the limits on memory. Clients of gRPC offer only h2, and need no relay.

// ServeHTTP2 makes s, which serves m.HTTP, also serve the clients that offer both protocols.
func (m *Mux) ServeHTTP2(s *http.Server) {
	s.Protocols = new(http.Protocols)
	s.Protocols.SetHTTP1(true)
	s.Protocols.SetUnencryptedHTTP2(true) // TLS is below the Mux
	s.HTTP2 = &http.HTTP2Config{
		MaxConcurrentStreams: HTTP2StreamsMax, MaxReadFrameSize: Piece, WriteByteTimeout: HTTPWriteMax,
		MaxReceiveBufferPerStream: http2Window, MaxReceiveBufferPerConnection: 4 * http2Window,
	}
	next, connContext := s.Handler, s.ConnContext
	s.ConnContext = func(ctx context.Context, c net.Conn) context.Context {
		return context.WithValue(connContext(ctx, c), relayKey{}, sync.OnceValue(func() *http.Transport { return m.newRelay(c.(*Conn)) }))
	}
	s.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ProtoMajor == 2 {
			defer m.chargeHTTP2(connOf(r.Context()))()
		}
		if r.ProtoMajor == 2 && strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc") {
			relay(w, r, r.Context().Value(relayKey{}).(func() *http.Transport)())
			return
		}
		next.ServeHTTP(w, r)
	})
}

// chargeHTTP2 holds the memory of a request until free is called: a client that opens no window for
// the answers can keep many handlers waiting. A stranger's requests, and those for which the memory
// of streams is used up, give way to newer ones, which closes their connection.
func (m *Mux) chargeHTTP2(c *Conn) (free func()) {
	all := m.slots.memory
	if !c.stranger.Load() && all.Streams.Reserve(http2RequestBytes) {
		return func() { all.Streams.Free(http2RequestBytes) }
	}
	charge, ok := all.Answers.Acquire(http2RequestBytes, c)
	if !ok {
		all.Refusals.Add(LimitAnswerMemory, c.From.Addr)
		panic(http.ErrAbortHandler) // resets the stream, for which no window is needed
	}
	return charge.Release
}

type relayKey struct{}

// newRelay returns a transport to gRPC's listener for the requests of c. They count there as those
// of c, with its certificate and its limits.
func (m *Mux) newRelay(c *Conn) *http.Transport {
	t := &http.Transport{
		Protocols: new(http.Protocols), DisableCompression: true, MaxConnsPerHost: 1,
		HTTP2: &http.HTTP2Config{MaxReceiveBufferPerStream: Piece, StrictMaxConcurrentRequests: true},
	}
	t.Protocols.SetUnencryptedHTTP2(true)
	t.DialContext = func(context.Context, string, string) (net.Conn, error) {
		near, far, err := pipe()
		if err != nil {
			return nil, err
		}
		if !m.grpc.deliver(&relayed{far, c, context.AfterFunc(c.Open, func() { _ = far.Close() })}) {
			return nil, net.ErrClosed
		}
		return near, nil
	}
	return t
}

// pipe returns the ends of a connection in memory. net.Pipe has no buffer, and both sides of HTTP/2
// begin by writing.
func pipe() (near, far net.Conn, err error) {
	l := bufconn.Listen(Piece)
	defer l.Close()
	var accepting sync.WaitGroup
	accepting.Go(func() { far, _ = l.Accept() }) // it fails only after Close
	near, err = l.Dial()
	accepting.Wait()
	return near, far, err
}

// relayed is gRPC's end of a relay.
type relayed struct {
	net.Conn
	client *Conn
	unlink func() bool // from the end of client
}

// RemoteAddr returns that of the client, by which ConnOf finds its connection.
func (r *relayed) RemoteAddr() net.Addr { return r.client.RemoteAddr() }

func (r *relayed) Close() error {
	r.unlink()
	return r.Conn.Close()
}

// relay passes a request of gRPC on, and its answer back.
func relay(w http.ResponseWriter, r *http.Request, to *http.Transport) {
	out := r.Clone(r.Context())
	out.URL.Scheme, out.URL.Host = "http", "relay"
	client := http.NewResponseController(w)
	_ = client.SetReadDeadline(time.Time{}) // a stream has no end; gRPC's side watches the progress
	res, err := to.RoundTrip(out)
	if err != nil {
		w.WriteHeader(http.StatusServiceUnavailable) // which gRPC's clients read as Unavailable
		return
	}
	defer res.Body.Close()
	maps.Copy(w.Header(), res.Header)
	if connOf(r.Context()).frames.wanted.Load() {
		w.Header().Set("Connection", "close") // net/http sends GOAWAY in its place
	}
	w.WriteHeader(res.StatusCode)
	if res.Header.Get("Grpc-Status") != "" {
		return // an answer without a message must end with its header, so it is not flushed
	}
	buffer := make([]byte, relayBytes)
	for n := 0; err == nil; {
		if err = client.Flush(); err != nil {
			return // the client has gone
		}
		n, err = res.Body.Read(buffer)
		_, _ = w.Write(buffer[:n]) // Flush reports an error
	}
	if err != io.EOF {
		res.Trailer = http.Header{"Grpc-Status": {"14"}, "Grpc-Message": {"veche: the server has ended the stream"}} // Unavailable
	}
	for name, values := range res.Trailer {
		w.Header()[http.TrailerPrefix+name] = values
	}
}
