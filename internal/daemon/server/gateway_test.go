package server

import (
	"bufio"
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"google.golang.org/grpc/test/bufconn"

	"veche/internal/dev/testenv"
	"veche/raft"
)

func b64(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }

// Goal: the gateway uses etcd's form of JSON. Method: requests as curl sends them,
// compared with whole answers.
func TestGateway_SpeaksEtcdsJSON(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		fault := func(code int, text string) string {
			return fmt.Sprintf(`{"error":%q,"code":%d,"message":%[1]q}`, text, code)
		}
		const head = `{"header":{"cluster_id":"72623859790382856","member_id":"161","revision":"`
		for _, c := range []struct {
			name, path, body string
			code             int
			want             string
		}{
			{"put", "/v3/kv/put", `{"key":"` + b64("a") + `","value":"` + b64("1") + `"}`, 200, head + `2","raft_term":"7"}}`},
			{"put with prev_kv", "/v3/kv/put", `{"key":"YQ==","value":"Mg==","prev_kv":true}`, 200,
				head + `3","raft_term":"7"},"prev_kv":{"key":"YQ==","create_revision":"2","mod_revision":"2","version":"1","value":"MQ=="}}`},
			{"camelCase, a number as text, a field from the future", "/v3/kv/range", `{"key":"YQ==","rangeEnd":"Yg==","limit":"5","quark":1}`, 200,
				head + `3","raft_term":"7"},"kvs":[{"key":"YQ==","create_revision":"2","mod_revision":"3","version":"2","value":"Mg=="}],"count":"1"}`},
			{"nothing there", "/v3/kv/range", `{"key":"eg=="}`, 200, head + `3","raft_term":"7"}}`},
			{"enumerations by name", "/v3/kv/txn", `{"compare":[{"key":"YQ==","target":"VALUE","result":"EQUAL","value":"Mg=="}],"success":[{"request_delete_range":{"key":"YQ=="}}]}`, 200,
				head + `4","raft_term":"7"},"succeeded":true,"responses":[{"response_delete_range":{"header":{"revision":"4"},"deleted":"1"}}]}`},
			{"an error", "/v3/kv/range", `{}`, 400, fault(3, "etcdserver: key is not provided")},
			{"a deep error", "/v3/kv/range", `{"key":"YQ==","revision":"99"}`, 400, fault(11, "etcdserver: mvcc: required revision is a future revision")},
			{"grant", "/v3/lease/grant", `{"ID":"5","TTL":"60"}`, 200, head + `4","raft_term":"7"},"ID":"5","TTL":"60"}`},
			{"keep alive", "/v3/lease/keepalive", `{"ID":"5"}`, 200, `{"result":` + head + `4","raft_term":"7"},"ID":"5","TTL":"60"}}`},
			{"keep alive several", "/v3/lease/keepalive", `{"ID":"5"}` + "\n" + `{"ID":7}`, 200,
				`{"result":` + head + `4","raft_term":"7"},"ID":"5","TTL":"60"}}` + "\n" + `{"result":` + head + `4","raft_term":"7"},"ID":"7"}}`},
			{"time to live", "/v3/lease/timetolive", `{"ID":"5","keys":true}`, 200, head + `4","raft_term":"7"},"ID":"5","TTL":"59","grantedTTL":"60"}`},
			{"leases", "/v3/kv/lease/leases", `{}`, 200, head + `4","raft_term":"7"},"leases":[{"ID":"5"}]}`},
			{"revoke", "/v3/kv/lease/revoke", `{"ID":"5"}`, 200, head + `4","raft_term":"7"}}`},
			{"no lease", "/v3/lease/revoke", `{"ID":"5"}`, 404, fault(5, "etcdserver: requested lease not found")},
			{"not implemented", "/v3/maintenance/downgrade", `{}`, 501, fault(12, "veche: etcdserverpb.Maintenance/Downgrade is not implemented yet; KV, Watch, Lease, Lock, Election, Auth, Cluster, Maintenance (without Downgrade) and grpc.health.v1.Health are")},
			{"unknown", "/v3/nothing", `{}`, 404, fault(5, "Not Found")},
		} {
			// curl -d sends this content type, and etcd's manual uses it.
			res, text := r.ask("POST", r.clientURL(c.path), c.body, "Content-Type", "application/x-www-form-urlencoded")
			// protojson adds spaces at random.
			got := strings.NewReplacer(`": `, `":`, `, "`, `,"`).Replace(strings.TrimSpace(text))
			if res.StatusCode != c.code || got != c.want {
				t.Errorf("%s:\ngot  %d %s\nwant %d %s", c.name, res.StatusCode, got, c.code, c.want)
			}
		}
	})
}

