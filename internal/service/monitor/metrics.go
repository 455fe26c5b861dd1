package monitor

import (
	"net/http"
	"slices"
	"strconv"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"veche/internal/service"
	"veche/raft"
)

// metrics are those that the server counts itself. The collector reads all others when
// they are requested.
type metrics struct {
	registry *prometheus.Registry
	etcdMetrics
}

func newMetrics(s *Monitor) *metrics {
	m := &metrics{registry: prometheus.NewRegistry()}
	m.registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		&collector{s: s})
	m.etcdMetrics = newEtcdMetrics(m.registry)
	for _, c := range s.cfg.Collectors {
		m.registry.MustRegister(c)
	}
	return m
}

func (m *metrics) handler() http.Handler {
	return promhttp.HandlerFor(m.registry, promhttp.HandlerOpts{MaxRequestsInFlight: ScrapesMax}) // clients should poll at intervals
}

// collector reads the metrics that other parts keep.
type collector struct{ s *Monitor }

// Describe sends nothing, since the members, and so the metrics, may change.
func (c *collector) Describe(chan<- *prometheus.Desc) {}

func (c *collector) Collect(out chan<- prometheus.Metric) {
	g := gatherer{out: out}
	st := c.s.cfg.Service.State()
	g.member(&st)
	g.leader(&st)
	g.progress(&st)
	g.journal(c.s.cfg.Journal)
	g.ports(c.s)
	g.limits(c.s)
	g.host(&st)
	n := c.s.cfg.Service.Stats()
	g.gauge("etcd_server_proposals_pending", "Writes of this member's clients that are not committed yet.", float64(n.Pending))
	g.counter("etcd_server_proposals_failed_total", "Writes that ended without an answer from the state machine.", float64(n.ProposalsFailed))
	g.counter("etcd_server_read_indexes_failed_total", "Linearizable reads that ended in an error.", float64(n.ReadsFailed))
	g.counter("veche_server_panics_total", "Requests that panicked.", float64(c.s.cfg.Panics.Count()))
	g.gauge("etcd_debugging_mvcc_watcher_total", "Watches of clients, also those for a lock.", float64(n.Watchers))
	g.gauge("etcd_debugging_mvcc_slow_watcher_total", "Watches that read past changes, since they began there or their client is slow.", float64(n.SlowWatchers))
	g.space(c.s.cfg.Service.Space())
	g.values(c.s.cfg.Service.ValueHealth())
	g.zooKeeper(c.s.zooKeeperReport())
	g.certificates(c.s.validities())
	g.zooKeeperPort(c.s.cfg.ZooKeeper)
	f := c.s.cfg.Service.StoreFigures()
	g.gauge("etcd_mvcc_db_total_size_in_bytes", "Size of all versions of all keys, in memory and on disk.", float64(f.Size))
	g.gauge("veche_store_large_bytes", "The part of etcd_mvcc_db_total_size_in_bytes that is values of more than 256 bytes, which may be on disk.", float64(f.LargeSize))
	g.gauge("etcd_debugging_mvcc_current_revision", "Revision of the newest change.", float64(f.Revision))
	g.gauge("etcd_debugging_mvcc_compact_revision", "Oldest revision that can be read.", float64(f.CompactRevision))
	g.gauge("veche_store_history_bytes", "The part of etcd_mvcc_db_total_size_in_bytes that a compaction would free.", float64(f.HistorySize))
	g.gauge("veche_store_keys", "Keys that exist.", float64(f.Keys))
	g.gauge("veche_store_leases", "Leases that exist.", float64(f.Leases))
	g.etcd(c.s, &f, &n)
}

type gatherer struct{ out chan<- prometheus.Metric }

func (g gatherer) send(kind prometheus.ValueType, name, help string, v float64, labels ...string) {
	var names, values []string
	for i := 0; i+1 < len(labels); i += 2 {
		names, values = append(names, labels[i]), append(values, labels[i+1])
	}
	g.out <- prometheus.MustNewConstMetric(prometheus.NewDesc(name, help, names, nil), kind, v, values...)
}

func (g gatherer) gauge(name, help string, v float64, labels ...string) {
	g.send(prometheus.GaugeValue, name, help, v, labels...)
}

func (g gatherer) counter(name, help string, v float64, labels ...string) {
	g.send(prometheus.CounterValue, name, help, v, labels...)
}

