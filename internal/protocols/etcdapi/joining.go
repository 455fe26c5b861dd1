package etcdapi

import (
	"context"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/health/grpc_health_v1"

	"veche/internal/service"
)

// A new voter is a learner until it has caught up, which may take minutes. Clients take etcd's error for
// learners as final, and their leases would end if they waited. So it sends them to another member. It does
// that before it looks at their rights, since it may not know the users yet.

// servedWhileJoining reports whether a method tells of the member itself.
func servedWhileJoining(method string) bool {
	switch method {
	case pb.Maintenance_Status_FullMethodName, grpc_health_v1.Health_Check_FullMethodName,
		grpc_health_v1.Health_List_FullMethodName, grpc_health_v1.Health_Watch_FullMethodName:
		return true
	}
	return false
}

// awaitJoined returns an error if a request is to go to another member, and still is after joiningWait.
func awaitJoined(ctx context.Context, method string, joining func() bool) error {
	if !joining() || servedWhileJoining(method) {
		return nil
	}
	wait := time.NewTimer(joiningWait)
	defer wait.Stop()
	select {
	case <-wait.C:
	case <-ctx.Done():
	}
	if joining() {
		return elsewhere(ctx, method, referral{service.ErrJoining})
	}
	return nil
}
