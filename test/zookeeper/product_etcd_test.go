package zookeeper

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/service/api"
	"veche/internal/state/zkwire"
)

// Goal: neither protocol sees or uses the other's data, sessions or leases. Method: use a session's id as that of a lease, and the other
// way round. The session falls silent, and must end although etcd's client renews that id all the time.
func TestEtcd_SharesNothingWithTheTree(t *testing.T) {
	virtual(t, 1, testbed.Options{}, func(bed *testbed.Cluster) {
		n1 := bed.Members[0]
		ctx := bed.Context()
		kv, leases := pb.NewKVClient(n1.Conn()), pb.NewLeaseClient(n1.Conn())
		own := must(leases.LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: 600})).ID
		revision := must(kv.Put(ctx, &pb.PutRequest{Key: []byte("/key"), Lease: own})).Header.Revision
		c := livelyAt(bed, n1)
		c.expect(zkwire.OK, create("/node", "", zkwire.Ephemeral))
		id := c.Hello.Session

		_, attach := kv.Put(ctx, &pb.PutRequest{Key: []byte("k"), Lease: id})
		_, revoke := leases.LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: id}) // as the end of a life lane does
		_, grant := leases.LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: id, TTL: 600})
		if !errors.Is(attach, rpctypes.ErrGRPCLeaseNotFound) || !errors.Is(revoke, rpctypes.ErrGRPCLeaseNotFound) || !errors.Is(grant, rpctypes.ErrGRPCLeaseExist) {
			bed.Errorf("a put: %v; a revocation: %v; a grant: %v", attach, revoke, grant)
		}
		if left := must(leases.LeaseTimeToLive(ctx, &pb.LeaseTimeToLiveRequest{ID: id, Keys: true})); left.TTL != -1 || left.GrantedTTL != 0 {
			bed.Errorf("the session has a time to live: %v", left)
		}
		if all := must(leases.LeaseLeases(ctx, &pb.LeaseLeasesRequest{})).Leases; len(all) != 1 || all[0].ID != own || metricAt(bed, n1, "veche_store_leases") != 1 {
			bed.Errorf("the leases are %v", all)
		}
		mustBeExpired(bed, n1, "a client with the id of a lease", zkwire.Hello{Timeout: 4000, Session: own})
		if got := c.children("/"); !slices.Equal(got, []string{"node", "zookeeper"}) {
			bed.Errorf("the root has %q", got)
		}

		silent, _ := ephemeralAt(bed, n1, 4*time.Second, "/silent", c)
		renewals := must(leases.LeaseKeepAlive(ctx))
		bed.Until("the silent session ends", func() bool {
			for lease, want := range map[int64]int64{own: 600, silent.Hello.Session: 0} {
				testenv.Check(bed, renewals.Send(&pb.LeaseKeepAliveRequest{ID: lease}))
				if r := must(renewals.Recv()); r.TTL != want {
					bed.Fatalf("a renewal is answered with %v, want the TTL %d", r, want)
				}
			}
			return !slices.Contains(c.children("/"), "silent")
		})
		if all := must(kv.Range(ctx, &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}})); all.Count != 1 || all.Header.Revision != revision {
			bed.Errorf("etcd's client reads %v", all)
		}
		if n := metricAt(bed, n1, "etcd_debugging_server_lease_expired_total"); n != 0 {
			bed.Errorf("%v leases have expired", n)
		}
		if page := pageAt(bed, n1.ClientAddr()+api.LookPath); !strings.Contains(page, `"leases":1`) || strings.Contains(page, "/node") {
			bed.Errorf("the dashboard gets %s", page)
		}
	})
}