func (g gatherer) member(st *service.State) {
	g.gauge("etcd_server_has_leader", "1 when a leader is known.", bit(st.KnownLeader() != 0))
	g.gauge("etcd_server_is_leader", "1 when this member leads.", bit(st.Role == raft.Leader))
	g.gauge("etcd_server_proposals_committed_total", "Index up to which the log is committed.", float64(st.Commit))
	g.gauge("etcd_server_proposals_applied_total", "Index up to which the log is applied.", float64(st.Applied))
	g.gauge("etcd_server_is_learner", "1 when this member is a learner.", bit(st.IsLearner(st.Self)))
	g.gauge("veche_raft_term", "Term of this member.", float64(st.Term))
	g.gauge("veche_raft_role", "1 for this member's current role.", 1, "role", roleName(st.Role))
	g.gauge("veche_raft_leader_confirmed", "1 when this member leads and a majority confirmed it recently.", bit(st.Confirmed))
	g.gauge("veche_raft_last_index", "Last entry of the log.", float64(st.LastIndex))
	g.gauge("veche_raft_persisted_index", "Last entry that is durable here.", float64(st.Persisted))
	g.gauge("veche_raft_log_bytes", "Size of the retained log.", float64(st.LogBytes))
	g.gauge("veche_raft_log_bytes_max", "Size of the log beyond which writes are refused.", float64(st.LogBytesMax))
	g.gauge("veche_raft_uncommitted_bytes",
		"Size of the uncommitted entries on a leader; 0 on other members.",
		float64(st.Uncommitted))
	g.counter("veche_raft_elections_total", "Elections that this member has started.", float64(st.Elections))
	g.gauge("veche_raft_fault", "1 when the group has halted because an invariant is broken.", bit(st.HaltReason() != ""))
	g.gauge("veche_raft_admitted", "1 when this member may vote and acknowledge.", bit(st.Standing == raft.Admitted))
	g.gauge("veche_raft_damaged",
		"1 when the disk has lost entries, so that this member does not count towards the quorum.",
		bit(st.Standing == raft.Damaged))
	g.gauge("veche_raft_removed", "1 when this member was removed from the cluster.", bit(st.Removed))
	g.gauge("veche_raft_level", "Feature level of the cluster: the lowest of all members' programs.", float64(st.Level))
	g.gauge("veche_raft_joint", "1 while the voters change from one set to another.", bit(len(st.Config.Outgoing) > 0))
	g.gauge("veche_raft_lease", "1 when this member may answer reads by itself.", bit(st.HasLease()))
	g.gauge("veche_raft_election_timeout_seconds", "Smallest election timeout in force.", seconds(raft.Time(st.ElectionMin)))
	for _, m := range st.Config.Members {
		differs := slices.ContainsFunc(st.Differences, func(d raft.Difference) bool { return d.Member == m.ID })
		g.gauge("veche_member_data_differs", "1 for a member whose data differ from the majority's (from the leader's, if there is no majority).", bit(differs), "member", strconv.FormatUint(uint64(m.ID), 16))
	}
	if st.LeaderHeard != 0 {
		g.gauge("veche_raft_leader_contact_seconds", "Seconds since the last message from the leader.", seconds(st.Now-st.LeaderHeard))
	}
}

// leader sends the metrics that only a leader has: how far the others are.
func (g gatherer) leader(st *service.State) {
	for _, q := range st.Peers {
		to := strconv.FormatUint(uint64(q.ID), 16)
		g.gauge("veche_peer_match_index", "Last entry that the peer is known to hold.", float64(q.Match), "to", to)
		g.gauge("veche_peer_lag_entries", "Entries that the peer is not known to hold.", float64(lag(st.LastIndex, q.Match)), "to", to)
		g.gauge("veche_peer_caught_up",
			"1 for a peer that keeps up with the log. Such a learner may be promoted.",
			bit(q.CaughtUp), "to", to)
		g.gauge("veche_peer_timing_differs", "1 when the peer's election timing differs from this leader's.", bit(q.OtherTiming), "to", to)
		g.gauge("veche_peer_round_trip_seconds", "Smoothed time of a message to the peer and back.", seconds(raft.Time(q.RoundTrip)), "to", to)
		g.gauge("veche_peer_inflight", "Messages with entries that the peer has not answered.", float64(q.Inflight), "to", to)
		if q.LastContact != 0 {
			g.gauge("veche_peer_contact_seconds", "Seconds since the last reply from the peer.", seconds(st.Now-q.LastContact), "to", to)
		}
	}
}

