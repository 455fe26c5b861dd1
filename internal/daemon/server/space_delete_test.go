package server

import (
	"errors"
	"testing"
	"testing/synctest"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"veche/internal/state/store"
	"veche/raft"
)

// Neither the quota nor a full log refuses a request that only deletes. The store is filled,
// and then gets a quota far below its size.
func TestSpace_DeletesBeyondTheQuota(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.Node.(*fakeNode).status.Role = raft.Follower }) // a leader would set its own quota
		ctx, leases := r.context(), pb.NewLeaseClient(r.conn)
		if _, err := leases.LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: 7, TTL: 3600}); err != nil {
			t.Fatal(err)
		}
		for _, key := range []string{"a", "b", "c", "d", "e", "f"} { // revisions 2 to 7
			if _, err := r.kv.Put(ctx, &pb.PutRequest{Key: []byte(key), Value: make([]byte, 5000), Lease: 7}); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := r.node.Propose(ctx, store.EncodeQuota(nil, &store.Quota{Bytes: 1000})); err != nil {
			t.Fatal(err)
		}
		type ops = []*pb.RequestOp
		del := func(key string) ops {
			return ops{{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: &pb.DeleteRangeRequest{Key: []byte(key), PrevKv: true}}}}
		}
		nested := func(inner ops) ops {
			return ops{{Request: &pb.RequestOp_RequestTxn{RequestTxn: &pb.TxnRequest{Success: inner}}}}
		}
		modified := func(key string, at int64) []*pb.Compare {
			return []*pb.Compare{{Key: []byte(key), Target: pb.Compare_MOD, TargetUnion: &pb.Compare_ModRevision{ModRevision: at}}}
		}
		get := ops{{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: []byte("b")}}}}
		put := ops{{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: []byte("z")}}}}
		left := func(after string, want int64) {
			t.Helper()
			if res, err := r.kv.Range(ctx, &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}, CountOnly: true}); err != nil || res.Count != want {
				t.Errorf("%s: %d keys are left, want %d (%v)", after, res.GetCount(), want, err)
			}
		}
		for _, c := range []struct {
			name string
			txn  *pb.TxnRequest
			left int64
			err  error
		}{
			{"plain", &pb.TxnRequest{Success: del("a")}, 5, nil},
			{"Kubernetes, with a conflict", &pb.TxnRequest{Compare: modified("b", 1), Success: del("b"), Failure: get}, 5, nil},
			{"Kubernetes", &pb.TxnRequest{Compare: modified("b", 3), Success: del("b"), Failure: get}, 4, nil},
			{"else", &pb.TxnRequest{Compare: modified("c", 1), Failure: del("c")}, 3, nil},
			{"nested", &pb.TxnRequest{Success: nested(nested(del("d")))}, 2, nil},
			{"with a nested put", &pb.TxnRequest{Success: append(del("e"), nested(put)...)}, 2, rpctypes.ErrGRPCNoSpace},
		} {
			if _, err := r.kv.Txn(ctx, c.txn); !errors.Is(err, c.err) {
				t.Errorf("%s: %v, want %v", c.name, err, c.err)
			}
			left(c.name, c.left)
			r.node.change(func(n *fakeNode) {
				if got := len(n.last) > 0 && store.MakesRoom(n.last); got != (c.err == nil) {
					t.Errorf("%s: a full log takes it: %v", c.name, got)
				}
				n.last = nil
			})
		}
		// The server has proposed no transaction with a put, and a full log would not take one.
		if store.MakesRoom(store.EncodeTxn(nil, &store.Txn{Then: []store.Op{
			{DeleteRange: &store.DeleteRange{Key: []byte("e")}}, {Txn: &store.Txn{Then: []store.Op{{Put: &store.Put{Key: []byte("z")}}}}},
		}})) {
			t.Error("a full log takes a nested put")
		}
		if _, err := leases.LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: 7}); err != nil {
			t.Error(err)
		}
		left("revoke", 0)
	})
}
