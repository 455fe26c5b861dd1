package main

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/dev/testbed"
)

// withOldValues runs a test with a server whose file has the first of 200 versions of the key k.
func withOldValues(t *testing.T, test func(c *testbed.Cluster, m *testbed.Member, first int64)) {
	t.Parallel()
	testbed.Options{Flags: []string{"--recent-bytes=2KiB"}}.Virtual(t, 1, func(c *testbed.Cluster) {
		m := c.Members[0]
		first, err := kvOf(m).Put(c.Context(), &pb.PutRequest{Key: []byte("k"), Value: []byte(oldValue(0))})
		if err != nil {
			c.Fatal(err)
		}
		for n := 1; n < 200; n++ {
			m.Put("k", oldValue(n), 0)
		}
		c.Until("old values are on disk", func() bool { return historyFile(m) != "" })
		test(c, m, first.Header.Revision)
	})
}

func oldValue(n int) string { return fmt.Sprintf("%0200d", n) }

func historyFile(m *testbed.Member) string {
	names, _ := filepath.Glob(filepath.Join(m.Dir(), "history-*.tmp"))
	return append(names, "")[0]
}

func sortedAt(at int64) *pb.RangeRequest {
	return &pb.RangeRequest{Key: []byte("k"), RangeEnd: []byte("l"), Revision: at,
		SortTarget: pb.RangeRequest_VALUE, SortOrder: pb.RangeRequest_ASCEND}
}

func writeAndRead(q *pb.RangeRequest) *pb.TxnRequest {
	return &pb.TxnRequest{Success: []*pb.RequestOp{
		{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: []byte("other")}}},
		{Request: &pb.RequestOp_RequestRange{RequestRange: q}}}}
}

// readOldValues reads the first version in each way, and returns the first error.
func readOldValues(c *testbed.Cluster, m *testbed.Member, first int64) error {
	point := &pb.RangeRequest{Key: []byte("k"), Revision: first}
	for _, q := range []*pb.RangeRequest{point, sortedAt(first)} {
		if r, err := kvOf(m).Range(c.Context(), q); err != nil || string(r.Kvs[0].Value) != oldValue(0) {
			return fmt.Errorf("a read returns %v, %w", r, err)
		}
		r, err := kvOf(m).Txn(c.Context(), writeAndRead(q))
		if err != nil || string(r.Responses[1].GetResponseRange().Kvs[0].Value) != oldValue(0) {
			return fmt.Errorf("a transaction returns %v, %w", r, err)
		}
	}
	w, err := pb.NewWatchClient(m.Conn()).Watch(c.Context())
	if err == nil {
		create := &pb.WatchCreateRequest{Key: []byte("k"), StartRevision: first + 1, PrevKv: true}
		err = w.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}})
	}
	for n := 1; n < 200 && err == nil; {
		var events *pb.WatchResponse
		events, err = w.Recv()
		for _, e := range events.GetEvents() {
			if string(e.Kv.Value) != oldValue(n) || string(e.PrevKv.Value) != oldValue(n-1) {
				return fmt.Errorf("event %d is %v", n, e)
			}
			n++
		}
	}
	return err
}

func mustHaveOldValues(c *testbed.Cluster, m *testbed.Member, first int64) {
	c.Helper()
	if err := readOldValues(c, m, first); err != nil {
		c.Fatal(err)
	}
}

// Goal: a server whose disk has changed an old value does not return it, stops with advice, and has it after a start.
func TestHistory_DamagedFileStopsTheServer(t *testing.T) {
	withOldValues(t, func(c *testbed.Cluster, m *testbed.Member, first int64) {
		mustHaveOldValues(c, m, first)
		if err := os.WriteFile(historyFile(m), make([]byte, 1000), 0o600); err != nil {
			c.Fatal(err)
		}
		if r, err := kvOf(m).Range(c.Context(), &pb.RangeRequest{Key: []byte("k"), Revision: first}); err == nil {
			c.Errorf("a read returns %v", r)
		}
		m.MustExit("the disk has changed old values", "start n1 again; nothing that was confirmed is lost")
		m.Start()
		c.Settle()
		mustHaveOldValues(c, m, first)
	})
}

// Goal: old values give up their space when the disk fills, and take it again later.
func TestHistory_GivesWayOnAFullDisk(t *testing.T) {
	withOldValues(t, func(c *testbed.Cluster, m *testbed.Member, first int64) {
		m.FillDisk(0)
		c.Until("the file is gone", func() bool { return historyFile(m) == "" })
		if r, err := kvOf(m).Range(c.Context(), sortedAt(first)); err != nil || string(r.Kvs[0].Value) != oldValue(0) {
			c.Errorf("a read returns %v, %v", r, err)
		}
		m.HealDisk()
		c.Until("the file is back", func() bool { return historyFile(m) != "" })
		c.Pass(5 * time.Second)
		mustHaveOldValues(c, m, first)
	})
}

// Goal: while the file of old values hangs, only those who need it wait. Method: each kind of reader is under way,
// while a lease is renewed and its key is written.
func TestHistory_HungFileStallsNoLease(t *testing.T) {
	withOldValues(t, func(c *testbed.Cluster, m *testbed.Member, first int64) {
		lease, all := m.Grant(2*time.Second), &pb.RangeRequest{Key: []byte("k"), RangeEnd: []byte("l"), Revision: first}
		readers := []func() error{
			func() error { return readOldValues(c, m, first) },
			func() error { _, err := kvOf(m).Range(c.Context(), sortedAt(first)); return err },
			func() error { _, err := kvOf(m).Txn(c.Context(), writeAndRead(all)); return err },
			func() error {
				q := sortedAt(first + 1)
				q.Key, q.Limit = []byte("a"), 1
				_, err := kvOf(m).Txn(c.Context(), writeAndRead(q))
				return err
			},
			func() error {
				_, err := pb.NewMaintenanceClient(m.Conn()).HashKV(c.Context(), &pb.HashKVRequest{Revision: first})
				return err
			},
		}
		m.HangHistory()
		ended := make(chan error, len(readers))
		for _, read := range readers {
			go func() { ended <- read() }()
		}
		renewals, err := pb.NewLeaseClient(m.Conn()).LeaseKeepAlive(c.Context())
		for n := 0; n < 30 && err == nil; n++ {
			if err = renewals.Send(&pb.LeaseKeepAliveRequest{ID: lease}); err == nil {
				_, err = renewals.Recv()
			}
			m.Put("leased", oldValue(n), lease)
			c.Pass(100 * time.Millisecond)
		}
		if err != nil || len(ended) > 0 {
			c.Errorf("%d readers have not waited; the renewals: %v", len(ended), err)
		}
		m.HealDisk()
		for range readers {
			if err := <-ended; err != nil {
				c.Error(err)
			}
		}
	})
}