func (g gatherer) host(st *service.State) {
	g.gauge("veche_host_commands_unsettled", "Commands of this member's clients whose result is not known yet.", float64(st.Unsettled))
	g.gauge("veche_host_reads_waiting", "Linearizable reads in progress.", float64(st.Reads))
	g.gauge("veche_host_apply_backlog", "Entries that are committed and not handed to the state machine.", float64(st.Backlog))
	g.counter("veche_host_commands_resent_total", "Commands that were sent more than once.", float64(st.Resent))
	g.counter("veche_host_repeats_dropped_total", "Entries that were dropped because they had been applied.", float64(st.Repeats))
	g.counter("veche_host_batches_ignored_total", "Forwarded batches that were repeated, late or malformed.", float64(st.Ignored))
	g.counter("veche_host_messages_dropped_total", "Messages dropped because the inbox was full.", float64(st.Dropped))
	if f := st.Receiving; f != nil {
		g.gauge("veche_host_snapshot_received_bytes", "Bytes received of the snapshot that this member fetches.", float64(f.Bytes))
		g.gauge("veche_host_snapshot_total_bytes", "Size of the snapshot that this member fetches.", float64(f.Total))
	}
	for _, f := range st.Serving {
		g.gauge("veche_host_snapshot_sent_bytes", "Bytes sent of the snapshot that a peer fetches.", float64(f.Bytes), "to", strconv.FormatUint(uint64(f.Peer), 16))
	}
	g.counter("veche_host_turns_total", "Turns of the loop.", float64(st.Turns))
	g.counter("veche_wal_syncs_total", "Syncs of the log.", float64(st.Syncs))
	g.counter("veche_wal_records_total", "Records written to the log.", float64(st.Records))
}

func (g gatherer) journal(j *Journal) {
	g.counter("etcd_server_leader_changes_seen_total", "Leader changes that this member has seen.", float64(j.leaderChanges()))
	kinds, unknown := j.counts()
	for k, n := range kinds {
		if k > 0 {
			g.counter("veche_raft_events_total", "Events of this member, by kind.", float64(n), "kind", raft.EventKind(k).Word())
		}
	}
	g.counter("veche_raft_events_total", "Events of this member, by kind.", float64(unknown), "kind", "unknown")
}

func (g gatherer) ports(s *Monitor) {
	n := s.cfg.Client.Stats()
	for _, c := range []struct {
		outcome string
		n       uint64
	}{
		{"grpc", n.GRPC}, {"http", n.HTTP}, {"tls", n.TLS}, {"unknown", n.Unknown},
		{"silent", n.Silent}, {"full", n.Full}, {"disconnected", n.Disconnected},
	} {
		g.counter("veche_client_connections_total", "Connections of the client port, by outcome: grpc and http were served, the others closed.",
			float64(c.n), "outcome", c.outcome)
	}
	if s.cfg.HTTP != nil {
		g.counter("veche_server_http_connections_refused_total", "Connections of the HTTP port that were closed because too many were open.",
			float64(s.cfg.HTTP.Stats().Full))
	}
	g.counter("veche_server_http_hosts_refused_total", "HTTP requests refused for their host name.", float64(s.cfg.Guard.Refused()))
	g.counter("veche_server_requests_refused_total", "Requests refused because their client has no right to them.", float64(s.cfg.Gate.Refused()))
	g.gauge("veche_client_connections", "Open connections of the client port.", float64(n.Open))
	g.gauge("veche_client_connections_undecided", "Open connections of the client port whose first bytes have not arrived.", float64(n.Undecided))
	g.gauge("veche_client_requests", "Requests in flight.", float64(s.cfg.Load.Requests.Load()))
	g.gauge("veche_client_request_bytes", "Memory charged to requests that are arriving or not answered.", float64(s.cfg.Memory.Requests.Bytes()))
	g.gauge("veche_client_answer_bytes", "Memory charged to small answers that clients have not read.", float64(s.cfg.Memory.Answers.Bytes()))
	g.gauge("veche_client_streams", "Open streams of requests or answers, and requests that wait for a lock.", float64(s.cfg.Load.Streams.Load()+s.cfg.Load.Waiters.Load()))
	g.gauge("veche_event_subscribers", "Clients that are reading /events.", float64(s.cfg.Load.Subscribers.Load()))
}

func bit(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

func seconds(d raft.Time) float64 { return float64(max(d, 0)) / float64(raft.Second) }
