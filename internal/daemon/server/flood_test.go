//go:build system

package server

import (
	"crypto/tls"
	"encoding/binary"
	"io"
	"net"
	"net/http"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"veche/internal/dev/testenv"
	"veche/internal/service/listen"
	"veche/internal/sys/secure"
)

// helloOf returns the first bytes of a client that speaks TLS.
func helloOf(t *testing.T, config *tls.Config) []byte {
	t.Helper()
	config.ServerName = "127.0.0.1"
	here, there := net.Pipe()
	defer here.Close()
	go func() { _ = tls.Client(there, config).Handshake() }()
	b := make([]byte, 4096)
	n, err := here.Read(b)
	testenv.Check(t, err)
	return b[:n]
}

// resetFrames returns frames of HTTP/2 that open streams for a method and reset them at once.
func resetFrames(method string, first, streams uint32) (out []byte) {
	var head []byte
	for _, h := range [][2]string{{":method", "POST"}, {":scheme", "http"}, {":path", method}, {":authority", "a"}, {"content-type", "application/grpc"}, {"te", "trailers"}} {
		head = append(append(append(head, 0, byte(len(h[0]))), h[0]...), byte(len(h[1]))) // a literal that is not indexed
		head = append(head, h[1]...)
	}
	for id := first; id < first+2*streams; id += 2 {
		out = append(out, 0, 0, byte(len(head)), 1, 4) // HEADERS, all of them
		out = append(binary.BigEndian.AppendUint32(out, id), head...)
		out = append(out, 0, 0, 4, 3, 0) // RST_STREAM
		out = append(binary.BigEndian.AppendUint32(out, id), 0, 0, 0, 8)
	}
	return out
}

// Goal: strangers keep no client waiting, and take a bounded part of the memory. Method: on real
// connections, 2,000 handshakes that stop at their beginning, in the middle or before their end,
// hundreds of requests whose headers never end, and streams that are opened and reset all the
// time, on both ports, while clients with a certificate and with a token connect again for each
// request. All must be served; in make bench, most within a second.
func TestFlood_StrangersKeepOutNobody(t *testing.T) {
	r, ring := newSecureRigOn(t, kernel{}, nil)
	ports := []string{r.s.cfg.Client.Addr().String(), r.s.cfg.HTTP.Addr().String()}
	config := ring.strangerTLS()
	hello := helloOf(t, config)
	// serve returns how long a client waits for its connection and answer, on each port.
	serve := func() (took [2]time.Duration) {
		conn, own := r.clients(ring.keys(secure.Writer, "job"))
		defer func() { _ = conn.Close(); own.CloseIdleConnections() }()
		began := time.Now()
		if _, err := pb.NewKVClient(conn).Put(r.context(), &pb.PutRequest{Key: []byte("a")}, grpc.WaitForReady(true)); err != nil {
			t.Fatal(err)
		}
		took[0] = time.Since(began)
		web := &http.Client{Transport: &http.Transport{TLSClientConfig: ring.strangerTLS(), DisableKeepAlives: true}}
		began = time.Now()
		if code := request(r.context(), t, web, "https://"+ports[1], "GET /status", ring.tokens[secure.Reader]); code != http.StatusOK {
			t.Fatalf("the answer over HTTP is %d", code)
		}
		took[1] = time.Since(began)
		return took
	}
	most := time.Second
	for range 5 {
		took := serve()
		most = max(most, 10*took[0], 10*took[1])
	}
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)

	open := func(to string) net.Conn {
		c, err := net.Dial("tcp", to)
		testenv.Check(t, err)
		t.Cleanup(func() { _ = c.Close() })
		return c
	}
	for i := range testenv.Connections(2250) * 8 / 9 { // every eighth has two
		c := open(ports[i%2])
		_, _ = c.Write(hello[:len(hello)*(i%3)/2]) // nothing, a half, or all; the server may have closed it
		if i%8 == 0 {
			slow := tls.Client(open(ports[i/8%2]), config)
			_ = slow.SetDeadline(time.Now().Add(30 * time.Second))
			_, _ = io.WriteString(slow, "GET /version HTTP/1.1\r\nHost: localhost\r\nX-")
		}
	}
	var resets sync.WaitGroup
	defer resets.Wait()
	done := make(chan struct{})
	defer close(done)
	for _, method := range []string{"/etcdserverpb.Watch/Watch", "/etcdserverpb.KV/Put", "/grpc.health.v1.Health/Check", "/none/None"} {
		resets.Go(func() {
			c := tls.Client(open(ports[0]), config)
			defer c.Close()
			_ = c.SetDeadline(time.Now().Add(time.Minute))
			_, _ = io.WriteString(c, preface+"\x00\x00\x00\x04\x00\x00\x00\x00\x00") // and no settings
			resets.Go(func() { _, _ = io.Copy(io.Discard, c) })
			for id := uint32(1); ; id += 2 * 500 {
				select {
				case <-done:
					return
				default:
				}
				_ = c.SetDeadline(time.Now().Add(time.Minute)) // the whole flood may take longer on a busy machine
				if _, err := c.Write(resetFrames(method, id, 500)); err != nil {
					t.Errorf("%s: after %d streams: %v", method, id/2, err)
					return
				}
			}
		})
	}

	late := 0
	for i := range 20 {
		if took := serve(); max(took[0], took[1]) > most {
			t.Logf("request %d took %v", i, took)
			late++
		}
	}
	if late > 5 {
		testenv.TooSlow(t, "%d of 20 clients waited longer than %v", late, most)
	}
	runtime.GC()
	runtime.ReadMemStats(&after)
	used := int64(after.HeapInuse+after.StackInuse) - int64(before.HeapInuse+before.StackInuse)
	t.Logf("%d MiB are in use, of both sides, by %d goroutines", used>>20, runtime.NumGoroutine())
	if used > 128<<20 {
		t.Error("that is too much")
	}
	for m, most := range map[*listen.Mux]int{r.s.mux: r.s.cfg.ClientConns, r.s.monitorMux: listen.HTTPConnsMax} {
		if n := m.Stats().Open; n > most+1 {
			t.Errorf("%d connections are open, bound %d", n, most)
		}
	}
}

