package monitor

import (
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"veche/internal/service"
	"veche/internal/service/api"
)

// Metrics that exist for etcd's dashboards and alerts, and would not otherwise. There is no
// etcd_disk_backend_commit_duration_seconds: each write goes to the log alone.

// etcdMetrics are those that the server counts itself.
type etcdMetrics struct {
	roundTrips  *prometheus.HistogramVec
	checksTotal *prometheus.CounterVec
	checkResult *prometheus.GaugeVec
	healthy     prometheus.Counter
	unhealthy   prometheus.Counter
}

func newEtcdMetrics(r prometheus.Registerer) etcdMetrics {
	m := etcdMetrics{
		roundTrips: prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: "etcd_network_peer_round_trip_time_seconds",
			Help: "Smoothed time of a message to the peer and back, observed every 5 seconds by the leader.", Buckets: prometheus.ExponentialBuckets(0.0001, 2, 16)}, []string{"To"}),
		checksTotal: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "etcd_server_healthchecks_total",
			Help: "Checks of /livez and /readyz, by result."}, []string{"type", "name", "status"}),
		checkResult: prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "etcd_server_healthcheck",
			Help: "1 when the last check succeeded."}, []string{"type", "name"}),
		healthy: prometheus.NewCounter(prometheus.CounterOpts{Name: "etcd_server_health_success",
			Help: "Requests of /health that found the member healthy."}),
		unhealthy: prometheus.NewCounter(prometheus.CounterOpts{Name: "etcd_server_health_failures",
			Help: "Requests of /health that found the member unhealthy."}),
	}
	r.MustRegister(m.roundTrips, m.checksTotal, m.checkResult, m.healthy, m.unhealthy)
	return m
}

// declareCheck starts the counters of a check at 0.
func (m *etcdMetrics) declareCheck(kind, name string) {
	m.checksTotal.WithLabelValues(kind, name, "success")
	m.checksTotal.WithLabelValues(kind, name, "error")
}

// check counts a check of /livez or /readyz.
func (m *etcdMetrics) check(kind, name string, succeeded bool) {
	status := "error"
	if succeeded {
		status = "success"
	}
	m.checksTotal.WithLabelValues(kind, name, status).Inc()
	m.checkResult.WithLabelValues(kind, name).Set(bit(succeeded))
}

// ObserveRoundTrips observes the round trips to all peers.
func (s *Monitor) ObserveRoundTrips() {
	for _, q := range s.cfg.Service.State().Peers {
		if q.RoundTrip > 0 {
			s.metrics.roundTrips.WithLabelValues(strconv.FormatUint(uint64(q.ID), 16)).Observe(time.Duration(q.RoundTrip).Seconds())
		}
	}
}

// Run observes round trips every roundTripEvery, until Config.Running ends.
func (s *Monitor) Run() {
	t := time.NewTicker(roundTripEvery)
	defer t.Stop()
	for {
		select {
		case <-t.C:
			s.ObserveRoundTrips()
		case <-s.cfg.Running.Done():
			return
		}
	}
}

// etcd sends the metrics of the store and of this member that only etcd's dashboards need.
func (g gatherer) etcd(s *Monitor, f *service.StoreFigures, o *service.Stats) {
	g.gauge("etcd_server_id", "1 for this member's id.", 1, "server_id", api.ID(s.cfg.Member.Self).String())
	g.gauge("etcd_server_version", "1 for the version of etcd's API that this server has.", 1, "server_version", api.EtcdVersion)
	g.gauge("etcd_cluster_version", "1 for the version of etcd's API that the cluster has.", 1, "cluster_version", strings.TrimSuffix(api.EtcdClusterVersion, ".0"))
	g.gauge("etcd_mvcc_db_total_size_in_use_in_bytes", "The same as etcd_mvcc_db_total_size_in_bytes: nothing is allocated in advance.", float64(f.Size))
	g.gauge("etcd_debugging_auth_revision", "Number of changes of users and roles, from 1 on.", float64(s.cfg.Service.Auth().Revision))
	g.gauge("etcd_debugging_mvcc_keys_total", "Keys that exist.", float64(f.Keys))
	for _, c := range []struct {
		name, help string
		n          uint64
	}{
		{"etcd_mvcc_put_total", "Puts of all clients.", o.Puts},
		{"etcd_mvcc_delete_total", "Deletes of all clients.", o.Deletes},
		{"etcd_mvcc_range_total", "Reads of this member's clients.", o.Ranges},
		{"etcd_mvcc_txn_total", "Transactions of more than one operation.", o.Txns},
		{"etcd_debugging_lease_granted_total", "Leases that were granted.", o.Granted},
		{"etcd_debugging_lease_revoked_total", "Leases that were revoked or have expired.", o.Revoked},
		{"etcd_debugging_lease_renewed_total", "Renewals of leases.", o.Renewed},
		{"etcd_debugging_server_lease_expired_total", "Leases that have expired.", o.Expired},
	} {
		g.counter(c.name, c.help, float64(c.n))
	}
	g.gauge("etcd_debugging_mvcc_watch_stream_total", "Streams of watches.", float64(o.WatchStreams))
	g.counter("etcd_debugging_mvcc_events_total", "Events that were sent to watches.", float64(o.Events))
	n := s.cfg.Client.Stats()
	g.counter("etcd_network_client_grpc_sent_bytes_total", "Bytes sent to clients over gRPC.", float64(n.Sent))
	g.counter("etcd_network_client_grpc_received_bytes_total", "Bytes received from clients over gRPC.", float64(n.Received))
}
