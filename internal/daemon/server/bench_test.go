//go:build system

package server

import (
	"context"
	"fmt"
	"sync"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// The costs of the server itself: gRPC over loopback, checks, conversion and the store,
// with a fake cluster that commits at once.

func BenchmarkEdge_Put(b *testing.B) {
	r := newRigOn(b, kernel{}, nil)
	benchmarkPuts(r.context(), b, r)
}

func benchmarkPuts(ctx context.Context, b *testing.B, r *rig) {
	req := &pb.PutRequest{Key: []byte("a/key"), Value: make([]byte, 256)}
	b.ResetTimer()
	b.ReportAllocs()
	b.RunParallel(func(p *testing.PB) {
		for p.Next() {
			if _, err := r.kv.Put(ctx, req); err != nil {
				b.Error(err)
				return
			}
		}
	})
}

func BenchmarkEdge_Range(b *testing.B) {
	r := newRigOn(b, kernel{}, nil)
	ctx := r.context()
	r.put("key", "value")
	req := &pb.RangeRequest{Key: []byte("key")}
	b.ReportAllocs()
	b.RunParallel(func(p *testing.PB) {
		for p.Next() {
			if _, err := r.kv.Range(ctx, req); err != nil {
				b.Error(err)
				return
			}
		}
	})
}

// The time from a put until every watcher has its event, on 100 streams. Idle watchers
// watch other keys of the same streams.
func BenchmarkWatch_PutToEvents(b *testing.B) {
	for _, n := range []struct{ watchers, idle int }{{1, 0}, {1, 10_000}, {10_000, 0}} {
		b.Run(fmt.Sprint(n.watchers, " watchers, ", n.idle, " idle"), func(b *testing.B) {
			r := newRigOn(b, kernel{}, nil)
			streams := make([]*watchRig, min(100, max(n.watchers, n.idle)))
			for i := range streams {
				streams[i] = r.watch(r.context())
			}
			for i := range n.watchers + n.idle {
				w, key := streams[i%len(streams)], "key"
				if i >= n.watchers {
					key = fmt.Sprint("idle/", i)
				}
				w.create(&pb.WatchCreateRequest{Key: []byte(key)})
				w.next()
			}
			b.ResetTimer()
			for b.Loop() {
				r.put("key", "value")
				var all sync.WaitGroup
				for i, w := range streams[:min(len(streams), n.watchers)] {
					all.Go(func() {
						for range (n.watchers + len(streams) - 1 - i) / len(streams) {
							if _, err := w.Recv(); err != nil {
								b.Error(err)
							}
						}
					})
				}
				all.Wait()
			}
		})
	}
}

// BenchmarkEdge_PutAsUser is BenchmarkEdge_Put with the token of a user that has one range.
func BenchmarkEdge_PutAsUser(b *testing.B) {
	r := newRigOn(b, kernel{}, nil)
	enableUsers(r.context(), b, r.conn)
	benchmarkPuts(loggedIn(r.context(), b, r.conn, "ann"), b, r)
}
