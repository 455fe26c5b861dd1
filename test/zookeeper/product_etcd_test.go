package zookeeper

import (
	"errors"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"veche/cluster"
	"veche/internal/dev/testenv"
	"veche/internal/service/api"
	"veche/internal/state/zkwire"
)

// Goal: neither protocol sees or uses the other's data, sessions or leases. Method: use a session's id as that of a lease, and the other
// way round. The session falls silent, and must end although etcd's client renews that id all the time.
func TestEtcd_SharesNothingWithTheTree(t *testing.T) {
	s, ctx := productStage(t, cluster.Options{}), t.Context()
	kv, leases := pb.NewKVClient(s.etcdConn(0)), pb.NewLeaseClient(s.etcdConn(0))
	own := must(leases.LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: 600})).ID
	revision := must(kv.Put(ctx, &pb.PutRequest{Key: []byte("/key"), Lease: own})).Header.Revision
	c := s.livelyAt(0)
	c.expect(zkwire.OK, create("/node", "", zkwire.Ephemeral))
	id := c.Hello.Session

	_, attach := kv.Put(ctx, &pb.PutRequest{Key: []byte("k"), Lease: id})
	_, revoke := leases.LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: id}) // as the end of a life lane does
	_, grant := leases.LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: id, TTL: 600})
	if !errors.Is(attach, rpctypes.ErrGRPCLeaseNotFound) || !errors.Is(revoke, rpctypes.ErrGRPCLeaseNotFound) || !errors.Is(grant, rpctypes.ErrGRPCLeaseExist) {
		t.Errorf("a put: %v; a revocation: %v; a grant: %v", attach, revoke, grant)
	}
	if left := must(leases.LeaseTimeToLive(ctx, &pb.LeaseTimeToLiveRequest{ID: id, Keys: true})); left.TTL != -1 || left.GrantedTTL != 0 {
		t.Errorf("the session has a time to live: %v", left)
	}
	if all := must(leases.LeaseLeases(ctx, &pb.LeaseLeasesRequest{})).Leases; len(all) != 1 || all[0].ID != own || s.metricAt(0, "veche_store_leases") != 1 {
		t.Errorf("the leases are %v", all)
	}
	s.mustBeExpired(0, "a client with the id of a lease", zkwire.Hello{Timeout: 4000, Session: own})
	if got := c.children("/"); !slices.Equal(got, []string{"node", "zookeeper"}) {
		t.Errorf("the root has %q", got)
	}

	silent, _ := s.ephemeralAt(0, 2*time.Second, "/silent", c)
	renewals := must(leases.LeaseKeepAlive(ctx))
	s.awaitThat("the silent session ends", func() bool {
		for lease, want := range map[int64]int64{own: 600, silent.Hello.Session: 0} {
			testenv.Check(t, renewals.Send(&pb.LeaseKeepAliveRequest{ID: lease}))
			if r := must(renewals.Recv()); r.TTL != want {
				t.Fatalf("a renewal is answered with %v, want the TTL %d", r, want)
			}
		}
		return !slices.Contains(c.children("/"), "silent")
	})
	if all := must(kv.Range(ctx, &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}})); all.Count != 1 || all.Header.Revision != revision {
		t.Errorf("etcd's client reads %v", all)
	}
	if n := s.metricAt(0, "etcd_debugging_server_lease_expired_total"); n != 0 {
		t.Errorf("%v leases have expired", n)
	}
	res := must(http.Get("http://" + s.Nodes[0].Client + api.LookPath))
	defer res.Body.Close()
	if page := string(must(io.ReadAll(res.Body))); !strings.Contains(page, `"leases":1`) || strings.Contains(page, "/node") {
		t.Errorf("the dashboard gets %s", page)
	}
}

// Goal: TLS and users on etcd's port do not affect ZooKeeper's clients. The role reader gets no backup once there is a tree.
func TestEtcd_TLSAndUsersBesideTheTree(t *testing.T) {
	s := productStage(t, cluster.Options{Founders: 1, TLS: true})
	certs, file, endpoints := filepath.Join(s.Dir, "certs"), filepath.Join(t.TempDir(), "backup"), "--endpoints="+s.Nodes[0].Client
	s.vecheSays("viewer", "certs", "--dir", certs, "--role=reader", "viewer")
	backupAs := func(name, pattern string) {
		t.Helper()
		s.vecheSays(pattern, "backup", file, "--overwrite", endpoints, "--tls", filepath.Join(certs, name))
	}
	backupAs("viewer", "all keys")
	s.vecheSays("there are no nodes", "backup", file+".zk", "--format=zookeeper", endpoints, "--tls", filepath.Join(certs, "viewer"))
	before := s.livelyAt(0)
	sample := before.plantSample()
	backupAs("viewer", "a backup has ZooKeeper's nodes, .* needs the role operator")
	backupAs("admin", "all keys")
	s.vecheSays("needs the role operator", "backup", file+".zk", "--format=zookeeper", endpoints, "--tls", filepath.Join(certs, "viewer"))
	s.vecheSays("a dataDir for ZooKeeper", "backup", file+".zk", "--format=zookeeper", endpoints, "--tls", filepath.Join(certs, "admin"))

	users, ctx := pb.NewAuthClient(s.etcdConn(0)), t.Context()
	must(users.UserAdd(ctx, &pb.AuthUserAddRequest{Name: "root", Password: "secret"}))
	must(users.UserGrantRole(ctx, &pb.AuthUserGrantRoleRequest{User: "root", Role: "root"}))
	must(users.AuthEnable(ctx, &pb.AuthEnableRequest{}))
	before.expect(zkwire.OK, create("/after", "", zkwire.Ephemeral))
	s.resumeAt(0, before).expect(zkwire.OK, zkwire.Request{Op: zkwire.OpClose})
	s.mustHaveSample(0, sample).expect(zkwire.NoNode, get("/after"))
}
