package listen

import (
	"context"
	"net"
	"net/http"
	"slices"
	"strings"

	"veche/internal/sys/secure"
)

type connKey struct{}

// connOf returns the connection of a request, or nil if it is of no Mux.
func connOf(ctx context.Context) *Conn {
	c, _ := ctx.Value(connKey{}).(*Conn)
	return c
}

// IsTLS reports whether a request has arrived over TLS.
func IsTLS(r *http.Request) bool {
	c := connOf(r.Context())
	if c == nil {
		return false
	}
	_, secured := c.Conn.(*secure.Conn)
	return secured
}

// goodHost reports whether a request may be answered under its host name. No browser reaches a
// unix socket. With etcd's certificates TLS admits every name, as in etcd: a browser compares it
// with the certificate.
func (g *Guard) goodHost(r *http.Request) bool {
	_, socket := r.Context().Value(http.LocalAddrContextKey).(*net.UnixAddr)
	return hostAllowed(r, g.HostNames) || slices.Contains(g.HostNames, "*") || socket ||
		IsTLS(r) && !g.Keys.HasRoles() || hostAllowed(r, g.Keys.Hosts())
}

// allowOrigin lets a page of one of g.Origins use this server (CORS). It reports whether it has
// answered the request, which then was the browser's question whether it may.
func (g *Guard) allowOrigin(w http.ResponseWriter, r *http.Request) (answered bool) {
	if len(g.Origins) == 0 {
		return false
	}
	h := w.Header()
	h.Add("Vary", "Origin")
	origin := r.Header.Get("Origin")
	switch {
	case slices.Contains(g.Origins, "*"):
		origin = "*"
	case !slices.ContainsFunc(g.Origins, func(o string) bool { return strings.EqualFold(o, origin) }):
		return false
	}
	h.Set("Access-Control-Allow-Origin", origin)
	h.Set("Access-Control-Allow-Methods", "GET, POST, OPTIONS")
	h.Set("Access-Control-Allow-Headers", "Accept, Authorization, Content-Type")
	r.Header.Del("Origin") // from here on it counts as the request of a program
	r.Header.Del("Sec-Fetch-Site")
	return r.Method == http.MethodOptions
}
