package server

import (
	"bufio"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"veche/internal/dev/memnet"
	"veche/internal/dev/testenv"
	"veche/internal/service/listen"
	"veche/raft"
)

// Goal: HTTP requests are served only for allowed host names, on both ports. Method: a
// table of Host headers.
func TestGuard_HostHeader(t *testing.T) {
	withRig(t, func(c *Config) { c.HostNames = []string{"db.internal", "*.Svc.example"} }, func(t *testing.T, r *rig) {
		for _, c := range []struct {
			host string
			ours bool
		}{
			{"127.0.0.1", true}, {"127.0.0.1:2379", true}, {"127.9.9.9", true}, {"[::1]:1", true}, {"[::ffff:127.0.0.1]", true},
			{"localhost", true}, {"LOCALHOST:80", true}, {"localhost.", true}, {"n1.localhost:8080", true},
			{"db.internal", true}, {"DB.internal:2379", true}, {"[2001:db8::1]:2379", true}, {"10.96.0.17:2379", true},
			{"veche.svc.example", true}, {"n1.veche.SVC.example.:2379", true}, {"svc.example", false}, {"evilsvc.example", false}, {"veche.svc.example.evil", false},
			{"evil.example", false}, {"evil.example:2379", false}, {"localhost.evil.example", false}, {"notlocalhost", false},
			{"127.0.0.1.evil.example", false}, {"10.0.0.1.", true}, {"10.0.0.1.5", false}, {"xdb.internal", false},
		} {
			for _, url := range []string{r.clientURL("/veche/v1/status"), r.monitorURL("/status")} {
				want := http.StatusOK
				if !c.ours {
					want = http.StatusMisdirectedRequest
				}
				if res, text := r.ask("GET", url, "", "Host", c.host); res.StatusCode != want {
					t.Errorf("Host %q at %s: %d %s, want %d", c.host, url, res.StatusCode, text, want)
				}
			}
		}
		for _, url := range []string{
			r.clientURL("/health"), r.clientURL("/livez"), r.clientURL("/readyz"), r.clientURL("/version"), r.monitorURL("/metrics"), r.monitorURL("/leader"),
		} {
			if res, text := r.ask("GET", url, "", "Host", "veche.default.svc:2379"); res.StatusCode != http.StatusOK {
				t.Errorf("a probe of %s by a name that is not configured: %d %s", url, res.StatusCode, text)
			}
		}
		res, _ := r.ask("POST", r.clientURL("/v3/kv/put"), `{"key":"YQ=="}`, "Host", "evil.example")
		if res.StatusCode != http.StatusMisdirectedRequest {
			t.Errorf("a rebound page writes: %d", res.StatusCode)
		}
		c := r.dial()
		if _, err := c.Write([]byte("GET /version HTTP/1.0\r\n\r\n")); err != nil {
			t.Fatal(err)
		}
		if line, _ := bufio.NewReader(c).ReadString('\n'); !strings.Contains(line, "200") {
			t.Errorf("a check without Host is answered %q", line)
		}
	})
}

// Goal: no port shows the inside of the process. Method: ask for what packages of Go and gRPC
// offer when they are linked.
func TestGuard_NoDebugPages(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		for _, path := range []string{"/debug/pprof/", "/debug/pprof/heap", "/debug/vars", "/debug/requests", "/debug/events"} {
			for _, url := range []string{r.clientURL(path), r.monitorURL(path)} {
				if res, text := r.ask("GET", url, ""); res.StatusCode != http.StatusNotFound {
					t.Errorf("%s: %d %s", url, res.StatusCode, text)
				}
			}
		}
	})
}

// Goal: every answer has the security headers. Method: check a good and a refused
// answer of each port.
func TestGuard_SecurityHeaders(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		for _, c := range [][2]string{{r.monitorURL("/"), "127.0.0.1"}, {r.monitorURL("/none"), "127.0.0.1"}, {r.clientURL("/veche/v1/status"), "evil.example"}} {
			res, _ := r.ask("GET", c[0], "", "Host", c[1])
			h := res.Header
			if !strings.Contains(h.Get("Content-Security-Policy"), "default-src 'self'") || !strings.Contains(h.Get("Content-Security-Policy"), "frame-ancestors 'none'") ||
				h.Get("X-Content-Type-Options") != "nosniff" || h.Get("Referrer-Policy") != "no-referrer" || h.Get("Access-Control-Allow-Origin") != "" {
				t.Errorf("%s: headers %v", c[0], h)
			}
		}
	})
}

