package server

import (
	"fmt"
	"testing"
	"testing/synctest"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

// Goal: Config.TxnOps is the limit for reads and writes, below and above the default, and inner
// transactions have what is left of it. Method: lists of that length, and one longer.
func TestKV_TxnOpsIsTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, limit := range []int{5, 10_000} {
			r := newRig(t, func(c *Config) { c.TxnOps = limit })
			puts := func(n int) []*pb.RequestOp {
				return ops(n, func(i int) *pb.RequestOp { return putOp(fmt.Sprint(i), "v") })
			}
			gets := func(n int) []*pb.RequestOp {
				return ops(n, func(i int) *pb.RequestOp { return rangeOp(fmt.Sprint(i)) })
			}
			inner := func(n int) []*pb.RequestOp { return []*pb.RequestOp{txnOp(&pb.TxnRequest{Success: puts(n - 1)})} }
			for name, list := range map[string]func(int) []*pb.RequestOp{"puts": puts, "gets": gets, "inner puts": inner} {
				if res, err := r.kv.Txn(t.Context(), &pb.TxnRequest{Success: list(limit)}); err != nil || len(res.Responses) != len(list(limit)) {
					t.Errorf("%d %s: %v", limit, name, err)
				}
				if _, err := r.kv.Txn(t.Context(), &pb.TxnRequest{Success: list(limit + 1)}); rpctypes.Error(err) != rpctypes.ErrTooManyOps {
					t.Errorf("%d %s: %v", limit+1, name, err)
				}
			}
		}
	})
}
