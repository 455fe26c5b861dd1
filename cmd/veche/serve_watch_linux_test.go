//go:build system

package main

import (
	"bufio"
	"fmt"
	"net/http"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// Goal: a server stays within its memory when a prefix on disk is deleted under watches with previous values.
// Method: half as many values as it has memory, and watchers with and without fragments, in gRPC and JSON.
func TestMemory_WatchOfADeletedPrefix(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const limit, keys = 128 << 20, 1000
	w := newFiller(testbed.Processes(t, 0), 1, 1)
	n1 := w.Members[0]
	w.limit(n1, limit, n1.Found)
	n1.Put("first", "1", 0)
	deleted := putLarge(w.Cluster, n1, 0, keys) + 1
	whole, inFragments := watchLarge(w.Cluster, n1, &pb.WatchCreateRequest{PrevKv: true}), watchLarge(w.Cluster, n1, &pb.WatchCreateRequest{PrevKv: true, Fragment: true})
	_, err := kvOf(n1).DeleteRange(w.ctx, &pb.DeleteRangeRequest{Key: []byte("k"), RangeEnd: []byte("l")})
	testenv.Check(w, err)
	for events, more := 0, true; more; {
		m, err := inFragments.Recv()
		testenv.Check(w, err)
		if events, more = events+len(m.Events), m.Fragment; !more && events != keys {
			t.Errorf("%d events in fragments", events)
		}
	}
	if m, err := whole.Recv(); err != nil || !m.Canceled || m.CompactRevision != deleted+1 {
		t.Errorf("without fragments: %d events, compacted at %d, %v", len(m.GetEvents()), m.GetCompactRevision(), err)
	}
	create := fmt.Sprintf(`{"create_request":{"key":"aw==","range_end":"bA==","prev_kv":true,"start_revision":%d}}`, deleted)
	request, err := http.NewRequestWithContext(w.ctx, http.MethodPost, "http://"+n1.ClientAddr()+"/v3/watch", strings.NewReader(create))
	testenv.Check(w, err)
	response, err := http.DefaultClient.Do(request)
	testenv.Check(w, err)
	defer response.Body.Close()
	lines := bufio.NewScanner(response.Body)
	lines.Scan() // the watch was created
	if !lines.Scan() || !strings.Contains(lines.Text(), fmt.Sprintf(`"compact_revision":"%d"`, deleted+1)) {
		t.Errorf("in JSON: %.200s, %v", lines.Text(), lines.Err())
	}
}
