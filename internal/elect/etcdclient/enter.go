package etcdclient

import (
	"context"
	"errors"
	"fmt"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"veche/internal/rules/election"
)

// Enter carries out requests of the kind election.Enter that have one lease, by one transaction.
// If the server refuses as much at once, it carries out only the first ones, and has fewer answers.
func (c *Client) Enter(ctx context.Context, all []election.Request, now func() election.Time) ([]election.Answer, error) {
	note, end := c.watchRoom()
	defer end()
	a, err := callInBulk(withRoles(ctx, all), c, func(ctx context.Context, conn Conn) ([]election.Answer, error) {
		sent := now()
		keys, err := enterTogether(ctx, conn, all)
		note(err)
		gone := errors.Is(err, rpctypes.ErrGRPCLeaseNotFound)
		if gone {
			keys, err = make([]*mvccpb.KeyValue, len(all)), nil
		}
		answers := make([]election.Answer, len(keys))
		for i, kv := range keys {
			answers[i] = election.Answer{Request: all[i], Sent: sent, NoLease: gone}
			answers[i].Token, answers[i].Rank = kv.GetCreateRevision(), election.RankOf(string(kv.GetKey()))
		}
		return answers, err
	})
	for i := range a.Value {
		a.Value[i].Repeated = a.Repeated
	}
	return a.Value, err
}

// enterTogether returns the keys that it has entered.
func enterTogether(ctx context.Context, conn Conn, all []election.Request) (keys []*mvccpb.KeyValue, err error) {
	kv := pb.NewKVClient(conn)
	if len(all) == 1 {
		res, err := kv.Txn(ctx, entering(all[0]))
		return []*mvccpb.KeyValue{keyIn(res)}, err
	}
	outer := &pb.TxnRequest{}
	for _, r := range all {
		outer.Success = append(outer.Success, &pb.RequestOp{Request: &pb.RequestOp_RequestTxn{RequestTxn: entering(r)}})
	}
	res, err := kv.Txn(ctx, outer)
	switch code := status.Code(err); {
	case code == codes.InvalidArgument || code == codes.ResourceExhausted:
		return enterTogether(ctx, conn, all[:len(all)/2])
	case err != nil:
		return nil, err
	case len(res.GetResponses()) != len(all):
		return nil, fmt.Errorf("%d candidates have %d answers", len(all), len(res.GetResponses()))
	}
	for _, op := range res.GetResponses() {
		keys = append(keys, keyIn(op.GetResponseTxn()))
	}
	return keys, nil
}

// entering returns the transaction that creates a candidate's key unless it exists with the lease, and reads it.
// A key with another rank counts, so that a late attempt cannot give a candidate a second key.
func entering(r election.Request) *pb.TxnRequest {
	from, to := election.KeysOf(r.Election, r.Lease)
	start, end := []byte(from), []byte(to)
	get := &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: start, RangeEnd: end}}}
	return &pb.TxnRequest{
		Compare: []*pb.Compare{{Key: start, RangeEnd: end, Target: pb.Compare_LEASE, TargetUnion: &pb.Compare_Lease{Lease: r.Lease}}},
		Success: []*pb.RequestOp{get},
		Failure: []*pb.RequestOp{put([]byte(r.Key()), r.Value, r.Lease), get},
	}
}

// keyIn returns the key that a transaction has read, or nil.
func keyIn(res *pb.TxnResponse) (key *mvccpb.KeyValue) {
	for _, op := range res.GetResponses() {
		for _, kv := range op.GetResponseRange().GetKvs() {
			key = kv
		}
	}
	return key
}
