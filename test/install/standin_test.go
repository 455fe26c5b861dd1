//go:build install

package install

import (
	"crypto/sha256"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"maps"
	"net/http"
	"net/http/cgi"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"veche/internal/dev/testpki"
)

const (
	repository = "Team/veche" // a registry refuses capitals
	token      = "a-token"
)

// standIn is one web server with TLS that stands in for GitHub, its registry, PyPI and Hex.
type standIn struct {
	*httptest.Server
	mux       *http.ServeMux
	dir       string // has the git repository, and the file of the certificate's authority
	authority string

	mu        sync.Mutex
	failing   string // the method and the beginning of the path of requests that fail
	releases  int    // how many were created
	published bool
	latest    bool // whether the release was published as the latest
	notes     string
	lookups   int // of the draft
	assets    map[string][]byte
	blobs     map[string][]byte // of the registry, by digest; manifests also by tag
	hex       [][]byte
}

func newStandIn(t *testing.T) *standIn {
	s := &standIn{mux: http.NewServeMux(), dir: openDir(t), assets: map[string][]byte{}, blobs: map[string][]byte{}}
	s.Server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if s.fails(r) {
			http.Error(w, "the test makes this fail", http.StatusForbidden)
			return
		}
		s.mux.ServeHTTP(w, r)
	}))
	authority := testpki.New(t, testpki.Cfssl)
	s.authority = filepath.Join(s.dir, "authority.pem") // where every user can read it
	must(t, os.WriteFile(s.authority, []byte(read(t, authority.File, "")), 0o644))
	s.TLS = &tls.Config{Certificates: []tls.Certificate{authority.Issue("localhost", testpki.Server, "localhost").TLS}}
	s.Config.ErrorLog = log.New(io.Discard, "", 0) // some clients must refuse the certificate
	s.StartTLS()
	t.Cleanup(s.Close)
	s.URL = strings.Replace(s.URL, "127.0.0.1", "localhost", 1)
	git, err := exec.LookPath("git")
	must(t, err)
	s.mux.Handle("/"+repository+".git/", &cgi.Handler{Path: git, Args: []string{"http-backend"},
		Env: []string{"GIT_PROJECT_ROOT=" + s.dir, "GIT_HTTP_EXPORT_ALL=1", "REMOTE_USER=owner"}})
	s.serveReleases()
	s.serveRegistry()
	s.serveIndexes()
	return s
}

func (s *standIn) host() string { return strings.TrimPrefix(s.URL, "https://") }

// locked runs a function while no request changes the stand-in.
func (s *standIn) locked(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

func (s *standIn) fail(request string) { s.locked(func() { s.failing = request }) }

func (s *standIn) fails(r *http.Request) (fails bool) {
	s.locked(func() { fails = s.failing != "" && strings.HasPrefix(r.Method+" "+r.URL.RequestURI(), s.failing) })
	return fails
}

// handle adds a handler that gets the request's body, and runs locked. If it is guarded, it needs the token.
func (s *standIn) handle(pattern string, guarded bool, f func(http.ResponseWriter, *http.Request, []byte)) {
	s.mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		_, password, _ := r.BasicAuth()
		if err != nil || guarded && password != token && !strings.HasSuffix(r.Header.Get("Authorization"), token) {
			w.Header().Set("WWW-Authenticate", `Basic realm="test"`)
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		s.locked(func() { f(w, r, body) })
	})
}