// Goal: Guard protects other pages in the same way. Method: requests with allowed and
// with foreign hosts.
func TestGuard_OtherListeners(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		on := memnet.Loopback(t)
		web := &http.Client{Transport: &http.Transport{DialContext: on.Dialer(0)}}
		ts := memnet.StartHTTP(t, on, Guard(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "in") })))
		for host, code := range map[string]int{"": 200, "localhost:9": 200, "evil.example": 421, "10.1.2.3": 200} {
			r, err := http.NewRequestWithContext(t.Context(), "GET", ts.URL, nil)
			testenv.Check(t, err)
			r.Host = host
			res, err := web.Do(r)
			testenv.Check(t, err)
			body, err := io.ReadAll(res.Body)
			res.Body.Close()
			if err != nil || res.StatusCode != code || (string(body) == "in") != (code == 200) || res.Header.Get("X-Content-Type-Options") != "nosniff" {
				t.Errorf("Host %q: %d %q %v", host, res.StatusCode, body, err)
			}
		}
	})
}

// Goal: the model is served on the HTTP port, and not on the client port. Method:
// request its files on both.
func TestModel_OnTheHTTPPortAlone(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		res, _ := r.ask("GET", r.monitorURL("/model"), "")
		if p := res.Header.Get("Content-Security-Policy"); res.StatusCode == 200 && !strings.Contains(p, "'wasm-unsafe-eval'") {
			t.Errorf("/model has the policy %q", p)
		} else if res.StatusCode != 200 && res.StatusCode != 503 { // 503 if it is not built
			t.Errorf("/model: %d", res.StatusCode)
		}
		if res, _ := r.ask("GET", r.monitorURL("/web/shared/files.js"), ""); res.StatusCode != 200 || strings.Contains(res.Header.Get("Content-Security-Policy"), "unsafe") {
			t.Errorf("/web/shared/files.js: %d %v", res.StatusCode, res.Header)
		}
		for _, path := range []string{"/model", "/web/shared/files.js", "/built/model.wasm.gz"} {
			if res, _ := r.ask("GET", r.clientURL(path), ""); res.StatusCode != http.StatusNotFound {
				t.Errorf("the client port has %s: %d", path, res.StatusCode)
			}
		}
	})
}

// Goal: headers beyond the limit end the connection without an answer, or with 431.
// Method: one long header, below and above the limit; since the server leaves
// data unread, its answer may get lost.
func TestGuard_LongHeaders(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		for size, want := range map[int]bool{listen.HeaderBytesMax / 2: true, listen.HeaderBytesMax * 2: false} {
			c := r.dial()
			if _, err := io.WriteString(c, "GET /version HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nX-Long: "+strings.Repeat("x", size)+"\r\n\r\n"); err != nil {
				t.Fatal(err)
			}
			answer, _ := io.ReadAll(c)
			if got := strings.Contains(string(answer), "etcdserver"); got != want {
				t.Errorf("%d bytes of headers are answered %q", size, answer)
			}
		}
	})
}

// Goal: the address of the model works with a slash at its end. Method: follow the redirect.
func TestModel_WithASlash(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		if res, _ := r.ask("GET", r.monitorURL("/model/"), ""); res.Request.URL.Path != "/model" {
			t.Errorf("it ends at %s with %s", res.Request.URL, res.Status)
		}
	})
}

// Goal: a panic in a handler ends one connection and is logged; a panic below a health
// check is its result. Method: a handler that panics, and a node that does.
func TestGuard_PanicEndsOneRequest(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		ts := memnet.StartHTTP(t, r.net, r.s.guard.NewHTTP(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic("planted") })).Handler)
		if res, err := r.http.Get(ts.URL); err == nil {
			res.Body.Close()
			t.Errorf("a panic is answered %d", res.StatusCode)
		}
		r.node.change(func(n *fakeNode) { n.panics, n.status.Role = true, raft.Follower }) // a leader asks by itself
		if res, text := r.ask("GET", r.monitorURL("/health"), ""); res.StatusCode != 503 || !strings.Contains(text, "hit a bug") {
			t.Errorf("a panic below a health check is answered %d %s", res.StatusCode, text)
		}
		r.node.change(func(n *fakeNode) { n.panics = false })
		if res, _ := r.ask("GET", r.monitorURL("/health"), ""); res.StatusCode != 200 {
			t.Errorf("afterwards: %d", res.StatusCode)
		}
		if !strings.Contains(r.log.String(), "planted") {
			t.Error("the log does not tell")
		}
	})
}

// Goal: the binary contains the whole dashboard, and serves it on the HTTP port only.
// Method: request its parts on both ports; package page tests their contents.
func TestPage_SelfContained(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		for path, kind := range map[string]string{"/": "text/html", "/web/dashboard/live.js": "javascript",
			"/web/dashboard/live.css": "text/css", "/web/shared/icon.svg": "image/svg", "/cluster?once": "json"} {
			res, text := r.ask("GET", r.monitorURL(path), "")
			if res.StatusCode != 200 || !strings.Contains(res.Header.Get("Content-Type"), kind) || text == "" {
				t.Errorf("%s: %d %s", path, res.StatusCode, res.Header.Get("Content-Type"))
			}
			if res, _ := r.ask("GET", r.clientURL(path), ""); res.StatusCode != http.StatusNotFound {
				t.Errorf("the client port has %s: %d", path, res.StatusCode)
			}
		}
	})
}
