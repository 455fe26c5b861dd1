package whole

import (
	"math/rand/v2"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

const (
	sawSwap, sawConflict = "a swap", "a refused swap"
	// cell is a register that is written and deleted only by compare-and-swap.
	cell = "app/key/cell"
)

// useCell tries to create the cell. If that exists, it tries to replace or delete the value that it has found.
func (s *service) useCell(d *rand.Rand) {
	if found := s.swap(pick(d, s.nodes...), 0, false); found != 0 {
		s.swap(pick(d, s.nodes...), found, oneIn(d, 2))
	}
}

// swap writes or deletes the cell if it has a number. If it has another one, the swap is a read, and returns that.
func (s *service) swap(n node, expects int64, remove bool) (found int64) {
	ctx, cancel := s.request()
	defer cancel()
	key, call := []byte(cell), s.history.clock.Add(1)
	a := access{register: cell, write: true, number: call, at: n.Name, expects: &expects}
	q := &pb.TxnRequest{
		Compare: []*pb.Compare{{Key: key, Target: pb.Compare_VALUE, TargetUnion: &pb.Compare_Value{Value: valueOf(expects)}}},
		Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: key, Value: valueOf(call)}}}},
		Failure: []*pb.RequestOp{{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: key}}}},
	}
	if expects == 0 {
		q.Compare[0] = &pb.Compare{Key: key, Target: pb.Compare_VERSION, TargetUnion: &pb.Compare_Version{}}
	}
	if remove {
		a.number, q.Success[0].Request = 0, &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: &pb.DeleteRangeRequest{Key: key}}
	}
	res, err := pb.NewKVClient(n.conn).Txn(ctx, q)
	if res.GetSucceeded() {
		s.saw(sawSwap)
	} else if err == nil {
		for _, kv := range res.Responses[0].GetResponseRange().Kvs {
			found = s.history.numberOf(kv.Value)
		}
		if s.saw(sawConflict); found == expects {
			s.violated("%s has refused a swap, although the cell had the expected number %d", n, found)
		}
		a = access{register: cell, number: found, at: n.Name}
	}
	s.history.add(a, call, err)
	return found
}
