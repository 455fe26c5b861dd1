package server

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"veche/host"
	"veche/internal/dev/testenv"
	"veche/internal/service"
	"veche/internal/service/listen"
	"veche/internal/state/store"
	"veche/internal/state/values"
)

// tightRig is a rig with 64 MiB of memory, whose large values are on a disk that counts its reads.
type tightRig struct {
	*rig
	values.Memory
	reads, reading, mostReading atomic.Int64
	pause                       sync.WaitGroup         // reads wait for it
	overtake                    atomic.Pointer[func()] // is called before the next write
}

type overtakenNode struct {
	*fakeNode
	r *tightRig
}

func (n overtakenNode) overtake() {
	if f := n.r.overtake.Swap(nil); f != nil {
		(*f)()
	}
}

func (n overtakenNode) Propose(ctx context.Context, command []byte) (host.Result, error) {
	if c, _ := store.Decode(command); c.Quota == nil {
		n.overtake()
	}
	return n.fakeNode.Propose(ctx, command)
}

func newTightRig(t *testing.T) *tightRig {
	r := &tightRig{}
	r.rig = newRig(t, func(c *Config) {
		node := c.Node.(*fakeNode)
		service.KeepOnDisk(node.machine, values.New(r, 0, func(err error) { t.Error(err) }))
		c.Node, c.Memory = overtakenNode{node, r}, 64<<20
	})
	return r
}

func (r *tightRig) Get(id store.ValueID) ([]byte, error) {
	r.reads.Add(1)
	now := r.reading.Add(1)
	defer r.reading.Add(-1)
	for most := r.mostReading.Load(); now > most && !r.mostReading.CompareAndSwap(most, now); {
		most = r.mostReading.Load()
	}
	r.pause.Wait()
	return r.Memory.Get(id)
}

// store puts keys from k0 on, past the front end.
func (r *tightRig) store(keys, size int) {
	for k := range keys {
		res, err := r.node.Propose(context.Background(), store.EncodePut(nil, &store.Put{Key: fmt.Append(nil, "k", k), Value: make([]byte, size)}))
		if err != nil || res.Value.(*store.Result).Err != nil {
			r.t.Errorf("key %d is not stored: %v, %v", k, err, res.Value)
			return
		}
	}
}

func (r *tightRig) count() int64 {
	res, err := r.kv.Range(r.context(), &pb.RangeRequest{Key: []byte("k"), RangeEnd: []byte("l"), CountOnly: true})
	testenv.Check(r.t, err)
	return res.Count
}

func (r *tightRig) refused(err error, text string) {
	r.t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		r.t.Errorf("the error is %v, want %q", err, text)
	}
}

func readOp(q *pb.RangeRequest) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: q}}
}

// Goal: no request loads values before it has room for them. Method: take all memory for responses, send
// requests of each kind, and free the memory when all of them wait.
func TestKV_ValuesWaitForRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, size := range []int{100 << 10, 500 << 10} {
			r, value := newTightRig(t), make([]byte, size)
			r.store(5, size)
			m, ctx := r.s.memory, r.context()
			budgets := []*listen.Budget{&m.Answers, &m.Large}
			for _, b := range budgets {
				r.await("the memory is free", func() bool { return b.Reserve(b.Max) })
			}
			requests := []func() (proto.Message, error){
				func() (proto.Message, error) { return r.kv.Range(ctx, &pb.RangeRequest{Key: []byte("k0")}) },
				func() (proto.Message, error) { return r.kv.Put(ctx, &pb.PutRequest{Key: []byte("k1"), PrevKv: true}) },
				func() (proto.Message, error) {
					return r.kv.DeleteRange(ctx, &pb.DeleteRangeRequest{Key: []byte("k2"), PrevKv: true})
				},
				func() (proto.Message, error) {
					return r.kv.Txn(ctx, &pb.TxnRequest{Success: []*pb.RequestOp{putOp("other", ""), readOp(&pb.RangeRequest{Key: []byte("k3")})}})
				},
			}
			var clients sync.WaitGroup
			for i, request := range requests {
				clients.Go(func() {
					res, err := request()
					if encoded, _ := proto.Marshal(res); err != nil || !bytes.Contains(encoded, value) {
						t.Errorf("request %d for %d bytes has no value: %v", i, size, err)
					}
				})
			}
			r.await("all wait", func() bool { return m.Answers.Waiting()+m.Large.Waiting() == len(requests) })
			if n := r.reads.Load(); n > 0 {
				t.Errorf("%d values of %d bytes were loaded without room", n, size)
			}
			for _, b := range budgets {
				b.Free(b.Max)
			}
			clients.Wait()
		}
	})
}

