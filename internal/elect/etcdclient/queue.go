package etcdclient

import (
	"context"
	"errors"
	"strconv"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"veche/internal/rules/election"
)

// ttlHeader asks Veche for a lease in milliseconds. Other servers ignore it and grant a longer one.
const ttlHeader = "veche-ttl-ms"

// keepHeader has a Veche server make the first renewal of a lease at once. Only that one needs the disks, which may pause later.
const keepHeader = "veche-keep"

// ageHeader is in the answer to a grant if the cluster was restored or recovered. It has the milliseconds for which
// that cluster has served.
const ageHeader = "veche-restored-ms"

// Do carries out a request of a steward, whose leases have a TTL and whose clock is now. See Enter for the requests of that kind.
func (c *Client) Do(ctx context.Context, r election.Request, ttl time.Duration, now func() election.Time) (Result, error) {
	send := func(ctx context.Context, conn Conn) (res Result, err error) {
		res.Request, res.Sent = r, now()
		ctx = withEnding(ctx, r, res.Sent)
		switch r.Kind {
		case election.Grant:
			err = grant(ctx, conn, ttl, &res)
		case election.Renew:
			res.NoLease, err = conn.(checked).renew(ctx, r.Lease)
		case election.Revoke:
			_, err = pb.NewLeaseClient(conn).LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: r.Lease})
		case election.Remove:
			key := []byte(r.Key())
			_, err = ifCreated(ctx, conn, key, r.Token, remove(key))
		case election.Preempt:
			_, err = ifCreated(ctx, conn, []byte(r.Key()), r.Token, put([]byte(r.Key()), r.Value, r.Lease))
		}
		if errors.Is(err, rpctypes.ErrGRPCLeaseNotFound) {
			res.NoLease, err = true, nil
		}
		return res, err
	}
	if r.Kind == election.Renew {
		send = despiteStall(send)
	}
	a, err := Call(ctx, c, send)
	a.Value.Repeated = a.Repeated
	return a.Value, err
}

func grant(ctx context.Context, conn Conn, ttl time.Duration, res *Result) error {
	ctx = metadata.AppendToOutgoingContext(ctx, keepHeader, "1")
	if ttl%time.Second != 0 || ttl < 2*time.Second {
		ctx = metadata.AppendToOutgoingContext(ctx, ttlHeader, strconv.FormatInt(ttl.Milliseconds(), 10))
	}
	var header metadata.MD
	r, err := pb.NewLeaseClient(conn).LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: int64((ttl + time.Second - 1) / time.Second)}, grpc.Header(&header))
	res.Lease, res.Granted = r.GetID(), time.Duration(r.GetTTL())*time.Second
	if len(header.Get(ttlHeader)) > 0 {
		res.Granted = ttl
	}
	for _, text := range header.Get(ageHeader) {
		age, _ := time.ParseDuration(text + "ms") // 0 is always safe
		res.Successor, res.Age = true, election.Time(max(age, 0))
	}
	return err
}

// PutIf writes a key if a candidate's key still has its token, and reports whether it did. It makes
// one attempt, since a repeated put could land after a later one.
func (c *Client) PutIf(ctx context.Context, candidate string, token int64, key, value string) (bool, error) {
	written, err := ifCreated(ctx, c.Conn(), []byte(candidate), token, put([]byte(key), value, 0))
	return written, asRefusal(err)
}

// DeleteIf is PutIf for a deletion.
func (c *Client) DeleteIf(ctx context.Context, candidate string, token int64, key string) (bool, error) {
	held, err := ifCreated(ctx, c.Conn(), []byte(candidate), token, remove([]byte(key)))
	return held, asRefusal(err)
}

// Delete deletes a key. Like PutIf, it makes one attempt.
func (c *Client) Delete(ctx context.Context, key string) error {
	_, err := pb.NewKVClient(c.Conn()).DeleteRange(ctx, &pb.DeleteRangeRequest{Key: []byte(key)})
	return asRefusal(err)
}

func put(key []byte, value string, lease int64) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: key, Value: []byte(value), Lease: lease}}}
}

func remove(key []byte) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: &pb.DeleteRangeRequest{Key: key}}}
}

// ifCreated carries out an operation if a key has a create revision, and reports whether it has.
func ifCreated(ctx context.Context, conn Conn, key []byte, revision int64, op *pb.RequestOp) (bool, error) {
	r, err := pb.NewKVClient(conn).Txn(ctx, &pb.TxnRequest{
		Compare: []*pb.Compare{{Key: key, Target: pb.Compare_CREATE, TargetUnion: &pb.Compare_CreateRevision{CreateRevision: revision}}},
		Success: []*pb.RequestOp{op},
	})
	return r.GetSucceeded(), err
}

// Lease returns what the service knows of a lease. Its TTL is negative if it does not exist.
func (c *Client) Lease(ctx context.Context, id int64, keys bool) (*pb.LeaseTimeToLiveResponse, error) {
	a, err := callInBulk(ctx, c, func(ctx context.Context, conn Conn) (*pb.LeaseTimeToLiveResponse, error) {
		return pb.NewLeaseClient(conn).LeaseTimeToLive(ctx, &pb.LeaseTimeToLiveRequest{ID: id, Keys: keys})
	})
	return a.Value, err
}
