package etcdclient

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/status"
)

// Barred returns a sentence if the cluster has no room for a candidate with that TTL, or "".
// It writes nothing unless the cluster has an alarm.
func (c *Client) Barred(ctx context.Context, ttl time.Duration) string {
	err := rpctypes.ErrGRPCNoSpace
	if c.barred.Load() == 0 {
		err = tryRoom(ctx, c.Conn(), ttl)
	}
	if err == nil {
		return ""
	}
	return "this candidate cannot enter a queue, since the cluster's disks, memory or quota leave no room (" +
		status.Convert(err).Message() + "); veche status says which"
}

// LacksRoom reports whether the cluster refuses candidates for lack of room. It writes as Barred does.
func (c *Client) LacksRoom(ctx context.Context, ttl time.Duration) bool {
	return errors.Is(tryRoom(ctx, c.Conn(), ttl), rpctypes.ErrGRPCNoSpace)
}

// tryRoom asks for a lease if there is an alarm, since that may be early, or concern only a member that has paused.
func tryRoom(ctx context.Context, conn Conn, ttl time.Duration) error {
	list, _ := pb.NewMaintenanceClient(conn).Alarm(ctx, &pb.AlarmRequest{}) // a user may lack the right
	noSpace := func(a *pb.AlarmMember) bool { return a.GetAlarm() == pb.AlarmType_NOSPACE }
	if !slices.ContainsFunc(list.GetAlarms(), noSpace) {
		return nil
	}
	var res Result
	if err := grant(ctx, conn, ttl, &res); err != nil {
		return err
	}
	_, _ = pb.NewLeaseClient(conn).LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: res.Lease}) // else it expires
	return nil
}

// watchRoom returns a function for the errors of one request's attempts. After a refusal for lack of room,
// the client counts as barred until end is called.
func (c *Client) watchRoom() (note func(error), end func()) {
	var first sync.Once
	var counted int32
	note = func(err error) {
		if errors.Is(err, rpctypes.ErrGRPCNoSpace) {
			first.Do(func() { counted = 1; c.barred.Add(1) })
		}
	}
	return note, func() {
		first.Do(func() {}) // an attempt may outlast its request
		c.barred.Add(-counted)
	}
}
