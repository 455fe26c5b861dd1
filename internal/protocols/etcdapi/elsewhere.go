package etcdapi

import (
	"context"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"veche/host"
	"veche/internal/service"
	"veche/internal/service/api"
)

// A member that lacks room or is stuck may stay so for days. It sends its clients elsewhere, since
// its keys and its users are outdated; see service.Service.Refusal.

// A referral is the error of a request that was not executed, and that another member can serve.
type referral struct{ why error }

func (r referral) Error() string { return r.GRPCStatus().String() }

func (r referral) GRPCStatus() *status.Status { return sendingAway("veche: " + r.why.Error()) }

// sendingAway returns an error after which a steward connects to another member.
func sendingAway(text string) *status.Status {
	detail := &errdetails.ErrorInfo{Domain: api.ErrorDomain, Reason: api.Referred}
	marked, _ := status.New(codes.Unavailable, text).WithDetails(detail) // fails only for the code OK
	return marked
}

// errElsewhere is the only text after which etcd's Go client sends a write to its next endpoint.
var errElsewhere = status.Error(codes.Unavailable, "there is no connection available")

// aboutMember reports whether a method tells of the member itself, or is needed to ask for that.
func aboutMember(method string) bool {
	switch method {
	case pb.Maintenance_Status_FullMethodName, pb.Maintenance_Alarm_FullMethodName, pb.Auth_Authenticate_FullMethodName,
		grpc_health_v1.Health_Check_FullMethodName, grpc_health_v1.Health_List_FullMethodName, grpc_health_v1.Health_Watch_FullMethodName:
		return true
	}
	return false
}

// refer returns the error of a new request that is to go to another member, or nil.
func (s *Front) refer(ctx context.Context, method string) error {
	if s.cfg.Service.Returning() && !aboutMember(method) && method != pb.Maintenance_Snapshot_FullMethodName {
		s.cfg.Service.AwaitLevel(ctx, method == pb.Lease_LeaseKeepAlive_FullMethodName || requiresLeader(ctx))
		if repeatsNothing(ctx) && !requiresLeader(ctx) {
			s.cfg.Service.AwaitCatchUp(ctx)
		}
	}
	why := s.cfg.Service.Refusal()
	switch {
	case why == nil:
		return nil
	case method == pb.Maintenance_Snapshot_FullMethodName:
		if service.ServesBackup(why) {
			return nil
		}
	case method == pb.Auth_Authenticate_FullMethodName && requiresLeader(ctx):
		// etcd's Go client logs in before each stream. After "no leader" it would pause, and might meet this member again.
	case outlasts(method, why):
		return nil
	case method == pb.Watch_Watch_FullMethodName && requiresLeader(ctx) && usageOf(ctx).knowsNoOther():
		return rpctypes.ErrGRPCNoLeader // etcd's Go client hides any other refusal from the application
	}
	return elsewhere(ctx, method, referral{why})
}

// outlasts reports whether a request that has begun continues despite a refusal. A backup has captured its state, and
// only this member can give up its leadership.
func outlasts(method string, why error) bool {
	return aboutMember(method) ||
		why != host.ErrNoRoom && (method == pb.Maintenance_Snapshot_FullMethodName || method == pb.Maintenance_MoveLeader_FullMethodName)
}

// stays reports whether a request that has begun is better off waiting at a member that sends its clients away.
// No client repeats a write or a wait for a lock by itself. A watch that is resumed may be lost to a compaction or to
// a login. A client that requires a leader has asked for the error, and a steward copes with all of that.
func stays(ctx context.Context, method string) bool {
	waits := method == pb.Watch_Watch_FullMethodName || isWrite(method) ||
		strings.HasPrefix(method, "/v3lockpb.") || strings.HasPrefix(method, "/v3electionpb.")
	return waits && !requiresLeader(ctx) && !hasAgent(ctx, api.StewardAgent)
}

// kept returns a context whose end ends a request that has begun, unless that outlasts the cause.
func (s *Front) kept(ctx context.Context, method string) context.Context {
	if !isWrite(method) && stays(ctx, method) {
		return s.cfg.Service.UntilLeftBehind()
	}
	return s.cfg.Service.WhileServing()
}

// isWrite reports whether a method may change keys.
func isWrite(method string) bool {
	return isKV(method) && method != pb.KV_Range_FullMethodName && method != pb.KV_RangeStream_FullMethodName
}