// serveReleases serves one release as GitHub does. A draft has no downloads, and is not found by its tag.
// Every other lookup misses the draft, as if it had reached a replica that lags.
func (s *standIn) serveReleases() {
	const api = "/api/v3/repos/" + repository + "/releases"
	release := func() map[string]any {
		assets := []any{}
		for name := range s.assets {
			assets = append(assets, map[string]any{"name": name, "url": s.URL + api + "/assets/" + name})
		}
		return map[string]any{"id": 1, "tag_name": version, "draft": !s.published, "assets": assets,
			"url": s.URL + api + "/1", "upload_url": s.URL + "/upload{?name,label}"}
	}
	answer := func(w http.ResponseWriter, value any) {
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(value)
	}
	s.handle("GET "+api, true, func(w http.ResponseWriter, _ *http.Request, _ []byte) {
		answer(w, slices.Repeat([]any{release()}, s.releases))
	})
	s.handle("POST "+api, true, func(w http.ResponseWriter, _ *http.Request, body []byte) {
		s.releases++
		s.published = !strings.Contains(string(body), `"draft":true`)
		var created struct{ Body string }
		_ = json.Unmarshal(body, &created)
		s.notes = created.Body
		answer(w, release())
	})
	s.handle("GET "+api+"/tags/"+version, true, func(w http.ResponseWriter, _ *http.Request, _ []byte) {
		if !s.published {
			w.WriteHeader(http.StatusNotFound)
		}
		answer(w, release())
	})
	s.handle("POST /api/graphql", true, func(w http.ResponseWriter, _ *http.Request, _ []byte) {
		if s.lookups++; s.lookups%2 == 1 {
			_, _ = io.WriteString(w, `{"data":{"repository":{"release":null}}}`)
			return
		}
		_, _ = fmt.Fprintf(w, `{"data":{"repository":{"release":{"databaseId":1,"isDraft":%t}}}}`, !s.published)
	})
	s.handle(api+"/1", true, func(w http.ResponseWriter, _ *http.Request, body []byte) {
		s.published = s.published || strings.Contains(string(body), `"draft":false`)
		s.latest = s.latest || strings.Contains(string(body), `"make_latest":"true"`)
		answer(w, release())
	})
	s.handle("DELETE "+api+"/assets/{name}", true, func(w http.ResponseWriter, r *http.Request, _ []byte) {
		delete(s.assets, r.PathValue("name"))
		w.WriteHeader(http.StatusNoContent)
	})
	s.handle("POST /upload", true, func(w http.ResponseWriter, r *http.Request, body []byte) {
		if name := r.URL.Query().Get("name"); s.published || s.assets[name] != nil {
			w.WriteHeader(http.StatusUnprocessableEntity)
		} else {
			s.assets[name] = body
		}
		answer(w, map[string]any{})
	})
	const downloads = "/" + repository + "/releases/download/" + version
	const latest = "GET /" + repository + "/releases/latest/download/{name}"
	s.handle(latest, false, func(w http.ResponseWriter, r *http.Request, _ []byte) {
		if !s.latest {
			http.NotFound(w, r)
			return
		}
		http.Redirect(w, r, downloads+"/"+r.PathValue("name"), http.StatusFound)
	})
	s.mux.HandleFunc("GET "+downloads+"/{name}", func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, s.URL+"/objects/"+r.PathValue("name")+"?signed=a%2Fb", http.StatusFound)
	})
	s.mux.HandleFunc("GET /objects/{name}", func(w http.ResponseWriter, r *http.Request) {
		if file := s.download(r.PathValue("name")); file == nil || r.URL.RawQuery != "signed=a%2Fb" {
			http.NotFound(w, r)
		} else {
			_, _ = w.Write(file)
		}
	})
}

// download returns a file of the release, once that is published.
func (s *standIn) download(name string) (file []byte) {
	s.locked(func() {
		if s.published {
			file = s.assets[name]
		}
	})
	return file
}

// serveRegistry takes a push as in OCI's specification of distribution.
func (s *standIn) serveRegistry() {
	image := "/v2/" + strings.ToLower(repository)
	keep := func(data []byte) string {
		digest := fmt.Sprintf("sha256:%x", sha256.Sum256(data))
		s.blobs[digest] = data
		return digest
	}
	s.handle("/v2/{$}", true, func(http.ResponseWriter, *http.Request, []byte) {})
	s.handle(image+"/blobs/uploads/", true, func(w http.ResponseWriter, r *http.Request, body []byte) {
		keep(body)
		w.Header().Set("Location", image+"/blobs/uploads/1")
		w.WriteHeader(map[bool]int{true: http.StatusCreated, false: http.StatusAccepted}[r.Method == http.MethodPut])
	})
	s.handle("PUT "+image+"/manifests/{tag}", true, func(w http.ResponseWriter, r *http.Request, body []byte) {
		s.blobs[r.PathValue("tag")] = s.blobs[keep(body)]
		w.WriteHeader(http.StatusCreated)
	})
}

// serveIndexes takes packages as Hex does, and lists the release's wheels as PyPI does.
func (s *standIn) serveIndexes() {
	const releases = "/hex/packages/veche/releases"
	s.handle("GET "+releases+"/0.1.0", false, func(w http.ResponseWriter, r *http.Request, _ []byte) {
		if len(s.hex) == 0 {
			http.NotFound(w, r)
			return
		}
		_, _ = fmt.Fprintf(w, `{"checksum":"%x"}`, sha256.Sum256(s.hex[0]))
	})
	s.handle("POST "+releases, true, func(w http.ResponseWriter, _ *http.Request, body []byte) {
		s.hex = append(s.hex, body)
		w.WriteHeader(http.StatusCreated)
	})
	s.handle("GET /simple/veche/", false, func(w http.ResponseWriter, _ *http.Request, _ []byte) {
		_, _ = fmt.Fprintln(w, "<!DOCTYPE html>")
		for _, name := range slices.Sorted(maps.Keys(s.assets)) {
			if strings.HasSuffix(name, ".whl") {
				_, _ = fmt.Fprintf(w, `<a href="/objects/%s?signed=a%%2Fb">%[1]s</a>`, name)
			}
		}
	})
}

// openDir returns a temporary directory that every user can read.
func openDir(t *testing.T) string {
	dir, err := os.MkdirTemp("", "veche-install-")
	must(t, err)
	t.Cleanup(func() { must(t, os.RemoveAll(dir)) })
	must(t, os.Chmod(dir, 0o755))
	return dir
}
