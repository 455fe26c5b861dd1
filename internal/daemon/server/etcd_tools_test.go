package server

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/metadata"

	"veche/internal/dev/testenv"
	"veche/internal/sys/secure"
)

// Goal: /v3beta/ is /v3/, with the same rights. Method: each role asks for a read, a write and a
// path with a right of its own, below both.
func TestGateway_BetaPathsHaveTheSameRights(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, ring := newSecureRig(t, nil)
		var codes []int
		for _, role := range []secure.Role{secure.Reader, secure.Writer} {
			conn, web := r.clients(ring.keys(role, "c-"+role.String()))
			defer func() { _ = conn.Close(); web.CloseIdleConnections() }()
			for _, path := range []string{"kv/range", "kv/put", "lease/keepalive"} {
				ask := func(prefix string) int {
					res, err := web.Post(r.clientURL(prefix+path), "application/json", strings.NewReader(`{"key": "YQ=="}`))
					testenv.Check(t, err)
					defer res.Body.Close()
					return res.StatusCode
				}
				code := ask("/v3beta/")
				if codes = append(codes, code); code != ask("/v3/") {
					t.Errorf("%v gets %d for %s only below /v3beta/", role, code, path)
				}
			}
		}
		if ok, no := http.StatusOK, http.StatusForbidden; !slices.Equal(codes, []int{ok, no, no, ok, ok, ok}) {
			t.Errorf("the codes are %v", codes)
		}
	})
}

// Goal: requests are counted by the version that their client names, and no client adds series.
// Method: requests with a version, without, and with other text.
func TestMetrics_ClientRequests(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		for _, version := range []string{"3.5", "3.5", "3.7", "any\"thing"} {
			if _, err := r.kv.Range(metadata.AppendToOutgoingContext(r.context(), "client-api-version", version), &pb.RangeRequest{Key: []byte("a")}); err != nil {
				t.Fatal(err)
			}
		}
		w := r.watch(r.context())
		w.create(&pb.WatchCreateRequest{Key: []byte("a")})
		w.expect("0@1 created")
		_, text := r.ask("GET", r.clientURL("/metrics"), "")
		var got []string
		for line := range strings.Lines(text) {
			if series, found := strings.CutPrefix(line, "etcd_server_client_requests_total{client_api_version="); found && !strings.HasSuffix(line, " 0\n") {
				got = append(got, strings.TrimSpace(series))
			}
		}
		if want := []string{`"3.5",type="unary"} 2`, `"3.7",type="unary"} 1`, `"unknown",type="stream"} 1`, `"unknown",type="unary"} 1`}; !slices.Equal(got, want) {
			t.Errorf("got %q", got)
		}
	})
}
