//go:build system

package server

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"veche/internal/dev/testenv"
)

// Goal: a server in a container of 512 MiB lists 25 MB, over gRPC and in JSON, to several clients at
// once. Method: the limit that it sets there.
func TestLimits_LargeListOnSmallServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const keys, size = 1250, 20_000
		r := newRig(t, func(c *Config) { c.Memory = 460 << 20 })
		for k := range keys {
			r.put(fmt.Sprint("k", k), strings.Repeat("v", size))
		}
		var readers sync.WaitGroup
		for range 2 {
			readers.Go(func() {
				if res, err := r.kv.Range(r.context(), lineRange, grpc.MaxCallRecvMsgSize(1<<30)); len(res.GetKvs()) != keys {
					t.Errorf("%d keys, %v", len(res.GetKvs()), err)
				}
			})
		}
		if res, text := r.ask("POST", r.clientURL("/v3/kv/range"), "{"+lineJSON+"}"); strings.Count(text, `"key"`) != keys || !strings.HasSuffix(text, `"1250"}`) {
			t.Errorf("JSON: %s with %d bytes: %.200s", res.Status, len(text), text)
		}
		readers.Wait()
	})
}

// Goal: large answers are sent in turn, as many at a time as fit, in gRPC and in JSON,
// and none that fits is refused. Method: more readers at a time than the budget allows;
// an answer that never fits; then check that the whole budget is free again.
func TestMemory_LargeAnswersInTurn(t *testing.T) {
	withRig(t, func(c *Config) { c.Memory = 192 << 20 }, func(t *testing.T, r *rig) {
		value := strings.Repeat("v", 1<<20)
		for k := range 8 {
			r.put(fmt.Sprint("k", k), value)
		}
		all := &pb.RangeRequest{Key: []byte("k"), RangeEnd: []byte("l")}
		var readers sync.WaitGroup
		for range 20 {
			readers.Go(func() {
				res, err := r.kv.Range(r.context(), all, grpc.MaxCallRecvMsgSize(1<<30))
				if err != nil || len(res.Kvs) != 8 {
					t.Errorf("%d keys, %v", len(res.GetKvs()), err)
				}
			})
		}
		for range 3 {
			readers.Go(func() {
				res, text := r.ask("POST", r.clientURL("/v3/kv/range"), `{"key":"aw==","range_end":"bA=="}`)
				if res.StatusCode != 200 || len(text) < 8<<20 {
					t.Errorf("JSON: %d with %d bytes: %.200s", res.StatusCode, len(text), text)
				}
			})
		}
		readers.Wait()
		for k := range r.s.memory.Large.Max>>20 - 7 {
			r.put(fmt.Sprint("k", 8+k), value)
		}
		if res, text := r.ask("POST", r.clientURL("/v3/kv/range"), `{"key":"aw==","range_end":"bA=="}`); res.StatusCode == 200 || !strings.Contains(text, "in parts") {
			t.Errorf("an answer that can never fit: %d %.200s", res.StatusCode, text)
		}
		done := &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: []byte("k-done")}}}
		readAll := &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: all}}
		count := func() int64 {
			res, _ := r.kv.Range(r.context(), &pb.RangeRequest{Key: all.Key, RangeEnd: all.RangeEnd, CountOnly: true})
			return res.GetCount()
		}
		before := count()
		_, txnErr := r.kv.Txn(r.context(), &pb.TxnRequest{Success: []*pb.RequestOp{readAll, done}})
		_, deleteErr := r.kv.DeleteRange(r.context(), &pb.DeleteRangeRequest{Key: all.Key, RangeEnd: all.RangeEnd, PrevKv: true})
		if !strings.Contains(fmt.Sprint(txnErr), "in parts") || !strings.Contains(fmt.Sprint(deleteErr), "in parts") || before == 0 || count() != before {
			t.Errorf("writes whose answers can never fit: %v; %v; %d of %d keys", txnErr, deleteErr, count(), before)
		}
		if _, err := r.kv.Txn(r.context(), &pb.TxnRequest{Success: []*pb.RequestOp{done}, Failure: []*pb.RequestOp{readAll}}); err != nil {
			t.Errorf("a write whose other branch can never fit: %v", err)
		}
		if _, ok := r.s.memory.Large.Wait(r.context(), r.s.memory.Large.Max); !ok {
			t.Error("not all room came back")
		}
	})
}

// Goal: a read reserves memory for what it returns, and not for all that its range holds. Method: small
// answers from a range whose records exceed the memory for answers.
func TestKV_SmallAnswerOfALargeRange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const keys = 100_000
		r := newRig(t, func(c *Config) { c.TxnOps, c.Memory = 10_000, 32<<20 })
		for from := 0; from < keys; from += 10_000 {
			if _, err := r.kv.Txn(t.Context(), &pb.TxnRequest{Success: ops(10_000, func(i int) *pb.RequestOp { return putOp(fmt.Sprint(from+i), "") })}); err != nil {
				t.Fatal(err)
			}
		}
		last, err := r.kv.Put(t.Context(), &pb.PutRequest{Key: []byte("last")})
		testenv.Check(t, err)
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
	})
}
