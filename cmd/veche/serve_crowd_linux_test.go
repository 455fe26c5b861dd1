//go:build system

package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"veche/internal/daemon/cli"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// A server with little data admits a crowd with the memory of its store, and has a lower quota until
// the crowd has left. A full one admits fewer. Neither has more memory than its limit.
func TestMemory_CrowdAndDataShareIt(t *testing.T) {
	testenv.Long(t)
	type load struct {
		limit   int64
		clients int
		tls     bool // with a lease for each client
		shape   shape
	}
	loads := []load{{96 << 20, 400, false, shapes[0]}}
	if *memoryMatrix {
		loads = []load{{512 << 20, 4096, false, shapes[3]}, {1 << 30, 4096, true, shapes[3]}}
	}
	for _, l := range loads {
		t.Run(fmt.Sprintf("%dMiB", l.limit>>20), func(t *testing.T) {
			w := newFiller(testbed.Options{TLS: l.tls, Flags: []string{"--auto-compaction-retention=0"}}.Processes(t, 0), 1, 1)
			n1 := w.Members[0]
			w.limit(n1, l.limit, n1.Found)
			n1.Put("first", "1", 0)
			full := quotaFor(l.limit)
			quota := func() int64 { return w.metric(n1, "veche_store_resident_bytes_max") }

			admitted, leave := w.crowd(l.tls)
			if admitted < l.clients {
				t.Fatalf("an empty server admits %d clients, want %d", admitted, l.clients)
			}
			n1.MustLog("use memory of the store")
			lowest := full - full/8*6
			w.Until("the quota falls", func() bool { return quota() == lowest })
			w.fill(n1, l.shape, lowest)
			leave()
			if !*memoryMatrix { // the loan ends only after a while
				return
			}
			w.Until("the quota rises", func() bool { return quota() == full })
			w.fill(n1, l.shape, full)
			fewer, leave := w.crowd(false) // a full store grants no lease
			defer leave()
			t.Logf("it admits %d clients when it is empty, and %d when it is full", admitted, fewer)
			if fewer == 0 || quota() != full {
				t.Errorf("a full server admits %d clients, and has a quota of %d", fewer, quota())
			}
			w.empty(n1)
		})
	}
}

// crowd connects clients to the first server until it refuses them for a limit. Each has a watch
// and, if leases is set, a lease with a stream of renewals. If the server runs out of open files
// first, further watches use up its memory.
func (w *filler) crowd(leases bool) (admitted int, leave func()) {
	ctx, cancel := context.WithCancel(w.ctx)
	var served atomic.Int64
	var dialers, clients sync.WaitGroup
	for range 16 {
		dialers.Go(func() {
			var conns []*grpc.ClientConn
			for {
				conn, err := cli.Dial(ctx, w.Members[0].ClientAddr())
				if err == nil {
					clients.Go(func() { <-ctx.Done(); _ = conn.Close() })
					err = watchAndRenew(ctx, conn, leases)
				}
				if err != nil {
					if !strings.Contains(err.Error(), "(limit ") {
						w.Errorf("a client gets %v", err)
					}
					break
				}
				conns = append(conns, conn)
				served.Add(1)
			}
			for _, conn := range conns {
				if watchAndRenew(ctx, conn, false) != nil {
					return
				}
			}
		})
	}
	dialers.Wait()
	return int(served.Load()), func() { cancel(); clients.Wait() }
}

func watchAndRenew(ctx context.Context, conn *grpc.ClientConn, lease bool) error {
	watch, err := pb.NewWatchClient(conn).Watch(ctx, grpc.WaitForReady(true))
	if err != nil {
		return err
	}
	// Recv has the reason if Send fails.
	_ = watch.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: []byte("/crowd")}}})
	created, err := watch.Recv()
	if created.GetCanceled() {
		return errors.New(created.GetCancelReason())
	}
	if err != nil || !lease {
		return err
	}
	granted, err := pb.NewLeaseClient(conn).LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: 3600})
	if err != nil {
		return err
	}
	renewals, err := pb.NewLeaseClient(conn).LeaseKeepAlive(ctx)
	if err != nil {
		return err
	}
	_ = renewals.Send(&pb.LeaseKeepAliveRequest{ID: granted.GetID()})
	_, err = renewals.Recv()
	return err
}
