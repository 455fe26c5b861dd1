//go:build system

package main

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/daemon/cli"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// largeValue returns the key and the value with a number. Values have from 300 bytes to the most that a
// request allows, and do not compress.
func largeValue(n int64) (key, value []byte) {
	sizes := [...]int{300, 1 << 10, 8 << 10, 33 << 10, 250 << 10, 1535 << 10, 257}
	value = make([]byte, sizes[n%int64(len(sizes))])
	_, _ = rand.NewChaCha8([32]byte{byte(n), byte(n >> 8), byte(n >> 16)}).Read(value) // never fails
	return fmt.Appendf(nil, "large/%08d", n), value
}

// Without any setting, a server takes more data than its store has memory from many clients, refuses none of it,
// and serves it to lists and watches: after a crash too, and on a new member. None exceeds its limit.
func TestMemory_TakesMoreThanItHas(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	limit, data, clients := int64(256<<20), int64(390<<20), 64
	if !*memoryMatrix {
		limit, data, clients = 128<<20, 48<<20, 16 // its store has 17 MiB
	}
	w := newFiller(testbed.Processes(t, 0), 1, 2)
	n1, n2 := w.Members[0], w.Members[1]
	w.limit(n1, limit, n1.Found)
	n1.Put("first", "1", 0)
	var written atomic.Int64
	var all sync.WaitGroup
	for range clients {
		all.Go(func() {
			for written.Load() < data {
				key, value := largeValue(w.keys.Add(1))
				if err := w.insist(n1, func() error {
					_, err := kvOf(n1).Put(w.ctx, &pb.PutRequest{Key: key, Value: value})
					return err
				}); err != nil {
					t.Errorf("after %d MiB: %v", written.Load()>>20, err)
					return
				}
				written.Add(int64(len(value)))
			}
		})
	}
	all.Wait()
	if large, onDisk := w.metric(n1, "veche_store_large_bytes"), w.metric(n1, "veche_disk_values_bytes"); t.Failed() || large < data || onDisk < data/4 {
		t.Fatalf("%d bytes of large values, %d on disk", large, onDisk)
	}
	w.watchesLarge(n1)
	n1.Kill()
	w.limit(n1, limit, n1.Serve)
	n1.Put("again", "1", 0)
	w.limit(n2, limit, n2.Serve)
	w.caughtUp(n2)
	w.listsLarge(n2)
	if *memoryMatrix {
		w.listsLarge(n1)
		w.watchesLarge(n2)
	}
}

// isLarge checks a version against largeValue, and returns its number.
func (w *filler) isLarge(key, value []byte) (n int64) {
	w.Helper()
	_, err := fmt.Sscanf(string(key), "large/%d", &n)
	if _, want := largeValue(n); err != nil || !bytes.Equal(value, want) {
		w.Fatalf("%s has a wrong value of %d bytes: %v", key, len(value), err)
	}
	return n
}

// listsLarge reads all large values from a server, in pages.
func (w *filler) listsLarge(m *testbed.Member) {
	w.Helper()
	for next := int64(1); next <= w.keys.Load(); {
		var page *pb.RangeResponse
		testenv.Check(w, w.insist(m, func() (err error) {
			page, err = kvOf(m).Range(w.ctx, &pb.RangeRequest{Key: fmt.Appendf(nil, "large/%08d", next), RangeEnd: []byte("large0"), Limit: 12})
			return err
		}))
		if len(page.Kvs) == 0 {
			w.Fatalf("the list ends before key %d", next)
		}
		for _, kv := range page.Kvs {
			if n := w.isLarge(kv.Key, kv.Value); n != next {
				w.Fatalf("key %d is listed, want %d", n, next)
			}
			next++
		}
	}
}

// watchesLarge reads all large values from the history of a server.
func (w *filler) watchesLarge(m *testbed.Member) {
	w.Helper()
	conn, err := cli.Dial(w.ctx, m.ClientAddr())
	testenv.Check(w, err)
	defer conn.Close()
	stream, err := pb.NewWatchClient(conn).Watch(w.ctx)
	testenv.Check(w, err)
	create := &pb.WatchCreateRequest{Key: []byte("large/"), RangeEnd: []byte("large0"), StartRevision: 1}
	testenv.Check(w, stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}))
	for seen := map[int64]bool{}; int64(len(seen)) < w.keys.Load(); {
		res, err := stream.Recv()
		if err != nil || res.Canceled {
			w.Fatalf("the watch ends after %d keys: %v, %v", len(seen), res, err)
		}
		for _, e := range res.Events {
			seen[w.isLarge(e.Kv.Key, e.Kv.Value)] = true
		}
	}
}
