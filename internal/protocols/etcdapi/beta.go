package etcdapi

import (
	"net/http"
	"strings"
)

// WithBetaPaths serves requests below /v3beta/, where etcd 3.3 had the JSON gateway, as those
// below /v3/. next sees only the new path, so they need the same rights.
func WithBetaPaths(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if rest, found := strings.CutPrefix(r.URL.Path, "/v3beta/"); found {
			r = r.Clone(r.Context())
			r.URL.Path, r.URL.RawPath = "/v3/"+rest, ""
		}
		next.ServeHTTP(w, r)
	})
}
