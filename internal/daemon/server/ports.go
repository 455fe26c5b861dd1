package server

import (
	"net/http"
	"strings"

	"veche/internal/service/api"
	"veche/internal/service/listen"
)

// peerRoutes returns what members ask each other at the peer port.
func (s *Server) peerRoutes() map[string]http.Handler {
	all, routes := s.clientRoutes(), map[string]http.Handler{}
	for _, pattern := range []string{"GET /veche/v1/status", "GET " + api.LookPath, "GET " + api.VisitsPath, "POST " + api.ChangePath, "POST " + api.TransferPath, laneRoute} {
		routes[pattern] = all[pattern]
	}
	return routes
}

// peerHandler returns what Config.Peer serves: peerRoutes, and those that the node adds for all members.
func (s *Server) peerHandler() http.Handler {
	mux := s.gate.NewMux(s.peerRoutes())
	if n, ok := s.cfg.Node.(interface {
		PeerRoutes() map[string]http.HandlerFunc
	}); ok {
		for pattern, h := range n.PeerRoutes() {
			mux.Handle(pattern, h)
		}
	}
	return mux
}

// monitorHandler returns what Config.HTTP serves. If clients have TLS, a plain port has only what
// probes and Prometheus ask for, open to all as in etcd. The dashboard and the events show keys, and
// a token would travel in clear text.
func (s *Server) monitorHandler() http.Handler {
	routes := s.monitor.Routes()
	guarded := s.gate.NewMux(routes)
	if s.cfg.Keys == nil && !s.cfg.ProbesOnly {
		return guarded
	}
	open := http.NewServeMux()
	for pattern, h := range routes {
		if listen.IsProbe(strings.TrimPrefix(pattern, "GET ")) {
			open.Handle(pattern, h)
		}
	}
	open.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "this address has no TLS, so it serves only metrics and probes; the dashboard needs an https:// address in --listen-http, or only loopback there if clients have no TLS", http.StatusForbidden)
	})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if listen.IsTLS(r) {
			guarded.ServeHTTP(w, r)
			return
		}
		open.ServeHTTP(w, r)
	})
}
