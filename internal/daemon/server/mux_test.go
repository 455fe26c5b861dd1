package server

import (
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"veche/internal/dev/testenv"
	"veche/internal/service/listen"
	"veche/internal/sys/secure"
)

// preface is what every HTTP/2 client sends first.
const preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"

func (r *rig) dial() net.Conn {
	r.t.Helper()
	c, err := r.node.dial(r.t.Context(), "tcp", r.s.cfg.Client.Addr().String())
	testenv.Check(r.t, err)
	r.t.Cleanup(func() { _ = c.Close() })
	if err := c.SetDeadline(time.Now().Add(30 * time.Second)); err != nil {
		r.t.Fatal(err)
	}
	return c
}

func closedByServer(t testing.TB, c net.Conn) {
	t.Helper()
	_, err := io.Copy(io.Discard, c)
	var late net.Error
	if errors.As(err, &late) && late.Timeout() {
		t.Fatal("the server keeps the connection")
	}
}

// Goal: connections that are neither gRPC nor HTTP are closed and counted, and the next
// client is served. Method: garbage, a TLS hello, half a preface, a preface followed by
// garbage.
func TestMux_OtherProtocolsAreClosedAndCounted(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		for _, c := range []struct {
			name, send string
			count      func() uint64
		}{
			{"garbage", "\x00\xff\xfegarbage", func() uint64 { return r.s.mux.Stats().Unknown }},
			{"a TLS hello", "\x16\x03\x01\x02\x00\x01\x00", func() uint64 { return r.s.mux.Stats().TLS }},
			{"almost HTTP/2", "PRI * HTTP/9.9\r\n\r\n", func() uint64 { return r.s.mux.Stats().Unknown }},
			{"garbage behind the preface", preface + strings.Repeat("\xff", 64), func() uint64 { return r.s.mux.Stats().GRPC }},
		} {
			before := c.count()
			conn := r.dial()
			if _, err := io.WriteString(conn, c.send); err != nil {
				t.Fatal(err)
			}
			closedByServer(t, conn)
			if got := c.count(); got != before+1 {
				t.Errorf("%s: counted %d, want %d", c.name, got, before+1)
			}
		}
		half := r.dial()
		if _, err := io.WriteString(half, "PRI * HT"); err != nil {
			t.Fatal(err)
		}
		if err := half.(interface{ CloseWrite() error }).CloseWrite(); err != nil {
			t.Fatal(err)
		}
		closedByServer(t, half)
		if n := r.s.mux.Stats().Disconnected; n != 1 {
			t.Errorf("counted %d that hung up undecided, want 1", n)
		}
		r.put("a", "1")
		if _, text := r.ask("GET", r.monitorURL("/metrics"), ""); !strings.Contains(text, `veche_client_connections_total{outcome="unknown"} 2`) {
			t.Error("the metrics do not count the unknown protocols")
		}
	})
}

// Goal: a flood of silent connections does not keep out a client, since the oldest is
// closed. Method: open more than may be undecided, then send a request.
func TestMux_OldestSilentConnectionMakesRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const undecidedMax = 1024
		r := newRig(t, func(c *Config) { c.ClientConns = 2 * undecidedMax })
		first := r.dial()
		for range undecidedMax + 8 {
			r.dial()
		}
		r.put("a", "1") // gRPC is served
		if res, _ := r.ask("GET", r.clientURL("/version"), ""); res.StatusCode != 200 {
			t.Errorf("HTTP answers %d", res.StatusCode)
		}
		closedByServer(t, first)
		if undecided := r.s.mux.Stats().Undecided; undecided > undecidedMax {
			t.Errorf("%d undecided connections, bound %d", undecided, undecidedMax)
		}
	})
}

// Goal: a full port refuses connections, counts them, and serves again when there is
// room. Method: a port for one, which a client takes and leaves.
func TestMux_FullPortRefuses(t *testing.T) {
	withRig(t, func(c *Config) { c.ClientConns = 1 }, func(t *testing.T, r *rig) {
		r.ask("GET", r.clientURL("/version"), "")
		closedByServer(t, r.dial())
		if n := r.s.mux.Stats().Full; n != 1 {
			t.Errorf("counted %d, want 1", n)
		}
		r.await("the client has left", func() bool { r.http.CloseIdleConnections(); return r.s.mux.Stats().Open == 0 })
		r.put("a", "1")
	})
}

// Goal: a smaller limit holds, and silent connections do not exhaust it. Method: a
// limit of four, a client, silent connections that displace each other, another client.
func TestMux_SmallerBoundHolds(t *testing.T) {
	withRig(t, func(c *Config) { c.ClientConns = 4 }, func(t *testing.T, r *rig) {
		r.put("a", "1")
		silent := []net.Conn{r.dial(), r.dial()}
		for range 8 {
			silent = append(silent, r.dial())
			closedByServer(t, silent[len(silent)-3])
		}
		if res, _ := r.ask("GET", r.clientURL("/version"), ""); res.StatusCode != 200 {
			t.Errorf("HTTP answers %d", res.StatusCode)
		}
		if n := r.s.mux.Stats(); n.Open > 4 || n.Undecided > 2 {
			t.Errorf("%d connections are open, %d of them undecided; bounds 4 and 2", n.Open, n.Undecided)
		}
	})
}

// Goal: silent connections keep no client out of the HTTP port either, which has no gRPC. Method:
// as many as may be open, and then a request, and the first bytes of gRPC.
func TestMux_HTTPPortIsProtectedToo(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		dial := func() net.Conn {
			c, err := r.node.dial(r.t.Context(), "tcp", r.s.cfg.HTTP.Addr().String())
			testenv.Check(t, err)
			t.Cleanup(func() { _ = c.Close() })
			_ = c.SetDeadline(time.Now().Add(30 * time.Second))
			return c
		}
		first := dial()
		for range listen.HTTPConnsMax {
			dial()
		}
		if res, _ := r.ask("GET", r.monitorURL("/status"), ""); res.StatusCode != 200 {
			t.Errorf("answers %d", res.StatusCode)
		}
		closedByServer(t, first)
		grpc := dial()
		if _, err := io.WriteString(grpc, preface); err != nil {
			t.Fatal(err)
		}
		closedByServer(t, grpc)
	})
}

// Goal: where a port is full of strangers, the oldest of them makes room, and never a client that
// has shown a certificate or token. Method: a port for eight with one of each, and strangers that
// keep their connections open.
func TestMux_StrangersMakeRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, ring := newSecureRig(t, func(c *Config) { c.HTTPConns = 8 })
		at := r.s.cfg.HTTP.Addr().String()
		r.ask("GET", r.monitorURL("/status"), "") // by certificate
		_, withToken := r.stranger(ring)
		ask := func(web *http.Client, path string, headers ...string) {
			t.Helper()
			own := r.http
			r.http = web
			defer func() { r.http = own }()
			if res, _ := r.ask("GET", "https://"+at+path, "", headers...); res.StatusCode != http.StatusOK {
				t.Fatalf("%s is answered %d", path, res.StatusCode)
			}
		}
		ask(withToken, "/status", "Authorization", ring.tokens[secure.Reader])
		known := func() {
			t.Helper()
			m := r.s.monitorMux.Stats()
			if n := m.Open - m.Strangers - m.Undecided; n != 2 {
				t.Errorf("%d connections are of known clients, want 2", n)
			}
		}
		known()
		for range 20 {
			_, web := r.stranger(ring)
			ask(web, "/version")
		}
		known()
		if n := r.s.monitorMux.Stats().Full; n != 14 {
			t.Errorf("%d connections made room, want 14", n)
		}
	})
}
