//go:build system

package bench

import (
	"context"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/metadata"

	"veche/internal/dev/testenv"
	"veche/internal/local/cluster"
)

// BenchmarkPut_WithAuthentication reports the processor time that three servers take for a put of 64
// clients, with authentication and without. Each iteration measures both, so that a busy machine
// disturbs them alike.
func BenchmarkPut_WithAuthentication(b *testing.B) {
	const clients, each = 64, 50
	ok := func(_ any, err error) {
		b.Helper()
		if err != nil {
			b.Fatal(err)
		}
	}
	ctx := b.Context()
	c, err := startKVCluster(ctx, cluster.Options{Program: testenv.Veche(b), Nodes: 3, Founders: 3, Serve: []string{"--bcrypt-cost=4"}})
	ok(c, err)
	defer c.close()
	auth := pb.NewAuthClient(c.clients[0])
	for _, name := range []string{"root", "app"} {
		ok(auth.UserAdd(ctx, &pb.AuthUserAddRequest{Name: name, Password: name}))
		ok(auth.RoleAdd(ctx, &pb.AuthRoleAddRequest{Name: name}))
		ok(auth.UserGrantRole(ctx, &pb.AuthUserGrantRoleRequest{User: name, Role: name}))
	}
	perm := &authpb.Permission{PermType: authpb.Permission_READWRITE, Key: []byte("key"), RangeEnd: []byte("kez")}
	ok(auth.RoleGrantPermission(ctx, &pb.AuthRoleGrantPermissionRequest{Name: "app", Perm: perm}))
	as := func(name string) context.Context {
		r, err := auth.Authenticate(ctx, &pb.AuthenticateRequest{Name: name, Password: name})
		ok(r, err)
		return metadata.AppendToOutgoingContext(ctx, "token", r.GetToken())
	}
	measure := func(ctx context.Context) time.Duration {
		before, err := usageOf(c.pids())
		ok(before, err)
		ok(nil, atOnce(clients, func(k int) (err error) {
			for i := 0; i < each && err == nil; i++ {
				err = c.clients.put(ctx, k, kvKey(k*each+i), kvValue)
			}
			return err
		}))
		after, err := usageOf(c.pids())
		ok(after, err)
		return after.cpu - before.cpu
	}
	measure(ctx) // creates the keys
	var without, with time.Duration
	for b.Loop() {
		without += measure(ctx)
		ok(auth.AuthEnable(ctx, &pb.AuthEnableRequest{}))
		with += measure(as("app"))
		ok(auth.AuthDisable(as("root"), &pb.AuthDisableRequest{}))
	}
	puts := float64(b.N * clients * each)
	b.ReportMetric(float64(without.Microseconds())/puts, "µs/put")
	b.ReportMetric(float64(with.Microseconds())/puts, "µs/put-as-user")
	b.ReportMetric(float64(with)/float64(without), "ratio")
}
