//go:build faults && linux

package volumes

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	"veche/internal/sys/sleep"
)

const (
	// A filling lasts fillMin, and then until fullRefusals puts were refused, but at most fillMax more.
	fillMin      = 15 * time.Second
	fullRefusals = 30
	fillMax      = 90 * time.Second
	// hotKeys are written again and again, so that requests find them.
	hotKeys  = 64
	leaseIDs = 8
)

// A phase says what the writers put.
type phase struct {
	name        string
	least, most int  // bytes of a value
	puts        int  // in a request; 0 if the writers rest
	keeps       bool // no range of keys is deleted
}

var (
	fillings = []phase{
		{"large values", 50_000, 1_400_000, 1, true},
		{"small keys", 0, 200, 128, true},
		{"medium values", 257, 8_000, 64, true},
	}
	churning = phase{"churn", 0, 100_000, 4, false}
	resting  = phase{name: "emptying", keeps: true}
)

// A client makes random requests.
type client struct {
	*run
	*rand.Rand
	conn *grpc.ClientConn
}

// requests are all kinds that mix sends.
var requests = map[string]func(client, context.Context) error{
	"put": func(c client, ctx context.Context) error {
		res, err := pb.NewKVClient(c.conn).Put(ctx, c.put(c.hotKey()))
		if err == nil {
			c.changed(res.Header.Revision, 1)
		}
		return err
	},
	"delete": func(c client, ctx context.Context) error {
		res, err := pb.NewKVClient(c.conn).DeleteRange(ctx, c.delete())
		if err == nil {
			c.changed(res.Header.Revision, res.Deleted)
		}
		return err
	},
	"txn":         func(c client, ctx context.Context) error { return c.send(ctx, c.txn(0, new(c.Perm(hotKeys)))) },
	"txn of keys": func(c client, ctx context.Context) error { return c.send(ctx, c.touchAll(ctx)) },
	"range": func(c client, ctx context.Context) error {
		return errorOf(pb.NewKVClient(c.conn).Range(ctx, c.query()))
	},
	"range stream": func(c client, ctx context.Context) error {
		q := c.query()
		q.SortOrder, q.SortTarget = 0, 0 // it serves no others
		return drain(pb.NewKVClient(c.conn).RangeStream(ctx, q))
	},
	"compact": func(c client, ctx context.Context) error {
		return errorOf(pb.NewKVClient(c.conn).Compact(ctx, &pb.CompactionRequest{Revision: c.oldRevision(), Physical: c.oneIn(2)}))
	},
	"lease grant": func(c client, ctx context.Context) error {
		return errorOf(pb.NewLeaseClient(c.conn).LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: c.lease(), TTL: 2 + c.Int64N(60)}))
	},
	"lease revoke": func(c client, ctx context.Context) error {
		return errorOf(pb.NewLeaseClient(c.conn).LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: 1 + c.Int64N(8*leaseIDs)}))
	},
	"lease renewal": func(c client, ctx context.Context) error {
		stream, err := pb.NewLeaseClient(c.conn).LeaseKeepAlive(ctx)
		if err != nil {
			return err
		}
		return errors.Join(stream.Send(&pb.LeaseKeepAliveRequest{ID: c.lease()}), errorOf(stream.Recv()))
	},
	"lease keys": func(c client, ctx context.Context) error {
		return errorOf(pb.NewLeaseClient(c.conn).LeaseTimeToLive(ctx, &pb.LeaseTimeToLiveRequest{ID: c.lease(), Keys: true}))
	},
	"lease list": func(c client, ctx context.Context) error {
		return errorOf(pb.NewLeaseClient(c.conn).LeaseLeases(ctx, &pb.LeaseLeasesRequest{}))
	},
	"short watch": client.shortWatch,
	"hash": func(c client, ctx context.Context) error {
		return errorOf(pb.NewMaintenanceClient(c.conn).Hash(ctx, &pb.HashRequest{}))
	},
	"hash of keys": func(c client, ctx context.Context) error {
		return errorOf(pb.NewMaintenanceClient(c.conn).HashKV(ctx, &pb.HashKVRequest{Revision: c.oldRevision() * c.Int64N(2)}))
	},
	"snapshot": func(c client, ctx context.Context) error {
		return drain(pb.NewMaintenanceClient(c.conn).Snapshot(ctx, &pb.SnapshotRequest{}))
	},
	"defragment": func(c client, ctx context.Context) error {
		return errorOf(pb.NewMaintenanceClient(c.conn).Defragment(ctx, &pb.DefragmentRequest{}))
	},
}

func errorOf[T any](_ T, err error) error { return err }

