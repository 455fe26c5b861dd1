package main

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"veche/internal/daemon/cli/view"
)

func putsOf(from, to int, put func(k int) *pb.PutRequest) *pb.TxnRequest {
	txn := &pb.TxnRequest{}
	for k := from; k < to; k++ {
		txn.Success = append(txn.Success, &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: put(k)}})
	}
	return txn
}

// txn sends a transaction to the first server until that answers.
func (w *tight) txn(txn *pb.TxnRequest) error {
	return w.insist(0, func() error { _, err := w.clients.KV[0].Txn(w.ctx, txn); return err })
}

// count returns the number of keys from a revision on, on the first server.
func (w *tight) count(from int64) (n int) {
	w.t.Helper()
	w.check(w.insist(0, func() error {
		res, err := w.clients.KV[0].Range(w.ctx, &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}, KeysOnly: true, CountOnly: from == 0, MinModRevision: from})
		if n = len(res.GetKvs()); from == 0 {
			n = int(res.GetCount())
		}
		return err
	}))
	return n
}

// A small transaction that keeps more values than the server has memory is applied, and again after a restart.
func TestMemory_PutsThatKeepTheirValues(t *testing.T) {
	t.Parallel()
	const limit, keys = 96 << 20, 100
	w := newTight(t, 1, 1, "--auto-compaction-retention=0")
	w.launchWith(0, limit)
	value := make([]byte, 1<<20)
	for k := range keys {
		w.check(w.txn(putsOf(k, k+1, func(k int) *pb.PutRequest { return &pb.PutRequest{Key: fmt.Append(nil, k), Value: value} })))
	}
	w.count(0) // all puts are applied
	before := w.metric(0, "etcd_debugging_mvcc_current_revision")
	keep := putsOf(0, keys, func(k int) *pb.PutRequest { return &pb.PutRequest{Key: fmt.Append(nil, k), IgnoreValue: true} })
	if _, err := w.clients.KV[0].Txn(w.ctx, keep); err != nil && !errors.Is(err, rpctypes.ErrGRPCTimeout) { // a slow disk applies it later
		t.Fatal(err)
	}
	w.until("it is applied", func([]view.Member) bool { return w.count(before+1) == keys })
	w.Kill(0)
	w.launchWith(0, limit)
	if n, size := w.count(before+1), w.metric(0, "veche_store_large_bytes"); n != keys || size < 2*keys<<20 {
		t.Errorf("%d keys were put again, and the values take %d bytes", n, size)
	}
}

// A container of 256 MiB takes 200,000 keys of 60 bytes with values of 200, starts with them, and deletes them at once.
func TestMemory_SmallKeysInASmallContainer(t *testing.T) {
	t.Parallel()
	const limit, keys, batch, clients = 256 << 20, 200_000, 125, 8
	w := newTight(t, 1, 1)
	w.launchWith(0, limit)
	put := func(k int) *pb.PutRequest {
		return &pb.PutRequest{Key: fmt.Appendf(nil, "%060d", k), Value: make([]byte, 200)}
	}
	var all sync.WaitGroup
	failed := make([]error, clients)
	for c := range clients {
		all.Go(func() {
			for k := c * batch; k < keys && failed[c] == nil; k += clients * batch {
				failed[c] = w.txn(putsOf(k, k+batch, put))
			}
		})
	}
	all.Wait()
	w.check(errors.Join(failed...))
	w.Kill(0)
	w.launchWith(0, limit)
	if n := w.count(0); n != keys {
		t.Errorf("it has %d keys", n)
	}
	w.empty(0)
	w.put(0, "again")
}

// The store and the clients of a server get more memory when its container grows, and less when it shrinks.
func TestMemory_ContainerIsResized(t *testing.T) {
	t.Parallel()
	const small, large = 96 << 20, 128 << 20
	w := newTight(t, 1, 1, "--auto-compaction-retention=0")
	if w.MemoryLimiter() != "cgroup" {
		t.Log("this process may not make control groups")
		return
	}
	w.launchWith(0, large)
	w.put(0, "first")
	const requests = `veche_limit_max{limit="request_memory"}`
	before := w.metric(0, requests)
	for _, limit := range []int64{small, large} {
		w.resize(0, limit)
		w.until("the limits follow", func([]view.Member) bool {
			return w.metric(0, `veche_memory_limit_bytes{origin="cgroup"}`) == limit/10*9 && (w.metric(0, requests) < before) == (limit == small) &&
				w.metric(0, "veche_store_resident_bytes_max") == quotaFor(limit)
		})
		w.until("there is room", func([]view.Member) bool {
			return !errors.Is(w.txn(putsOf(0, 1, func(int) *pb.PutRequest { return &pb.PutRequest{Key: make([]byte, 512<<10)} })), rpctypes.ErrGRPCNoSpace)
		})
		w.fill(0, shapes[0], quotaFor(limit))
	}
	if n := strings.Count(w.Log(0), "the limit of memory has changed"); n != 2 {
		t.Errorf("the log reports %d changes", n)
	}
}

// resize changes the limit of the control group that launchWith has made for a server.
func (w *tight) resize(i int, limit int64) {
	groups, err := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", w.PID(i)))
	w.check(err)
	group := regexp.MustCompile(`(memory)?:(/.*veche-\d+/server\d+)\n`).FindSubmatch(groups)
	if group == nil {
		w.t.Fatalf("the server has no group of its own: %s", groups)
	}
	file := "/sys/fs/cgroup" + string(group[2]) + "/memory.max"
	if len(group[1]) > 0 {
		file = "/sys/fs/cgroup/memory" + string(group[2]) + "/memory.limit_in_bytes"
	}
	w.check(os.WriteFile(file, fmt.Append(nil, limit), 0o600))
}
