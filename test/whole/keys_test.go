package whole

import (
	"math/rand/v2"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

const sawPut, sawGet = "a put", "a get"

// keys are the registers of etcd's clients. They are never deleted.
var keys = []string{"app/key/a", "app/key/b"}

// useKeys writes or reads a key at any server. The history has the outcome.
func (s *service) useKeys(d *rand.Rand) {
	_ = pick(d, s.put, s.get)(pick(d, s.nodes...), pick(d, keys...), oneIn(d, 2))
}

func (s *service) put(n node, key string, inTxn bool) error {
	ctx, cancel := s.request()
	defer cancel()
	return s.history.write(n, key, func(value []byte) (err error) {
		if kv, q := pb.NewKVClient(n.conn), (&pb.PutRequest{Key: []byte(key), Value: value}); inTxn {
			_, err = kv.Txn(ctx, &pb.TxnRequest{Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestPut{RequestPut: q}}}})
		} else {
			_, err = kv.Put(ctx, q)
		}
		if err == nil {
			s.saw(sawPut)
		}
		return err
	})
}

func (s *service) get(n node, key string, inTxn bool) error {
	ctx, cancel := s.request()
	defer cancel()
	return s.history.read(n, key, func() (_ int64, err error) {
		var res *pb.RangeResponse
		var txn *pb.TxnResponse
		if kv, q := pb.NewKVClient(n.conn), (&pb.RangeRequest{Key: []byte(key)}); !inTxn {
			res, err = kv.Range(ctx, q)
		} else if txn, err = kv.Txn(ctx, &pb.TxnRequest{Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestRange{RequestRange: q}}}}); err == nil {
			res = txn.Responses[0].GetResponseRange()
		}
		if len(res.GetKvs()) == 0 {
			return 0, err
		}
		s.saw(sawGet)
		return s.history.numberOf(res.Kvs[0].Value), nil
	})
}

// list reads the keys below a folder, without their values.
func (s *service) list(n node, folder string) (*pb.RangeResponse, error) {
	ctx, cancel := s.request()
	defer cancel()
	return pb.NewKVClient(n.conn).Range(ctx, &pb.RangeRequest{Key: []byte(folder + "/"), RangeEnd: []byte(folder + "0"), KeysOnly: true})
}

func (s *service) compactSometimes(d *rand.Rand) {
	if oneIn(d, 15) {
		_ = s.compact(pick(d, s.nodes...)) // a later one will do
	}
}

// compact discards all history.
func (s *service) compact(n node) error {
	res, err := s.list(n, "app/key")
	if err != nil {
		return err
	}
	ctx, cancel := s.request()
	defer cancel()
	return errorOf(pb.NewKVClient(n.root).Compact(ctx, &pb.CompactionRequest{Revision: res.Header.Revision}))
}
