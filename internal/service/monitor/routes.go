package monitor

import (
	"net/http"

	"veche/internal/service/api"
	"veche/internal/service/page"
)

// ClientRoutes returns what the client port has: health, metrics, and the data of dashboards.
func (s *Monitor) ClientRoutes() map[string]http.Handler {
	routes := s.healthRoutes()
	routes["GET "+api.LookPath] = http.HandlerFunc(s.serveLook)
	routes["GET "+api.VisitsPath] = http.HandlerFunc(s.serveVisits)
	return routes
}

// Routes returns what the port for people and monitors has: the dashboard, events, metrics and health.
func (s *Monitor) Routes() map[string]http.Handler {
	routes := s.healthRoutes()
	routes["GET /leader"] = http.HandlerFunc(s.serveLeader)
	routes["GET /status"] = http.HandlerFunc(s.serveStatus)
	routes["GET /events"] = http.HandlerFunc(s.serveEvents)
	routes["GET /cluster"] = s.dashboard
	routes["GET /zookeeper/nodes"] = http.HandlerFunc(s.serveNodes)
	routes["GET /zookeeper/sessions"] = http.HandlerFunc(s.serveSessions)
	pages := page.Handler()
	for _, path := range []string{"/{$}", "/replay.html", "/model", "/model/{$}", "/web/", "/built/"} {
		routes["GET "+path] = pages
	}
	routes["GET /model/{$}"] = http.RedirectHandler("/model", http.StatusMovedPermanently)
	return routes
}

// healthRoutes returns what both ports have.
func (s *Monitor) healthRoutes() map[string]http.Handler {
	routes := map[string]http.Handler{
		"GET /health":          http.HandlerFunc(s.serveHealth),
		"GET /version":         http.HandlerFunc(s.serveVersion),
		"GET /veche/v1/status": http.HandlerFunc(s.serveStatus),
		"GET /metrics":         s.metrics.handler(),
	}
	s.addChecks(routes, "livez", checkLive)
	s.addChecks(routes, "readyz", checks...)
	return routes
}
