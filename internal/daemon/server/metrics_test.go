package server

import (
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/raft"
)

// Goal: the metrics that alerts need exist. Method: request them once.
func TestMetrics_Names(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		r.node.change(func(n *fakeNode) { n.status.Peers[0].RoundTrip = 300 * raft.Microsecond })
		r.put("a", "1")
		if _, err := r.kv.Txn(r.context(), &pb.TxnRequest{Success: []*pb.RequestOp{putOp("b", ""), deleteOp("c", ""), rangeOp("a")}}); err != nil {
			t.Error(err)
		}
		w := r.watch(r.context())
		w.create(&pb.WatchCreateRequest{Key: []byte("a"), StartRevision: 2})
		w.expect("0@3 created")
		w.expect("0@3 put a=1 c2 m2 v1")
		r.s.cfg.Journal.Record(raft.Event{Kind: raft.EventBecameLeader, Node: testMember, Term: 7})
		if _, err := pb.NewLeaseClient(r.conn).LeaseGrant(r.context(), &pb.LeaseGrantRequest{TTL: 10}); err != nil {
			t.Error(err)
		}
		if _, err := r.kv.Range(r.context(), &pb.RangeRequest{Key: []byte("a")}); err != nil {
			t.Error(err)
		}
		r.s.monitor.ObserveRoundTrips()
		_, text := r.ask("GET", r.clientURL("/metrics"), "")
		for _, want := range []string{
			"etcd_server_has_leader 1", "etcd_server_is_leader 1", "etcd_server_leader_changes_seen_total 1",
			"etcd_server_proposals_committed_total 11", "etcd_server_proposals_applied_total 10",
			"etcd_server_proposals_pending 0", "etcd_server_proposals_failed_total 0", "etcd_mvcc_db_total_size_in_bytes ",
			`grpc_server_started_total{grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"} 1`,
			`grpc_server_handled_total{grpc_code="OK",grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"} 1`,
			`grpc_server_handling_seconds_count{grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"} 1`,
			`grpc_server_started_total{grpc_method="Watch",grpc_service="etcdserverpb.Watch",grpc_type="bidi_stream"} 1`,
			`grpc_server_handled_total{grpc_code="Unavailable",grpc_method="Txn",grpc_service="etcdserverpb.KV",grpc_type="unary"} 0`,
			`grpc_server_handled_total{grpc_code="Unauthenticated",grpc_method="LeaseKeepAlive",grpc_service="etcdserverpb.Lease",grpc_type="bidi_stream"} 0`,
			`etcd_server_healthchecks_total{name="linearizable_read",status="error",type="readyz"} 0`,
			"etcd_mvcc_put_total 2", "etcd_mvcc_delete_total 1", "etcd_mvcc_range_total 2", "etcd_mvcc_txn_total 1",
			"etcd_debugging_lease_granted_total 1", "etcd_debugging_lease_revoked_total 0", "veche_store_leases 1",
			`etcd_network_peer_round_trip_time_seconds_bucket{To="a2",le="0.0004"} 1`, "etcd_network_client_grpc_received_bytes_total ",
			"etcd_debugging_mvcc_watch_stream_total 1", "etcd_debugging_mvcc_events_total 1", "etcd_debugging_mvcc_watcher_total 1", "etcd_debugging_mvcc_slow_watcher_total 0",
			`veche_peer_match_index{to="a2"} 10`, `veche_peer_contact_seconds{to="a2"} 0.015`,
			`veche_raft_role{role="leader"} 1`, `veche_raft_events_total{kind="became_leader"} 1`,
			"veche_server_http_connections_refused_total 0", "process_resident_memory_bytes ", "go_goroutines ",
		} {
			if !strings.Contains(text, "\n"+want) {
				t.Errorf("no %q", want)
			}
		}
	})
}