// Goal: the gateway accepts only POST, of limited size, and not from pages of other
// sites. Method: a table of wrong requests.
func TestGateway_Refuses(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		before := r.put("a", "1")
		put := `{"key":"YQ==","value":"Mg=="}`
		for _, c := range []struct {
			name, method, body string
			headers            []string
			code               int
			want               string
		}{
			{"GET", "GET", "", nil, 501, `"code":12`},
			{"PUT", "PUT", put, nil, 501, `"code":12`},
			{"broken JSON", "POST", `{"key":`, nil, 400, `"code":3`},
			{"not JSON", "POST", `key=a&value=b`, nil, 400, `"code":3`},
			{"too large, and says so", "POST", `{"key":"YQ==","value":"` + strings.Repeat("A", 3<<20) + `"}`, nil, 400, "etcdserver: request is too large"},
			{"a little too large", "POST", `{"key":"YQ==","value":"` + b64(strings.Repeat("A", DefaultRequestBytes)) + `"}`, nil, 400, "etcdserver: request is too large"},
			{"a page of another site", "POST", put, []string{"Sec-Fetch-Site", "cross-site"}, 403, "another site"},
			{"a page of a neighbour", "POST", put, []string{"Sec-Fetch-Site", "same-site"}, 403, "another site"},
			{"an old browser", "POST", put, []string{"Origin", "https://evil.example"}, 403, "another site"},
			{"a null origin", "POST", put, []string{"Origin", "null"}, 403, "another site"},
			{"a disguised method", "GET", put, []string{"X-HTTP-Method-Override", "POST"}, 501, `"code":12`},
			{"JSON as deep as a well", "POST", strings.Repeat(`{"success":[{"request_txn":`, 20000), nil, 400, `"code":3`},
		} {
			res, text := r.ask(c.method, r.clientURL("/v3/kv/put"), c.body, c.headers...)
			if res.StatusCode != c.code || !strings.Contains(text, c.want) {
				t.Errorf("%s: got %d %.300s, want %d with %s", c.name, res.StatusCode, text, c.code, c.want)
			}
		}
		if after := r.put("a", "3"); after != before+1 {
			t.Errorf("revision %d after the refusals, want %d: one of them was carried out", after, before+1)
		}
	})
}

// Goal: no request makes the gateway panic or answer anything but JSON with a code.
// Method: fuzzing of path and body.
func FuzzGatewayJSON(f *testing.F) {
	for _, s := range []string{`{}`, `{"key":"YQ=="}`, `{"compare":[{}],"success":[{"request_put":{}}]}`, `[`, `{"limit":"-1","key":"AA==","range_end":"AA=="}`, "\x00"} {
		f.Add(uint8(0), s)
		f.Add(uint8(3), s)
	}
	paths := []string{"/v3/kv/range", "/v3/kv/put", "/v3/kv/deleterange", "/v3/kv/txn", "/v3/kv/compaction", "/v3/maintenance/status", "/v3/cluster/member/list",
		"/v3/lock/unlock", "/v3/election/leader", "/v3/election/proclaim", "/v3/election/resign"}
	s, err := New(Config{Node: newFakeNode(), Self: testMember, Client: bufconn.Listen(1)})
	testenv.Check(f, err)
	served := make(chan error, 1)
	go func() { served <- s.Serve() }()
	f.Cleanup(func() { s.Stop(f.Context()); testenv.Check(f, <-served) })
	f.Fuzz(func(t *testing.T, which uint8, body string) {
		req, err := http.NewRequestWithContext(t.Context(), "POST", paths[int(which)%len(paths)], strings.NewReader(body))
		testenv.Check(t, err)
		w := &recorder{header: http.Header{}}
		s.clientHTTP.Handler.ServeHTTP(w, req)
		etcds := strings.Contains(w.body.String(), `"code":2`) // its elections answer so
		if w.code == 500 && !etcds || w.code == 0 || !strings.HasPrefix(strings.TrimSpace(w.body.String()), "{") {
			t.Errorf("%q is answered %d %q", body, w.code, w.body.String())
		}
	})
}

type recorder struct {
	header http.Header
	code   int
	body   strings.Builder
}

func (r *recorder) Header() http.Header { return r.header }
func (r *recorder) WriteHeader(code int) {
	if r.code == 0 {
		r.code = code
	}
}
func (r *recorder) Write(b []byte) (int, error) { r.WriteHeader(200); return r.body.Write(b) }

