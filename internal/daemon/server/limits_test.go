package server

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"veche/internal/dev/testenv"
	"veche/internal/service/listen"
)

// newcomer returns the rig with clients that have no connection yet.
func (r *rig) newcomer() *rig {
	other := *r
	other.conn, other.http = r.clients(nil)
	other.kv = pb.NewKVClient(other.conn)
	r.t.Cleanup(func() { _ = other.conn.Close(); other.http.CloseIdleConnections() })
	return &other
}

// reserveWorks checks what must work on a full server, which has the lease 1.
func (r *rig) reserveWorks() {
	r.t.Helper()
	ctx := r.context()
	check := func(_ any, err error) {
		r.t.Helper()
		if err != nil {
			r.t.Error(err)
		}
	}
	for range 3 { // the streams stay open, so one is not enough
		renewals, err := pb.NewLeaseClient(r.conn).LeaseKeepAlive(ctx)
		testenv.Check(r.t, err)
		_ = renewals.Send(&pb.LeaseKeepAliveRequest{ID: 1}) // Recv has the error
		check(renewals.Recv())
	}
	check(grpc_health_v1.NewHealthClient(r.conn).Check(ctx, &grpc_health_v1.HealthCheckRequest{}))
	check(r.kv.Range(ctx, &pb.RangeRequest{Key: []byte("health")}))
	check(pb.NewClusterClient(r.conn).MemberList(ctx, &pb.MemberListRequest{}))
	check(pb.NewMaintenanceClient(r.conn).Status(ctx, &pb.StatusRequest{}))
	check(r.kv.DeleteRange(ctx, &pb.DeleteRangeRequest{Key: []byte("none")}))
	check(r.kv.Compact(ctx, &pb.CompactionRequest{Revision: 1}))
	for _, request := range []string{"GET /livez ", "GET /metrics ", `POST /v3/lease/keepalive {"ID":1}`, "POST /v3/maintenance/status {}"} {
		words := strings.Split(request, " ")
		if res, text := r.ask(words[0], r.clientURL(words[1]), words[2]); res.StatusCode != http.StatusOK {
			r.t.Errorf("%s: %s %s", request, res.Status, text)
		}
	}
}

// reported checks that the log names a limit and a client, and that the metric counts its refusals.
func (r *rig) reported(limit listen.Limit) {
	r.t.Helper()
	n := r.s.memory.Refusals.Count(limit)
	if lines := strings.Count(r.log.String(), fmt.Sprintf("limit=%s client=127.0.0.1:", limit)); n == 0 || lines == 0 {
		r.t.Errorf("%s was counted %d times, and the log has %q", limit, n, r.log)
	}
	if _, text := r.ask("GET", r.monitorURL("/metrics"), ""); !strings.Contains(text, fmt.Sprintf("veche_limit_reached_total{limit=%q} %d\n", limit, n)) {
		r.t.Errorf("the metrics do not have %d refusals for %s", n, limit)
	}
}

// Goal: when descriptors or memory admit no more connections, a new one still renews, probes and
// operates, learns the limit otherwise, and is admitted once there is room. Method: clients that
// stay, more of them than the reserve holds, and then a newcomer.
func TestLimits_ConnectionsHaveAReserve(t *testing.T) {
	for name, adjust := range map[string]func(*Config){
		"descriptors": func(c *Config) { c.ClientConns = 64 },
		"memory":      func(c *Config) { c.Memory = 24 << 20 },
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, adjust, func(t *testing.T, r *rig) {
				r.grant(1)
				put := func(c *rig) error { _, err := c.kv.Put(r.context(), &pb.PutRequest{Key: []byte("a")}); return err }
				first := r.newcomer()
				for c, refused := first, 0; refused < 20; c = r.newcomer() {
					if err := put(c); strings.Contains(fmt.Sprint(err), "(limit connections)") {
						refused++
					} else if err != nil || refused > 0 {
						t.Fatalf("after %d refusals: %v", refused, err)
					}
				}
				if n := r.s.mux.Stats(); n.Admitted != n.AdmittedMax || n.Open > n.Max || n.Full == 0 {
					t.Errorf("the port has %+v", n)
				}
				last := r.newcomer()
				last.reserveWorks()
				if res, text := last.ask("POST", r.clientURL("/v3/kv/put"), `{"key":"YQ=="}`); res.StatusCode != http.StatusTooManyRequests || !strings.Contains(text, "(limit connections)") {
					t.Errorf("a put in JSON: %s %s", res.Status, text)
				}
				r.put("a", "an admitted client is served")
				r.reported(listen.LimitConnections)
				_ = first.conn.Close()
				r.await("the last one is admitted", func() bool { return put(last) == nil })
			})
		})
	}
}

