package listen

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
	"google.golang.org/grpc/test/bufconn"

	"veche/internal/dev/memnet"
	"veche/internal/dev/testenv"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func closedByServer(t testing.TB, c net.Conn) {
	t.Helper()
	_, err := io.Copy(io.Discard, c)
	var late net.Error
	if errors.As(err, &late) && late.Timeout() {
		t.Fatal("the server keeps the connection")
	}
}

// Goal: the protocol is detected from as few bytes as possible. Method: every prefix of
// a table of first bytes.
func TestDetectProtocol_FirstBytes(t *testing.T) {
	for _, c := range []struct {
		name  string
		first string
		after int // bytes that are needed
		want  protocol
	}{
		{"HTTP/2", preface, len(preface), protocolGRPC},
		{"GET", "GET / HTTP/1.1\r\n", 4, protocolHTTP},
		{"POST and PUT part late", "POST /", 5, protocolHTTP},
		{"PUT", "PUT /", 4, protocolHTTP},
		{"HEAD", "HEAD /", 5, protocolHTTP},
		{"OPTIONS", "OPTIONS *", 8, protocolHTTP},
		{"TLS", "\x16\x03\x01", 1, protocolTLS},
		{"garbage", "\x00\x01", 1, protocolUnknown},
		{"almost HTTP/2", "PRI * HTTP/1.1", 12, protocolUnknown},
		{"almost a method", "GETX", 4, protocolUnknown},
		{"lower case", "get /", 1, protocolUnknown},
	} {
		t.Run(c.name, func(t *testing.T) {
			for n := range len(c.first) + 1 {
				want := c.want
				if n < c.after {
					want = protocolUndecided
				}
				if got := detectProtocol([]byte(c.first[:n])); got != want {
					t.Errorf("after %q: %v, want %v", c.first[:n], got, want)
				}
			}
		})
	}
}

// Goal: detectProtocol decides within the length of the preface, and does not change
// its answer. Method: fuzzing, byte by byte.
func FuzzDetectProtocol(f *testing.F) {
	for _, s := range []string{preface, "GET / HTTP/1.1\r\n", "PO", "\x16\x03", "", "PRI * HTTP/2.0\r\n\r\nSX"} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		decided := protocolUndecided
		for n := range len(b) + 1 {
			got := detectProtocol(b[:n])
			if decided != protocolUndecided && got != decided {
				t.Fatalf("%q was %v and became %v with %q", b[:n-1], decided, got, b[:n])
			}
			decided = got
		}
		if len(b) >= len(preface) && decided == protocolUndecided {
			t.Fatalf("%q is undecided", b)
		}
		if decided == protocolGRPC && !bytes.HasPrefix(b, []byte(preface)) {
			t.Fatalf("%q counts as HTTP/2", b)
		}
	})
}

// Goal: a connection that sends nothing is closed in time. Method: a mux with the
// shortest timeout.
func TestMux_SilentConnectionEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		on := memnet.Loopback(t)
		l, err := on.Listen("127.0.0.1:0")
		testenv.Check(t, err)
		m := NewMux(l, NewSlots(100, NewMemory(0)), time.Nanosecond)
		served := make(chan error, 1)
		go func() { served <- m.Serve() }()
		c, err := on.Dialer(0)(t.Context(), "tcp", l.Addr().String())
		testenv.Check(t, err)
		defer c.Close()
		_ = c.SetDeadline(time.Now().Add(30 * time.Second))
		closedByServer(t, c)
		if err := m.Close(); err != nil {
			t.Error(err)
		}
		if err := <-served; err != nil {
			t.Error(err)
		}
		if n := m.counts.silent.Load(); n != 1 {
			t.Errorf("counted %d silent connections, want 1", n)
		}
		if n := m.Stats(); n.Open != 0 || n.Undecided != 0 {
			t.Errorf("%d open and %d undecided after close", n.Open, n.Undecided)
		}
	})
}

// evictedConn is a connection whose first bytes arrive at the moment of its eviction.
type evictedConn struct {
	net.Conn
	evicted func()
}

func (c *evictedConn) SetReadDeadline(t time.Time) error {
	if t.Equal(time.Unix(1, 0)) {
		c.evicted()
	}
	return c.Conn.SetReadDeadline(t)
}

// Goal: a connection that is evicted while its first bytes arrive is not cut after it was
// passed on. Method: send them just before the deadline of the eviction is set, and let
// the mux pass the connection on first if it can.
func TestMux_EvictionCutsNoDecidedConnection(t *testing.T) {
	m := NewMux(bufconn.Listen(1), NewSlots(2, NewMemory(0)), time.Minute) // one may be undecided
	defer func() { _ = m.Close() }()
	client, first := net.Pipe()
	defer client.Close()
	m.add(&evictedConn{Conn: first, evicted: func() {
		if _, err := io.WriteString(client, "GET "); err != nil {
			t.Error(err)
		}
		for m.slots.mu.TryLock() { // not held by the eviction, so the route continues
			passed := len(m.http.conns) > 0
			m.slots.mu.Unlock()
			if passed {
				return
			}
			runtime.Gosched()
		}
	}})
	_, second := net.Pipe()
	m.add(second)
	c, err := m.http.Accept()
	testenv.Check(t, err)
	defer c.Close()
	go func() { _, _ = io.WriteString(client, "/") }()
	if got, err := io.ReadAll(io.LimitReader(c, 5)); string(got) != "GET /" {
		t.Errorf("read %q, %v", got, err)
	}
}

// Goal: a stranger with many watches of the health costs next to no time. Method: in virtual time,
// count how often the server looks whether it may read from the connection again.
func TestFlood_LongRequestsOfStrangers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		open := &countedContext{Context: t.Context()}
		c := &Conn{Open: open, first: []byte("x"), owner: &Mux{}}
		c.Unproven.Store(unprovenMax + 1)
		time.AfterFunc(time.Minute, func() { c.Unproven.Store(0) })
		if n, err := c.Read(make([]byte, 1)); n != 1 || err != nil {
			t.Fatal(n, err)
		}
		if open.asked > 1000 {
			t.Errorf("it looked %d times in a minute", open.asked)
		}
	})
}

// countedContext counts the calls of Err.
type countedContext struct {
	context.Context
	asked int
}

func (c *countedContext) Err() error { c.asked++; return c.Context.Err() }
