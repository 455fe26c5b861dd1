package listen

import (
	"context"
	"log"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"

	"veche/internal/service/api"
	"veche/internal/service/auth"
	"veche/internal/sys/secure"
)

// A Guard makes the HTTP servers of a member.
type Guard struct {
	HostNames []string     // that requests may address; see hostAllowed
	Origins   []string     // of the pages that may use this server; see allowOrigin
	Keys      *secure.Keys // of the ports for clients; nil without TLS
	Gate      *auth.Gate
	Log       *slog.Logger
	Panicked  func(key, value string, p any) // receives the panic of a request, and its path

	refused atomic.Uint64
}

// Refused returns the number of requests that were refused for their host name.
func (g *Guard) Refused() uint64 { return g.refused.Load() }

// NewHTTP returns an HTTP server with this package's limits.
func (g *Guard) NewHTTP(h http.Handler) *http.Server {
	return &http.Server{
		Handler:           g.guard(h),
		ReadHeaderTimeout: HTTPHeaderMax,
		ReadTimeout:       HTTPHeaderMax + BodyMax, // handlers of large bodies remove it; for writes see Conn.Write
		IdleTimeout:       IdleMax,
		MaxHeaderBytes:    HeaderBytesMax,
		ErrorLog:          debugLog(g.Log),
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			if m, ok := c.(*Conn); ok {
				return auth.NewContext(context.WithValue(ctx, connKey{}, m), &m.From)
			}
			return ctx
		},
	}
}

// ConnOfRequest returns the connection of a request over HTTP, or nil if it is of no Mux.
func ConnOfRequest(r *http.Request) *Conn { return connOf(r.Context()) }

// guard refuses requests for foreign host names, sets the security headers, and limits
// a panic to its request.
//
// Checking the host name prevents DNS rebinding: a page of evil.example may point its
// own name at 127.0.0.1, and the browser then mistakes this server for evil.example.
func (g *Guard) guard(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer func() {
			p := recover()
			if p == nil {
				return
			}
			if p == http.ErrAbortHandler {
				panic(p) // net/http's way to abort a connection
			}
			g.Panicked("path", r.URL.Path, p)
			panic(http.ErrAbortHandler)
		}()
		setSecurityHeaders(w.Header())
		if !g.goodHost(r) {
			g.refused.Add(1)
			refuseHost(w, r, "; use its address, or allow that name with --http-hosts")
			return
		}
		if g.allowOrigin(w, r) {
			return
		}
		if c := connOf(r.Context()); c != nil && !strings.HasPrefix(r.URL.Path, "/v3") {
			c.Admit(true) // all is for probes and operators, except etcd's API, which decides by itself
		}
		next.ServeHTTP(w, g.Gate.IdentifyHTTP(r))
	})
}

// GuardPages adds the same headers and the same check to the pages of another listener.
func GuardPages(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		setSecurityHeaders(w.Header())
		if !hostAllowed(r, nil) {
			refuseHost(w, r, "; use its address")
			return
		}
		next.ServeHTTP(w, r)
	})
}

// setSecurityHeaders sets the headers that keep a browser from helping an attacker.
func setSecurityHeaders(h http.Header) {
	h.Set("Content-Security-Policy", "default-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("X-Frame-Options", "DENY")
}

func refuseHost(w http.ResponseWriter, r *http.Request, advice string) {
	w.Header().Set("Connection", "close")
	http.Error(w, "this server does not answer for the host "+strings.ToValidUTF8(api.CleanName(r.Host), "?")+advice, http.StatusMisdirectedRequest)
}

// probes are the paths that monitors and load balancers request, under any name, and those
// below them. Their answers hold nothing worth an attack.
var probes = []string{"/health", "/livez", "/readyz", "/version", "/metrics", "/leader"}

// IsProbe reports whether a path is one that monitors and load balancers request.
func IsProbe(path string) bool {
	return slices.ContainsFunc(probes, func(p string) bool { return path == p || strings.HasPrefix(path, p+"/") })
}

// hostAllowed reports whether a request may be answered: it is a probe, or its host is
// an address, a name of loopback, or one of names, in which *.example.com means all
// names below example.com. An address is safe, since no DNS record leads a browser to
// send it. A request without Host (an HTTP/1.0 check of a load balancer) comes from no
// browser.
func hostAllowed(r *http.Request, names []string) bool {
	if r.Host == "" || r.Method == http.MethodGet && IsProbe(r.URL.Path) {
		return true
	}
	host := r.Host
	if h, _, err := net.SplitHostPort(host); err == nil {
		host = h
	}
	host = strings.TrimSuffix(strings.ToLower(strings.Trim(host, "[]")), ".")
	if _, err := netip.ParseAddr(host); err == nil || host == "localhost" || strings.HasSuffix(host, ".localhost") {
		return true
	}
	return slices.ContainsFunc(names, func(name string) bool {
		name = strings.ToLower(name)
		if below, wild := strings.CutPrefix(name, "*"); wild && strings.HasPrefix(below, ".") {
			return strings.HasSuffix(host, below)
		}
		return name == host
	})
}

// debugLog returns a logger for net/http's own messages, mostly failed handshakes of
// unknown clients, at the lowest level.
func debugLog(l *slog.Logger) *log.Logger { return slog.NewLogLogger(l.Handler(), slog.LevelDebug) }