// drain reads a stream to its end.
func drain[T any](stream grpc.ServerStreamingClient[T], err error) error {
	for err == nil {
		_, err = stream.Recv()
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// attempt sends a request to any member, and counts the outcome.
func (r *run) attempt(ctx context.Context, rng *rand.Rand, kind string, request func(client, context.Context) error) {
	once, cancel := context.WithTimeout(ctx, requestMax)
	defer cancel()
	err := request(client{r, rng, r.conns[r.draw(rng)]}, once)
	if err == nil {
		r.note(kind)
		return
	}
	if r.note(kind + ", " + status.Code(err).String()); kind == "fill" && errors.Is(err, rpctypes.ErrGRPCNoSpace) {
		r.note(sawRefusal)
	}
	sleep.For(ctx, 50*time.Millisecond)
}

// mix sends requests of all kinds until ctx ends. It sends no puts while the store is emptied.
func (r *run) mix(ctx context.Context, rng *rand.Rand) {
	kinds := slices.Concat(slices.Sorted(maps.Keys(requests)), slices.Repeat([]string{"put", "txn", "range", "delete"}, 5))
	for ; ctx.Err() == nil; sleep.For(ctx, 20*time.Millisecond) {
		if kind := kinds[rng.IntN(len(kinds))]; r.phase.Load() != &resting || !slices.Contains([]string{"put", "txn", "txn of keys"}, kind) {
			r.attempt(ctx, rng, kind, requests[kind])
		}
	}
}

// write puts new keys as the phase says, until ctx ends.
func (r *run) write(ctx context.Context, rng *rand.Rand) {
	for ; ctx.Err() == nil; sleep.For(ctx, 10*time.Millisecond) {
		if p := r.phase.Load(); p.puts > 0 {
			r.attempt(ctx, rng, "fill", func(c client, ctx context.Context) error {
				txn, lease := &pb.TxnRequest{}, int64(0)
				if c.oneIn(8) {
					lease = c.lease()
				}
				for range p.puts {
					key := fmt.Appendf(nil, "%016x", c.Uint64())
					txn.Success = append(txn.Success, putOp(&pb.PutRequest{Key: key, Lease: lease, Value: c.value(p.least + c.IntN(p.most-p.least))}))
				}
				return c.send(ctx, txn)
			})
		}
	}
}

// stall begins backups and streams of all keys, and stops reading them for a while, until ctx ends.
func (r *run) stall(ctx context.Context, rng *rand.Rand) {
	for ; ctx.Err() == nil; sleep.For(ctx, time.Second) {
		conn, pause := dial(r.draw(rng)), time.Duration(1+rng.IntN(60))*time.Second
		var stream grpc.ClientStream
		var first any = new(pb.SnapshotResponse)
		var err error
		if rng.IntN(2) == 0 {
			stream, err = pb.NewMaintenanceClient(conn).Snapshot(ctx, &pb.SnapshotRequest{})
		} else {
			first = new(pb.RangeStreamResponse)
			stream, err = pb.NewKVClient(conn).RangeStream(ctx, &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}})
		}
		if err == nil && stream.RecvMsg(first) == nil {
			sleep.For(ctx, pause)
			parts := 0
			for ; err == nil; parts++ {
				err = stream.RecvMsg(first)
			}
			if ctx.Err() == nil && (parts > 2 || !errors.Is(err, io.EOF)) { // otherwise the buffers may have held all of it
				r.note(sawStall)
			}
		}
		_ = conn.Close()
	}
}

func (c client) send(ctx context.Context, txn *pb.TxnRequest) error {
	res, err := pb.NewKVClient(c.conn).Txn(ctx, txn)
	if err != nil {
		return err
	}
	var w writes
	if w.add(txn, res); !w.overlap() {
		c.changed(res.Header.Revision, w.deleted+int64(len(w.puts)))
	}
	return nil
}

// writes are what a transaction has done.
type writes struct {
	puts    []string
	deletes []*pb.DeleteRangeRequest
	deleted int64
}

func (w *writes) add(txn *pb.TxnRequest, res *pb.TxnResponse) {
	ops := txn.Failure
	if res.Succeeded {
		ops = txn.Success
	}
	for i, op := range ops {
		switch done := res.Responses[i]; {
		case op.GetRequestPut() != nil:
			w.puts = append(w.puts, string(op.GetRequestPut().Key))
		case op.GetRequestDeleteRange() != nil:
			w.deletes = append(w.deletes, op.GetRequestDeleteRange())
			w.deleted += done.GetResponseDeleteRange().Deleted
		case op.GetRequestTxn() != nil:
			w.add(op.GetRequestTxn(), done.GetResponseTxn())
		}
	}
}

// addPossible adds what operations may write in any of their branches.
func (w *writes) addPossible(ops []*pb.RequestOp) *writes {
	for _, op := range ops {
		switch inner := op.GetRequestTxn(); {
		case op.GetRequestPut() != nil:
			w.puts = append(w.puts, string(op.GetRequestPut().Key))
		case op.GetRequestDeleteRange() != nil:
			w.deletes = append(w.deletes, op.GetRequestDeleteRange())
		case inner != nil:
			w.addPossible(inner.Success).addPossible(inner.Failure)
		}
	}
	return w
}

// overlap reports whether a key was both put and in the range of a delete. It has one event at most, so the
// response does not tell the number of events.
func (w *writes) overlap() bool {
	return slices.ContainsFunc(w.deletes, func(d *pb.DeleteRangeRequest) bool {
		from, end := string(d.Key), string(d.RangeEnd)
		return slices.ContainsFunc(w.puts, func(key string) bool { return key == from || key > from && (key < end || end == "\x00") })
	})
}

