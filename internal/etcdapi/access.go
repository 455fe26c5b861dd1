package etcdapi

import (
	"context"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/metadata"

	"veche/internal/auth"
	"veche/store"
)

// callerOf returns who has sent the request that ctx belongs to.
func callerOf(ctx context.Context) *auth.Caller {
	if u, ok := ctx.Value(usageKey{}).(*usage); ok {
		return u.from
	}
	return auth.CallerOf(ctx)
}

// isChange reports whether a request changes something. Only transactions and alarms may not,
// among those whose right depends on it.
func isChange(request any) bool {
	switch r := request.(type) {
	case *pb.TxnRequest:
		return !toTxn(r, store.LargeTxnOpsMax).ReadOnly()
	case *pb.AlarmRequest:
		return r.GetAction() != pb.AlarmRequest_GET
	}
	return true
}

// tokens returns what a request of gRPC has in place of a certificate. HTTP has only the
// second one.
func tokens(md metadata.MD) []string {
	if len(md["token"]) == 0 {
		return md["authorization"]
	}
	return slices.Concat(md["token"], md["authorization"])
}
