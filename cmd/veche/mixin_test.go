package main

import (
	"strings"
	"testing"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// mixinSeries are the series that etcd's published alerts and dashboards (contrib/mixin, and the
// files in the documentation of 3.4) select, with the reason for each that is left out.
var mixinSeries = map[string]string{
	`etcd_disk_wal_fsync_duration_seconds_bucket{le=`:       "",
	`etcd_mvcc_db_total_size_in_bytes`:                      "",
	`etcd_mvcc_db_total_size_in_use_in_bytes`:               "",
	`etcd_network_client_grpc_received_bytes_total`:         "",
	`etcd_network_client_grpc_sent_bytes_total`:             "",
	`etcd_network_peer_received_bytes_total{From=`:          "",
	`etcd_network_peer_round_trip_time_seconds_bucket{To=`:  "",
	`etcd_network_peer_sent_bytes_total{To=`:                "",
	`etcd_network_peer_sent_failures_total{To=`:             "",
	`etcd_server_has_leader`:                                "",
	`etcd_server_leader_changes_seen_total`:                 "",
	`etcd_server_proposals_applied_total`:                   "",
	`etcd_server_proposals_committed_total`:                 "",
	`etcd_server_proposals_failed_total`:                    "",
	`etcd_server_proposals_pending`:                         "",
	`etcd_server_quota_backend_bytes`:                       "",
	`grpc_server_handling_seconds_bucket{grpc_method="Put"`: "",
	`process_max_fds`:                                       "",
	`process_open_fds`:                                      "",
	`process_resident_memory_bytes`:                         "",

	// No client has opened these streams.
	`grpc_server_started_total{grpc_method="Watch",grpc_service="etcdserverpb.Watch",grpc_type="bidi_stream"} 0`:                         "",
	`grpc_server_handled_total{grpc_code="OK",grpc_method="Watch",grpc_service="etcdserverpb.Watch",grpc_type="bidi_stream"} 0`:          "",
	`grpc_server_started_total{grpc_method="LeaseKeepAlive",grpc_service="etcdserverpb.Lease",grpc_type="bidi_stream"} 0`:                "",
	`grpc_server_handled_total{grpc_code="OK",grpc_method="LeaseKeepAlive",grpc_service="etcdserverpb.Lease",grpc_type="bidi_stream"} 0`: "",

	`etcd_disk_backend_commit_duration_seconds`:  "a write goes to the log alone; snapshots take longer than the alert allows, and delay no request",
	`etcd_debugging_mvcc_db_total_size_in_bytes`: "etcd 3.7 has only its new name, too",
	`etcd_http_failed_total`:                     "it is of the v2 API",
	`etcd_http_received_total`:                   "it is of the v2 API",
	`etcd_http_successful_duration_seconds`:      "it is of the v2 API",
	`up `:                                        "Prometheus records it",
}

// Goal: etcd's alerts and dashboards find their series. Method: read the metrics of three
// servers after a write, until one has all; round trips are measured every few seconds, by the leader.
func TestMetrics_OfEtcdsAlertsAndDashboards(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		for _, m := range c.Members {
			m.Put("a", "1", 0)
		}
		var wrong []string
		defer func() { c.Log("missing, or present despite a reason:", wrong) }()
		next := 0
		c.Until("a member has the series", func() bool {
			next++
			text := fetch(c, "GET", c.Members[next%3].ClientAddr()+"/metrics", "")
			wrong = nil
			for series, reason := range mixinSeries {
				if strings.Contains(text, "\n"+series) != (reason == "") {
					wrong = append(wrong, series)
				}
			}
			return len(wrong) == 0
		})
	})
}