// Goal: a write whose response can never be sent loads nothing. It is refused if that is known before,
// and else says that it has succeeded. Method: the store is filled before the request, or just before its write.
func TestKV_ResultOfAWriteIsTooLarge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newTightRig(t)
		r.overtake.Store(new(func() { r.store(40, 500<<10) }))
		_, err := r.kv.DeleteRange(r.context(), &pb.DeleteRangeRequest{Key: []byte("k"), RangeEnd: []byte("l"), PrevKv: true})
		if r.refused(err, "the request succeeded, but"); r.count() != 0 || r.reads.Load() > 0 {
			t.Errorf("%d keys are left, and %d values were loaded", r.count(), r.reads.Load())
		}
		r.store(40, 500<<10)
		_, err = r.kv.Txn(r.context(), &pb.TxnRequest{Success: ops(40, func(i int) *pb.RequestOp {
			return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: fmt.Append(nil, "k", i), PrevKv: true}}}
		})})
		r.refused(err, "limit response_size")
	})
}

// Goal: many small parts of a transaction count together. Method: ranges with small limits, and operations
// of a few bytes in inner transactions.
func TestKV_PartsOfATransactionAddUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newTightRig(t)
		r.store(1000, 0)
		page := readOp(&pb.RangeRequest{Key: []byte("k"), RangeEnd: []byte("l"), Limit: 1000, KeysOnly: true})
		_, err := r.kv.Txn(r.context(), &pb.TxnRequest{Success: ops(100, func(int) *pb.RequestOp { return page })})
		r.refused(err, "limit response_size")
		txn := &pb.TxnRequest{Success: ops(30, func(int) *pb.RequestOp { return readOp(&pb.RangeRequest{Key: []byte("x")}) })}
		for depth := 2; depth <= 3; depth++ {
			inner := &pb.RequestOp{Request: &pb.RequestOp_RequestTxn{RequestTxn: txn}}
			txn = &pb.TxnRequest{Success: ops(30, func(int) *pb.RequestOp { return inner })}
			if _, err = r.kv.Txn(r.context(), txn); depth == 2 && err != nil {
				t.Errorf("900 operations: %v", err)
			}
		}
		r.refused(err, "more operations than this server has memory for")
	})
}

// Goal: reads that sort or compare values on disk take turns. Method: the disk waits until many have arrived.
func TestKV_ReadsOfValuesTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const clients = 24
		sorted := &pb.RangeRequest{Key: []byte("k"), RangeEnd: []byte("l"), SortTarget: pb.RangeRequest_VALUE, SortOrder: pb.RangeRequest_ASCEND, KeysOnly: true}
		compared := &pb.Compare{Key: []byte("k0"), Target: pb.Compare_VALUE, Result: pb.Compare_GREATER}
		for _, c := range []struct {
			txn  *pb.TxnRequest // nil for a range
			most int64
		}{{nil, 1}, {&pb.TxnRequest{Success: []*pb.RequestOp{readOp(sorted)}}, 1}, {&pb.TxnRequest{Compare: []*pb.Compare{compared}}, 8}} {
			r := newTightRig(t)
			r.store(3, 1000)
			r.pause.Add(1)
			var all sync.WaitGroup
			ctx := r.context()
			for range clients {
				all.Go(func() {
					var err error
					if c.txn == nil {
						_, err = r.kv.Range(ctx, sorted)
					} else {
						_, err = r.kv.Txn(ctx, c.txn)
					}
					if err != nil {
						t.Error(err)
					}
				})
			}
			r.await("all have arrived", func() bool { return r.s.load.Requests.Load() == clients && r.reading.Load() >= c.most })
			r.pause.Done()
			if all.Wait(); r.mostReading.Load() != c.most {
				t.Errorf("%v: %d at a time, want %d", c.txn, r.mostReading.Load(), c.most)
			}
		}
	})
}
