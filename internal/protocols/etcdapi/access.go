package etcdapi

import (
	"context"
	"net/http"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/metadata"

	"veche/internal/service"
	"veche/internal/service/auth"
	"veche/internal/state/store"
)

// callerOf returns who has sent the request that ctx belongs to.
func callerOf(ctx context.Context) *auth.Caller {
	if u, ok := ctx.Value(usageKey{}).(*usage); ok {
		return u.from
	}
	return auth.CallerOf(ctx)
}

// A requestContext has the usage of a request, and its actor.
type requestContext struct {
	context.Context
	usage *usage
}

func (c *requestContext) Value(key any) any {
	switch key.(type) {
	case usageKey, service.RoomKey:
		return c.usage
	case service.ActorKey:
		return &c.usage.actor
	}
	return c.Context.Value(key)
}

// authorize checks the right of a method, and sets the actor; see auth.Gate.Admit.
func (u *usage) authorize(ctx context.Context, method string, changes func() bool) error {
	who, err := u.s.cfg.Gate.Admit(ctx, u.from, method, changes)
	if err != nil {
		return err
	}
	if who.User != "" && u.isUnproven() {
		u.conn.Unproven.Add(-1)
	}
	u.actor = who
	return nil
}

// withActor adds the actor to the context of a request that does not pass through gRPC.
func (s *Front) withActor(next http.HandlerFunc) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		who, err := s.cfg.Gate.Admit(r.Context(), callerOf(r.Context()), r.Pattern, nil)
		if err != nil {
			writeResult(w, nil, err)
			return
		}
		next(w, r.WithContext(service.WithActor(r.Context(), who)))
	})
}

// noteDenial returns the error of a request that was admitted, and logs it if a right was lacking.
func (u *usage) noteDenial(method string, err error) error {
	if err == rpctypes.ErrGRPCPermissionDenied && u.actor.User != "" {
		return u.s.cfg.Gate.Refuse(u.from, method, err)
	}
	return err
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
	return append(slices.Clip(md["token"]), md["authorization"]...)
}