// Goal: watch streams and watchers end at their limits, which are named, and keep out neither
// renewals nor new clients. Method: on a small server, open them until one is refused.
func TestLimits_WatchesKeepOutNoOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for limit, shared := range map[listen.Limit]bool{listen.LimitStreams: false, listen.LimitWatchers: true} {
			r := newRig(t, func(c *Config) { c.Memory = 48 << 20 })
			r.grant(1)
			var stream pb.Watch_WatchClient
			n, refusal := -1, ""
			for ; refusal == ""; n++ {
				if stream == nil || !shared {
					var err error
					if stream, err = pb.NewWatchClient(r.conn).Watch(r.context()); err != nil {
						t.Fatal(err)
					}
				}
				_ = stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: make([]byte, 7<<10)}}})
				res, err := stream.Recv()
				if refusal = res.GetCancelReason(); err != nil {
					refusal = rpctypes.ErrorDesc(err)
				}
			}
			if n < 100 || !strings.HasSuffix(refusal, fmt.Sprintf("(limit %s)", limit)) {
				t.Errorf("after %d watches: %s", n, refusal)
			}
			last := r.newcomer()
			last.reserveWorks()
			last.put("a", "1")
			r.reported(limit)
		}
	})
}

// Goal: renewals and operators are served when requests have used up their number and memory.
// Method: take both.
func TestLimits_RequestsHaveAReserve(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		r.grant(1)
		r.s.load.Requests.Add(r.s.memory.RequestsMax)
		r.await("the memory is free", func() bool { return r.s.memory.Requests.Reserve(r.s.memory.Requests.Max) })
		if _, err := r.kv.Put(r.context(), &pb.PutRequest{Key: []byte("a")}); !strings.Contains(fmt.Sprint(err), "(limit request_memory)") {
			t.Errorf("a put: %v", err)
		}
		r.newcomer().reserveWorks()
		r.reported(listen.LimitRequestMemory)
	})
}

// Goal: a change whose answer finds no memory is not reported as refused. Method: take all memory
// for answers.
func TestLimits_DroppedAnswerIsNoFailure(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		if !r.s.memory.Answers.Reserve(r.s.memory.Answers.Max) {
			t.Fatal("the memory is in use")
		}
		ctx, leases := r.context(), pb.NewLeaseClient(r.conn)
		check := func(_ any, err error) {
			t.Helper()
			if status.Code(err) != codes.Unavailable || !strings.Contains(err.Error(), "succeeded") {
				t.Errorf("it ends in %v", err)
			}
		}
		check(r.kv.Put(ctx, &pb.PutRequest{Key: []byte("a")}))
		check(r.kv.Compact(ctx, &pb.CompactionRequest{Revision: 2}))
		check(leases.LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: 1, TTL: 3600}))
		check(v3electionpb.NewElectionClient(r.conn).Campaign(ctx, &v3electionpb.CampaignRequest{Name: []byte("e"), Lease: 1}))
		check(leases.LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: 1}))
		check(nil, memberChanges["add"](ctx, pb.NewClusterClient(r.conn)))
		if _, err := r.kv.Range(ctx, &pb.RangeRequest{Key: []byte("a")}); status.Code(err) != codes.ResourceExhausted {
			t.Errorf("a read ends in %v", err)
		}
	})
}

// Goal: watches of the health that begin on a full server do not keep the reserve of probes. Method:
// open more of them than that holds.
func TestLimits_StreamsReturnTheReserve(t *testing.T) {
	withRig(t, func(c *Config) { c.Memory = 48 << 20 }, func(t *testing.T, r *rig) {
		if !r.s.memory.Requests.Reserve(r.s.memory.Requests.Max) {
			t.Fatal("the memory is in use")
		}
		ctx, health := r.context(), grpc_health_v1.NewHealthClient(r.conn)
		for n := range r.s.memory.Reserved.Max/(listen.RequestBytes/2) + 1 {
			stream, err := health.Watch(ctx, &grpc_health_v1.HealthCheckRequest{})
			if err == nil {
				_, err = stream.Recv()
			}
			if err != nil {
				t.Fatalf("after %d watches: %v", n, err)
			}
		}
		if _, err := health.Check(ctx, &grpc_health_v1.HealthCheckRequest{}); err != nil {
			t.Error(err)
		}
	})
}

// Goal: the limits whose errors are etcd's are logged and counted too. Method: exceed some.
func TestLimits_OfEtcdAreCounted(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		_, _ = r.kv.Put(r.context(), &pb.PutRequest{Key: []byte("a"), Value: make([]byte, DefaultRequestBytes+1)})
		r.reported(listen.LimitRequestSize)
		_, _ = r.kv.Txn(r.context(), &pb.TxnRequest{Compare: make([]*pb.Compare, 129)})
		r.reported(listen.LimitTxnOps)
		_, _ = pb.NewLeaseClient(r.conn).LeaseGrant(r.context(), &pb.LeaseGrantRequest{TTL: 1 << 60})
		r.reported(listen.LimitLeaseTTL)
	})
}

// Goal: a value in an election may be as large as any other. Method: campaign with a megabyte.
func TestLimits_LargeValueInElection(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		elections := v3electionpb.NewElectionClient(r.conn)
		if _, err := elections.Campaign(r.context(), &v3electionpb.CampaignRequest{Name: []byte("e"), Value: make([]byte, 1<<20)}); err != nil {
			t.Fatal(err)
		}
		stream, err := elections.Observe(r.context(), &v3electionpb.LeaderRequest{Name: []byte("e")})
		testenv.Check(t, err)
		if res, err := stream.Recv(); len(res.GetKv().GetValue()) != 1<<20 {
			t.Errorf("the observer gets %d bytes, %v", len(res.GetKv().GetValue()), err)
		}
	})
}
