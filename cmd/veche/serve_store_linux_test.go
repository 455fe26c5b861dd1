//go:build system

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

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

func putsOf(from, to int, put func(k int) *pb.PutRequest) *pb.TxnRequest {
	txn := &pb.TxnRequest{}
	for k := from; k < to; k++ {
		txn.Success = append(txn.Success, &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: put(k)}})
	}
	return txn
}

// txn sends a transaction to the first server until that answers.
func (w *filler) txn(txn *pb.TxnRequest) error {
	return w.insist(w.Members[0], func() error { _, err := kvOf(w.Members[0]).Txn(w.ctx, txn); return err })
}

// count returns the number of keys from a revision on, on the first server.
func (w *filler) count(from int64) (n int) {
	w.Helper()
	testenv.Check(w, w.insist(w.Members[0], func() error {
		res, err := kvOf(w.Members[0]).Range(w.ctx, &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}, KeysOnly: true, CountOnly: from == 0, MinModRevision: from})
		if n = len(res.GetKvs()); from == 0 {
			n = int(res.GetCount())
		}
		return err
	}))
	return n
}

// A small transaction that keeps more values than the server has memory is applied, and again after a restart.
func TestMemory_PutsThatKeepTheirValues(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const limit, keys = 96 << 20, 100
	w := newFiller(testbed.Options{Flags: []string{"--auto-compaction-retention=0"}}.Processes(t, 0), 1, 1)
	n1 := w.Members[0]
	w.limit(n1, limit, n1.Found)
	value := make([]byte, 1<<20)
	for k := range keys {
		testenv.Check(w, w.txn(putsOf(k, k+1, func(k int) *pb.PutRequest { return &pb.PutRequest{Key: fmt.Append(nil, k), Value: value} })))
	}
	w.count(0) // all puts are applied
	before := w.metric(n1, "etcd_debugging_mvcc_current_revision")
	keep := putsOf(0, keys, func(k int) *pb.PutRequest { return &pb.PutRequest{Key: fmt.Append(nil, k), IgnoreValue: true} })
	if _, err := kvOf(n1).Txn(w.ctx, keep); err != nil && !errors.Is(err, rpctypes.ErrGRPCTimeout) { // a slow disk applies it later
		t.Fatal(err)
	}
	w.Until("it is applied", func() bool { return w.count(before+1) == keys })
	n1.Kill()
	w.limit(n1, limit, n1.Serve)
	if n, size := w.count(before+1), w.metric(n1, "veche_store_large_bytes"); n != keys || size < 2*keys<<20 {
		t.Errorf("%d keys were put again, and the values take %d bytes", n, size)
	}
}

// A container of 256 MiB takes 200,000 keys of 60 bytes with values of 200, starts with them, and deletes them at once.
func TestMemory_SmallKeysInASmallContainer(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const limit, keys, batch, clients = 256 << 20, 200_000, 125, 8
	w := newFiller(testbed.Processes(t, 0), 1, 1)
	n1 := w.Members[0]
	w.limit(n1, limit, n1.Found)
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
	testenv.Check(w, errors.Join(failed...))
	n1.Kill()
	w.limit(n1, limit, n1.Serve)
	if n := w.count(0); n != keys {
		t.Errorf("it has %d keys", n)
	}
	w.empty(n1)
	n1.Put("again", "1", 0)
}

// The store and the clients of a server get more memory when its container grows, and less when it shrinks.
func TestMemory_ContainerIsResized(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const small, large = 96 << 20, 128 << 20
	w := newFiller(testbed.Options{Flags: []string{"--auto-compaction-retention=0"}}.Processes(t, 0), 1, 1)
	n1 := w.Members[0]
	if w.MemoryGroup().Limiter() != "cgroup" {
		t.Log("this process may not make control groups")
		return
	}
	w.limit(n1, large, n1.Found)
	n1.Put("first", "1", 0)
	const requests = `veche_limit_max{limit="request_memory"}`
	before := w.metric(n1, requests)
	for _, limit := range []int64{small, large} {
		w.resize(n1, limit)
		w.Until("the limits follow", func() bool {
			return w.metric(n1, `veche_memory_limit_bytes{origin="cgroup"}`) == limit/10*9 && (w.metric(n1, requests) < before) == (limit == small) &&
				w.metric(n1, "veche_store_resident_bytes_max") == quotaFor(limit)
		})
		w.Until("there is room", func() bool {
			return !errors.Is(w.txn(putsOf(0, 1, func(int) *pb.PutRequest { return &pb.PutRequest{Key: make([]byte, 512<<10)} })), rpctypes.ErrGRPCNoSpace)
		})
		w.fill(n1, shapes[0], quotaFor(limit))
	}
	if n := strings.Count(n1.Logs(), "the limit of memory has changed"); n != 2 {
		t.Errorf("the log reports %d changes", n)
	}
}

// resize changes the limit of the control group that the bed has made for a server.
func (w *filler) resize(m *testbed.Member, limit int64) {
	groups, err := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", m.Process().Process.Pid))
	testenv.Check(w, err)
	group := regexp.MustCompile(`(memory)?:(/.*veche-\d+/server\d+)\n`).FindSubmatch(groups)
	if group == nil {
		w.Fatalf("the server has no group of its own: %s", groups)
	}
	file := "/sys/fs/cgroup" + string(group[2]) + "/memory.max"
	if len(group[1]) > 0 {
		file = "/sys/fs/cgroup/memory" + string(group[2]) + "/memory.limit_in_bytes"
	}
	testenv.Check(w, os.WriteFile(file, fmt.Append(nil, limit), 0o600))
}