// knowsNoOther records that a watch is refused, and reports whether its client has kept coming back with it.
// A member that catches up will serve the watch itself.
func (u *usage) knowsNoOther() bool {
	return u.conn != nil && !u.s.cfg.Service.Returning() && u.conn.Insist() >= returnsMax
}

// forLogin lets a client log in at a member that refuses others, if it keeps coming back for that.
// etcdctl must log in before it can ask for the member's status.
func (u *usage) forLogin(ctx context.Context) context.Context {
	if u.conn != nil && u.s.cfg.Service.Refusal() != nil && u.conn.Insist() >= loginReturnsMax {
		return service.WithOwnUsers(ctx)
	}
	return ctx
}

// referIfUnled returns the error of a request, but a referral in place of "no leader" if etcd's Go client is to go on
// trying. etcd lets it wait after a restart and with a write, and a login that fails closes its watches for good.
func (s *Front) referIfUnled(ctx context.Context, method string, err error) error {
	if err != rpctypes.ErrGRPCNoLeader || !isGoClient(ctx) || requiresLeader(ctx) {
		return err
	}
	if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) <= shortDeadline {
		return err // it is better off with the cause
	}
	if !s.cfg.Service.Returning() && !isWrite(method) &&
		method != pb.Lease_LeaseGrant_FullMethodName && method != pb.Auth_Authenticate_FullMethodName {
		return err
	}
	s.holdUnled(ctx)
	return referral{host.ErrNoLeader}
}

// holdUnled spreads the attempts of a client over its deadline. An unfit member holds back the greeting instead.
func (s *Front) holdUnled(ctx context.Context) {
	hold := min(s.cfg.Service.LeaderlessFor()/unledShare, unledWaitMax)
	if deadline, ok := ctx.Deadline(); ok {
		hold = min(hold, time.Until(deadline)/unledShare)
	}
	for end := time.Now().Add(hold); ; {
		if time.Sleep(unledWait); time.Now().After(end) || ctx.Err() != nil || s.cfg.Service.Led() || s.unfit() {
			return
		}
	}
}

// repeatsNothing reports whether a request is from a client on gRPC's core in C, such as Python's. Those pass each
// refusal on to the application.
func repeatsNothing(ctx context.Context) bool { return hasAgent(ctx, "grpc-c/") }

func hasAgent(ctx context.Context, part string) bool {
	agent := metadata.ValueFromIncomingContext(ctx, "user-agent")
	return len(agent) > 0 && strings.Contains(agent[0], part)
}

// isGoClient reports whether a request is from etcd's Go client.
func isGoClient(ctx context.Context) bool {
	return len(metadata.ValueFromIncomingContext(ctx, rpctypes.MetadataClientAPIVersionKey)) > 0
}

// elsewhere returns the error of a request in the form after which its client asks another member.
func elsewhere(ctx context.Context, method string, err error) error {
	if _, referred := err.(referral); !referred || !isGoClient(ctx) {
		return err
	}
	switch method {
	case pb.KV_Range_FullMethodName, pb.Watch_Watch_FullMethodName, pb.Lease_LeaseKeepAlive_FullMethodName:
		return err
	case pb.Maintenance_Snapshot_FullMethodName: // etcdctl has one endpoint for that, and would ask it forever
		return status.Error(codes.FailedPrecondition, status.Convert(err).Message())
	}
	return errElsewhere
}

// whileServing calls serve, which serves a stream until cancel is called. The stream ends once it is no longer kept.
func (s *Front) whileServing(ctx context.Context, method string, cancel func(), serve func() error) error {
	serves := s.kept(ctx, method)
	stop := context.AfterFunc(serves, func() {
		if why := context.Cause(serves); !outlasts(method, why) {
			cancel()
			time.AfterFunc(handlerGrace, func() { answerBlocked(ctx, referral{why}) })
		}
	})
	err := serve()
	if !stop() && err != nil && !outlasts(method, context.Cause(serves)) {
		return referral{context.Cause(serves)}
	}
	return err
}

// answerBlocked ends a request, unless its handler has done so. That may be waiting for the state machine.
// gRPC cancels its context, and drops what it returns later.
func answerBlocked(ctx context.Context, err error) {
	if stream, ok := grpc.ServerTransportStreamFromContext(ctx).(interface{ WriteStatus(*status.Status) error }); ok {
		usageOf(ctx).hangUpIfUseless(ctx, err)
		_ = stream.WriteStatus(status.Convert(err)) // fails if the client has gone
	}
}
