package server

import (
	"fmt"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

// Goal: Config.TxnOps is the limit for reads and writes, below and above the default, and inner
// transactions have what is left of it. Method: lists of that length, and one longer.
func TestKV_TxnOpsIsTheLimit(t *testing.T) {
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
}

// Goal: a read reserves memory for what it returns, and not for all that its range holds. Method: small
// answers from a range whose records exceed the memory for answers.
func TestKV_SmallAnswerOfALargeRange(t *testing.T) {
	const keys = 100_000
	r := newRig(t, func(c *Config) { c.TxnOps, c.Memory = 10_000, 32<<20 })
	for from := 0; from < keys; from += 10_000 {
		if _, err := r.kv.Txn(t.Context(), &pb.TxnRequest{Success: ops(10_000, func(i int) *pb.RequestOp { return putOp(fmt.Sprint(from+i), "") })}); err != nil {
			t.Fatal(err)
		}
	}
	last, err := r.kv.Put(t.Context(), &pb.PutRequest{Key: []byte("last")})
	if err != nil {
		t.Fatal(err)
	}
	all, at := []byte{0}, last.Header.Revision
	for name, q := range map[string]*pb.RangeRequest{
		"last key":     {Limit: 1, SortOrder: pb.RangeRequest_DESCEND},
		"last created": {Limit: 1, SortOrder: pb.RangeRequest_DESCEND, SortTarget: pb.RangeRequest_CREATE},
		"filtered":     {MinModRevision: at},
	} {
		q.Key, q.RangeEnd = all, all
		if res, err := r.kv.Range(t.Context(), q); err != nil || len(res.Kvs) != 1 || string(res.Kvs[0].Key) != "last" {
			t.Errorf("%s: %v, %v", name, res, err)
		}
	}
	if _, err := r.kv.Range(t.Context(), &pb.RangeRequest{Key: all, RangeEnd: all}); err == nil {
		t.Error("the whole range fits as well")
	}
}
