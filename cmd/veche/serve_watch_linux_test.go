package main

import (
	"bufio"
	"fmt"
	"math"
	"net/http"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"veche/internal/dev/testenv"
)

// watchLarge opens a watch of the keys of putLarge on its own connection, and waits until it is created. The
// client takes only a small window of what it does not read.
func (w *town) watchLarge(create *pb.WatchCreateRequest) pb.Watch_WatchClient {
	w.t.Helper()
	conn, err := grpc.NewClient(w.Nodes[0].Client, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithStaticStreamWindowSize(64<<10))
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { conn.Close() })
	stream, err := pb.NewWatchClient(conn).Watch(w.ctx, grpc.MaxCallRecvMsgSize(math.MaxInt32))
	if create.Key, create.RangeEnd = []byte("k"), []byte("l"); err == nil {
		err = stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}})
	}
	if err == nil {
		_, err = stream.Recv()
	}
	if err != nil {
		w.t.Fatal(err)
	}
	return stream
}

// Goal: a server stays within its memory when a prefix on disk is deleted under watches with previous values.
// Method: half as many values as it has memory, and watchers with and without fragments, in gRPC and JSON.
func TestMemory_WatchOfADeletedPrefix(t *testing.T) {
	t.Parallel()
	const limit, keys = 128 << 20, 1000
	w := newTight(t, 1, 1)
	w.launchWith(0, limit)
	w.put(0, "first")
	deleted := w.town.putLarge(0, 0, keys) + 1
	whole, inFragments := w.watchLarge(&pb.WatchCreateRequest{PrevKv: true}), w.watchLarge(&pb.WatchCreateRequest{PrevKv: true, Fragment: true})
	_, err := w.clients.KV[0].DeleteRange(w.ctx, &pb.DeleteRangeRequest{Key: []byte("k"), RangeEnd: []byte("l")})
	w.check(err)
	for events, more := 0, true; more; {
		m, err := inFragments.Recv()
		w.check(err)
		if events, more = events+len(m.Events), m.Fragment; !more && events != keys {
			t.Errorf("%d events in fragments", events)
		}
	}
	if m, err := whole.Recv(); err != nil || !m.Canceled || m.CompactRevision != deleted+1 {
		t.Errorf("without fragments: %d events, compacted at %d, %v", len(m.GetEvents()), m.GetCompactRevision(), err)
	}
	create := fmt.Sprintf(`{"create_request":{"key":"aw==","range_end":"bA==","prev_kv":true,"start_revision":%d}}`, deleted)
	request, err := http.NewRequestWithContext(w.ctx, http.MethodPost, "http://"+w.Nodes[0].Client+"/v3/watch", strings.NewReader(create))
	w.check(err)
	response, err := http.DefaultClient.Do(request)
	w.check(err)
	defer response.Body.Close()
	lines := bufio.NewScanner(response.Body)
	lines.Scan() // the watch was created
	if !lines.Scan() || !strings.Contains(lines.Text(), fmt.Sprintf(`"compact_revision":"%d"`, deleted+1)) {
		t.Errorf("in JSON: %.200s, %v", lines.Text(), lines.Err())
	}
}

// Goal: the space of compacted values returns while a watcher reads nothing, and that watcher learns what it has
// missed. Method: overwrite and compact all keys four times.
func TestServe_StalledWatcherKeepsNoGarbage(t *testing.T) {
	testenv.Parallel(t)
	const keys = 20
	w := newTown(t, 1, 1, "--values-in-memory", "1", "--snapshot-bytes", "1MiB")
	w.putLarge(0, 0, keys)
	w.awaitCheckpoint(0)
	stream := w.watchLarge(&pb.WatchCreateRequest{StartRevision: 1})
	for range 4 {
		if _, err := w.clients.KV[0].Compact(w.ctx, &pb.CompactionRequest{Revision: w.putLarge(0, 0, keys)}); err != nil {
			t.Fatal(err)
		}
	}
	w.awaitCheckpoint(0) // which writes all values to their files
	w.eventually("the space has returned", func() bool { return w.blobBytes(0) <= 2*keys*len(valueNumber(0)) })
	for next := int64(2); ; {
		m, err := stream.Recv()
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range m.Events {
			if next++; e.Kv.ModRevision != next-1 {
				t.Fatalf("revision %d follows %d", e.Kv.ModRevision, next-2)
			}
		}
		if m.CompactRevision > next {
			return
		}
	}
}