func (c client) oneIn(n int) bool { return c.IntN(n) == 0 }
func (c client) lease() int64     { return 1 + c.Int64N(leaseIDs) }
func (c client) hotKey() []byte   { return hotKey(c.IntN(hotKeys)) }
func hotKey(n int) []byte         { return fmt.Appendf(nil, "hot/%02d", n) }

func (c client) oldRevision() int64 { return max(c.revision.Load()-c.Int64N(1<<c.IntN(12)), 1) }

func (c client) value(size int) []byte {
	value := make([]byte, size)
	for i := 0; i < size; i += 61 {
		value[i] = byte(c.Uint32())
	}
	return value
}

// keys returns one key, a part of all keys, the hot ones, or all.
func (c client) keys() (key, end []byte) {
	switch c.IntN(5) {
	case 0:
		return c.hotKey(), nil
	case 1:
		return []byte("hot/"), []byte("hot0")
	case 2:
		return []byte{0}, []byte{0}
	}
	key = fmt.Appendf(nil, "%03x", c.IntN(1<<12))[:1+c.IntN(3)]
	return key, append(slices.Clip(key), 0xff)
}

func (c client) put(key []byte) *pb.PutRequest {
	put := &pb.PutRequest{Key: key, PrevKv: c.oneIn(2), IgnoreValue: c.oneIn(6), IgnoreLease: c.oneIn(8)}
	if !put.IgnoreValue {
		put.Value = c.value(c.IntN(1 << c.IntN(20)))
	}
	if !put.IgnoreLease && c.oneIn(5) {
		put.Lease = c.lease()
	}
	return put
}

func (c client) delete() *pb.DeleteRangeRequest {
	del := &pb.DeleteRangeRequest{Key: c.hotKey(), PrevKv: c.oneIn(2)}
	if !c.phase.Load().keeps && c.oneIn(8) {
		del.Key, del.RangeEnd = c.keys()
	}
	return del
}

func (c client) query() *pb.RangeRequest {
	q := &pb.RangeRequest{Serializable: c.oneIn(2), KeysOnly: c.oneIn(4), CountOnly: c.oneIn(8)}
	q.Key, q.RangeEnd = c.keys()
	if c.oneIn(2) {
		q.Limit = 1 << c.IntN(14)
	}
	if c.oneIn(2) {
		q.SortOrder, q.SortTarget = pb.RangeRequest_SortOrder(c.Int32N(3)), pb.RangeRequest_SortTarget(c.Int32N(5))
	}
	for _, revision := range []*int64{&q.Revision, &q.MinModRevision, &q.MaxModRevision, &q.MinCreateRevision, &q.MaxCreateRevision} {
		if c.oneIn(8) {
			*revision = c.oldRevision()
		}
	}
	return q
}

// txn returns a transaction that writes only hot keys with the unused numbers, so that it seldom writes one twice.
func (c client) txn(depth int, unused *[]int) *pb.TxnRequest {
	txn := &pb.TxnRequest{}
	for range c.IntN(3) {
		compare := &pb.Compare{Result: pb.Compare_CompareResult(c.Int32N(4)), Target: pb.Compare_CompareTarget(c.Int32N(5))}
		if compare.Key, compare.RangeEnd = c.keys(); compare.Target == pb.Compare_VALUE {
			compare.TargetUnion = &pb.Compare_Value{Value: c.value(c.IntN(300))}
		}
		txn.Compare = append(txn.Compare, compare)
	}
	for _, ops := range []*[]*pb.RequestOp{&txn.Success, &txn.Failure} {
		for n := c.IntN(5); n > 0 && len(*unused) > 0; n-- {
			op := putOp(c.put(hotKey((*unused)[0])))
			*unused = (*unused)[1:]
			switch kind := c.IntN(5); {
			case kind == 0:
				op.Request = &pb.RequestOp_RequestRange{RequestRange: c.query()}
			case kind == 1:
				op.Request = &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: c.delete()}
			case kind == 2 && depth < 2:
				op.Request = &pb.RequestOp_RequestTxn{RequestTxn: c.txn(depth+1, unused)}
			}
			*ops = append(*ops, op)
		}
		// A key that is created and deleted again has no event, and the watchers expect one in each revision.
		if all := new(writes); depth == 0 && all.addPossible(*ops).overlap() {
			*ops = append(*ops, putOp(&pb.PutRequest{Key: []byte("witness")}))
		}
	}
	return txn
}

// touchAll returns a small transaction that writes many existing keys again with their values.
func (c client) touchAll(ctx context.Context) *pb.TxnRequest {
	txn, prev := &pb.TxnRequest{}, c.oneIn(2)
	res, _ := pb.NewKVClient(c.conn).Range(ctx, &pb.RangeRequest{Key: fmt.Appendf(nil, "%x", c.IntN(16)), RangeEnd: []byte{0}, KeysOnly: true, Limit: 1 << c.IntN(8)})
	for _, kv := range res.GetKvs() {
		txn.Success = append(txn.Success, putOp(&pb.PutRequest{Key: kv.Key, IgnoreValue: true, PrevKv: prev}))
	}
	return txn
}