// Goal: a member's name is never served as markup. Method: a hostile name, and all
// pages that show names.
func TestGateway_HostileNames(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		hostile := "\"><script>alert(1)</script>\u202e\n"
		r.node.change(func(n *fakeNode) {
			n.status.Config.Members[1].Name = hostile
			n.status.Leader = 0xa2
			n.status.Role = raft.Follower
		})
		for _, url := range []string{r.monitorURL("/status"), r.monitorURL("/leader"), r.monitorURL("/metrics")} {
			if _, text := r.ask("GET", url, ""); strings.Contains(text, "<script>") {
				t.Errorf("%s hands out markup", url)
			}
		}
	})
}

// Goal: a watch in JSON is a stream of lines, takes any number of further requests, and
// ends with its client or with a request that cannot be read. Method: a request as curl
// sends it, and two whose bodies stay open.
func TestGateway_Watches(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		r.put("a", "1")
		for name, further := range map[string]string{
			"as curl": "",
			"open":    strings.Repeat(`{"cancel_request":{"watch_id":"9"}}`, 4000) + `{"progress_request":{}}`,
			"broken":  `{"progress_request"}`,
		} {
			create := strings.NewReader(`{"create_request":{"key":"YQ==","start_revision":"2"}}`)
			body, more := io.Pipe()
			from := io.Reader(create)
			if further != "" {
				from = io.MultiReader(create, body)
			}
			ctx, cancel := context.WithCancel(r.context())
			req, err := http.NewRequestWithContext(ctx, "POST", r.clientURL("/v3/watch"), from)
			testenv.Check(t, err)
			res, err := r.http.Do(req)
			testenv.Check(t, err)
			lines := bufio.NewScanner(res.Body)
			expect := func(want string) {
				t.Helper()
				if !lines.Scan() {
					t.Fatalf("%s: no more lines, %v", name, lines.Err())
				}
				got := strings.NewReplacer(`": `, `":`, `, "`, `,"`).Replace(lines.Text())
				if want = `{"result":{"header":{"cluster_id":"72623859790382856","member_id":"161","revision":` + want + `}}`; got != want {
					t.Errorf("%s:\ngot  %s\nwant %s", name, got, want)
				}
			}
			expect(`"2","raft_term":"7"},"created":true`)
			expect(`"2","raft_term":"7"},"events":[{"kv":{"key":"YQ==","create_revision":"2","mod_revision":"2","version":"1","value":"MQ=="}}]`)
			go func() { _, _ = io.WriteString(more, further) }()
			switch name {
			case "open":
				expect(`"2","raft_term":"7"},"watch_id":"-1"`)
			case "broken":
				if !lines.Scan() || !strings.Contains(lines.Text(), "cannot be decoded") {
					t.Errorf("a broken request is answered %s, %v", lines.Text(), lines.Err())
				}
			}
			cancel()
			_ = res.Body.Close()
			_ = more.Close()
		}
		for q, want := range map[string]int{`{"create_request":`: 400, `{"create_request":{"key":"YQ==","start_revision":"-1"}}`: 200} {
			if res, text := r.ask("POST", r.clientURL("/v3/watch"), q); res.StatusCode != want {
				t.Errorf("%s ends with %s, %s", q, res.Status, text)
			}
		}
		r.idle()
	})
}

// Goal: a body is served whichever of its reads takes it beyond the memory that it has at first.
// Method: puts of many lengths around that.
func TestGateway_ServesBodiesOfAnyLength(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		for n := 2000; n < 16_000; n += 250 {
			body := `{"key":"YQ==","value":"` + b64(strings.Repeat("v", n)) + `"}`
			if res, text := r.ask("POST", r.clientURL("/v3/kv/put"), body); res.StatusCode != 200 {
				t.Errorf("a body of %d bytes: %s", len(body), text)
			}
		}
	})
}

// Goal: a stream whose message breaks off is refused, although its end races with the refusal.
// Method: many such requests at a time.
func TestGateway_RefusesBrokenStreams(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		var clients sync.WaitGroup
		for _, path := range slices.Repeat([]string{"/v3/watch", "/v3/lease/keepalive"}, 4) {
			clients.Go(func() {
				for range 100 {
					if res, text := r.ask("POST", r.clientURL(path), `{"ID":`); res.StatusCode != 400 || !strings.Contains(text, "cannot be decoded") {
						t.Errorf("%s ends with %s, %s", path, res.Status, text)
					}
				}
			})
		}
		clients.Wait()
	})
}
