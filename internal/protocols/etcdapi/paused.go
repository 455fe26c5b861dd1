package etcdapi

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"veche/host"
)

// A member that has paused for lack of room may stay so for days. It sends its clients elsewhere, since
// its keys and its users are outdated.

var (
	// errNoRoom ends its requests. None of them was executed.
	errNoRoom = status.Error(codes.Unavailable, "veche: "+host.ErrNoRoom.Error())
	// errElsewhere is the only text after which etcd's Go client sends a write to its next endpoint.
	errElsewhere = status.Error(codes.Unavailable, "there is no connection available")
)

// servedWhilePaused reports whether a method tells of the member itself, or is needed to ask for that.
func servedWhilePaused(method string) bool {
	switch method {
	case pb.Maintenance_Status_FullMethodName, pb.Maintenance_Alarm_FullMethodName, pb.Auth_Authenticate_FullMethodName,
		grpc_health_v1.Health_Check_FullMethodName, grpc_health_v1.Health_Watch_FullMethodName:
		return true
	}
	return false
}

// elsewhere returns the error of a request in the form after which its client asks another member.
func elsewhere(ctx context.Context, method string, err error) error {
	if err != errNoRoom && err != errJoining || len(metadata.ValueFromIncomingContext(ctx, rpctypes.MetadataClientAPIVersionKey)) == 0 {
		return err
	}
	switch method {
	case pb.KV_Range_FullMethodName:
		return err
	case pb.Maintenance_Snapshot_FullMethodName: // etcdctl has one endpoint for that, and would ask it forever
		return status.Error(codes.FailedPrecondition, status.Convert(err).Message())
	}
	return errElsewhere
}

// whileRoom calls serve, which serves a stream until cancel is called. The stream ends if the member pauses.
func (s *Front) whileRoom(method string, cancel func(), serve func() error) error {
	if servedWhilePaused(method) {
		return serve()
	}
	stop := context.AfterFunc(s.cfg.Service.WhileRoom(), cancel)
	err := serve()
	if !stop() && err != nil {
		return errNoRoom
	}
	return err
}
