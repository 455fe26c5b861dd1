package bench

import (
	"context"
	"fmt"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

func (s *shapeServer) leases() pb.LeaseClient { return pb.NewLeaseClient(timedConn{s.clients[0]}) }

// prepareRenewals renews leases on one stream, each after the answer for the one before. The first
// renewal of a lease is a write, and is not measured.
func prepareRenewals(ctx context.Context, s *shapeServer) (shapeWork, error) {
	ids := make([]int64, max(s.size/1000, 1))
	for i := range ids {
		res, err := s.leases().LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: shapeTTL})
		if err != nil {
			return nil, err
		}
		ids[i] = res.ID
	}
	stream, err := s.leases().LeaseKeepAlive(ctx)
	for i := 0; i < len(ids) && err == nil; i++ {
		err = renewOn(stream, ids[i])
	}
	return s.repeat(func(turn int) error { return renewOn(stream, ids[turn%len(ids)]) }), err
}

// prepareRevoke revokes a lease with many keys.
func prepareRevoke(ctx context.Context, s *shapeServer) (shapeWork, error) {
	lease, err := s.leases().LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: shapeTTL})
	if err != nil {
		return nil, err
	}
	keys := s.size / 10
	_, err = s.write(ctx, keys, func(i int) *pb.RequestOp { return putOp(shapeKey("/leased/", i), lease.ID) })
	return func() (int, error) {
		_, err := s.leases().LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: lease.ID})
		return keys, err
	}, err
}

// prepareRangeWatchers puts keys beside watchers of other ranges, which are no prefixes.
func prepareRangeWatchers(ctx context.Context, s *shapeServer) (shapeWork, error) {
	const prefix = "/ranges/"
	watchers := s.size / 50
	err := s.watch(ctx, kvStreams, watchers, 0, func(i int) *pb.WatchCreateRequest {
		return &pb.WatchCreateRequest{Key: append(shapeKey(prefix, i), 'a'), RangeEnd: append(shapeKey(prefix, i), 'm')}
	})
	return func() (int, error) {
		each := max(int(s.window/shapePutEvery), 1)
		return kvCallers * each, atOnce(kvCallers, func(k int) (err error) {
			for i := 0; i < each && err == nil; i++ {
				err = s.clients.put(ctx, k, append(shapeKey(prefix, (k*each+i)%watchers), 'x'), kvValue)
			}
			return err
		})
	}, err
}

// prepareResume begins watches of one key each, on some streams, at a revision long ago. Each key has
// changed a number of times since; other keys have changed for the rest.
func prepareResume(streams, events int) func(context.Context, *shapeServer) (shapeWork, error) {
	return func(ctx context.Context, s *shapeServer) (shapeWork, error) {
		prefix, watchers := fmt.Sprintf("/resume/%d/%d/", streams, events), max(s.size/200, shapeBatch)
		from, err := s.revision(ctx)
		if err != nil {
			return nil, err
		}
		others := max(s.size/10-watchers*events, 0)
		_, err = s.write(ctx, others+watchers*events, func(i int) *pb.RequestOp {
			if i < others {
				return putOp(shapeKey("/other/", i%1024), 0)
			}
			return putOp(shapeKey(prefix, i%watchers), 0)
		})
		return func() (int, error) {
			return watchers * events, s.watch(ctx, streams, watchers, events, func(i int) *pb.WatchCreateRequest {
				return &pb.WatchCreateRequest{Key: shapeKey(prefix, i), StartRevision: from + 1}
			})
		}, err
	}
}

// watch creates watchers on some streams, and returns when each has had a number of events. They
// remain until ctx ends.
func (s *shapeServer) watch(ctx context.Context, streams, watchers, events int, request func(i int) *pb.WatchCreateRequest) error {
	return atOnce(min(streams, watchers), func(k int) error {
		stream, err := pb.NewWatchClient(s.clients[k%kvConns]).Watch(ctx)
		if err != nil {
			return err
		}
		return atOnce(2, func(side int) (err error) {
			if side == 0 {
				for i := k; i < watchers && err == nil; i += streams {
					err = stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: request(i)}})
				}
				return err
			}
			return awaitWatchers(stream, (watchers-k+streams-1)/streams, events)
		})
	})
}

// awaitWatchers reads a stream until its watchers were created, and each has had a number of events.
func awaitWatchers(stream pb.Watch_WatchClient, watchers, each int) error {
	created, events := 0, 0
	for created < watchers || events < watchers*each {
		res, err := stream.Recv()
		switch {
		case err != nil:
			return err
		case res.Canceled:
			return fmt.Errorf("a watch was canceled: %s", res.CancelReason)
		case res.Created:
			created++
		}
		events += len(res.Events)
	}
	return expect(nil, "events", events, watchers*each)
}