// sendIncomplete sends a request whose message lacks its last byte until release is closed.
// The channel returns its gRPC code, or an error.
func sendIncomplete(r *rig, client *http.Client, method string, size uint32, release chan struct{}) <-chan string {
	head := binary.BigEndian.AppendUint32([]byte{0}, size)
	last := make(chan struct{})
	body, w := io.Pipe()
	req, err := http.NewRequestWithContext(r.context(), "POST", r.clientURL(method), body)
	testenv.Check(r.t, err)
	req.Header.Set("Content-Type", "application/grpc")
	req.Header.Set("TE", "trailers")
	go func() {
		defer close(last)
		_, _ = w.Write(append(head, make([]byte, size-1)...))
		<-release
		_ = w.Close()
	}()
	end := make(chan string, 1)
	go func() {
		res, err := client.Do(req)
		if err != nil {
			end <- err.Error()
			return
		}
		_, _ = io.Copy(io.Discard, res.Body)
		res.Body.Close()
		end <- res.Header.Get("Grpc-Status") + res.Trailer.Get("Grpc-Status")
	}()
	return end
}

// Goal: requests that hold back their last byte use no more than the budget and are
// ended, and other clients are served meanwhile. Method: more such requests than fit,
// in plain HTTP/2 over some connections; then puts of both sizes, JSON and health
// checks.
func TestMemory_IncompleteRequests(t *testing.T) {
	r := newRigOn(t, kernel{}, func(c *Config) { c.Memory = 128 << 20 })
	r.s.memory.Requests.Sweep = 200 * time.Millisecond // so that a stall is seen sooner
	release := make(chan struct{})
	var ends []<-chan string
	for range 4 {
		transport := &http.Transport{Protocols: new(http.Protocols)}
		transport.Protocols.SetUnencryptedHTTP2(true)
		defer transport.CloseIdleConnections()
		client := &http.Client{Transport: transport}
		for k := range 50 {
			method, size := "/etcdserverpb.KV/Put", uint32(1<<20)
			if k%5 == 0 {
				method, size = "/etcdserverpb.Maintenance/Snapshot", 60<<10
			}
			ends = append(ends, sendIncomplete(r, client, method, size, release))
		}
	}
	large := strings.Repeat("large", 200_000)
	for _, value := range []string{"small", large, "small"} {
		// During the flood a large request may need several attempts.
		var err error
		for tries := 0; tries == 0 || value == large && tries < 100 && status.Code(err) == codes.ResourceExhausted; tries++ {
			_, err = r.kv.Put(r.context(), &pb.PutRequest{Key: []byte("key"), Value: []byte(value)})
		}
		if err != nil {
			t.Errorf("a put of %d bytes: %v", len(value), err)
		}
		if res, text := r.ask("POST", r.clientURL("/v3/kv/put"), `{"key":"YQ==","value":"c21hbGw="}`); res.StatusCode != 200 {
			t.Errorf("JSON: %d %s", res.StatusCode, text)
		}
		if _, err := grpc_health_v1.NewHealthClient(r.conn).Check(r.context(), &grpc_health_v1.HealthCheckRequest{}); err != nil {
			t.Error(err)
		}
		if held, most := r.s.memory.Requests.Bytes(), r.s.memory.Requests.Max; held > most {
			t.Errorf("%d bytes are held, of %d", held, most)
		}
	}
	// The connection may end instead: Go's client pings after each aborted request, and
	// gRPC closes connections that ping too often.
	seen := map[string]int{}
	for _, end := range ends {
		seen[<-end]++
	}
	close(release)
	if seen["8"] == 0 || seen["0"] != 0 || seen[""] != 0 {
		t.Errorf("they ended with %v, want ResourceExhausted (8) for some and success for none", seen)
	}
	r.s.Stop(r.context()) // waits for the handlers
	if held := r.s.memory.Requests.Bytes(); held != 0 {
		t.Errorf("%d bytes are held at the end", held)
	}
}
