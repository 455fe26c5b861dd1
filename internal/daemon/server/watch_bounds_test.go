package server

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"testing/synctest"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
)

// putMany puts keys below k/ with values of 1 MB.
func (r *diskRig) putMany(keys int) {
	for i := range keys {
		r.put(fmt.Sprintf("k/%03d", i), strings.Repeat("v", 1_000_000))
	}
}

// Goal: a delete of more values on disk than the memory for answers has reaches a watcher in fragments. A watcher
// without fragments is canceled, and nothing is loaded for it. Method: etcd's client, live and from the past.
func TestWatch_DeleteThatExceedsTheMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const keys, deleted = 30, 32
		r := newDiskRig(t, true)
		r.putMany(keys)
		watcher := EtcdClient(r.context(), t, clientv3.Config{Endpoints: []string{r.clientURL("")}})
		watch := func(options ...clientv3.OpOption) clientv3.WatchChan {
			return watcher.Watch(r.context(), "k/", append(options, clientv3.WithPrefix(), clientv3.WithPrevKV(), clientv3.WithRev(deleted))...)
		}
		live := watch()
		r.delete("k/", "k0")
		for _, events := range []clientv3.WatchChan{live, watch()} {
			if m := <-events; !errors.Is(m.Err(), rpctypes.ErrCompacted) || m.CompactRevision != deleted+1 || !strings.Contains(m.CancelReason, "with fragments") {
				t.Fatalf("%d events, %v: %s", len(m.Events), m.Err(), m.CancelReason)
			}
		}
		if r.behind.Load() > 0 {
			t.Errorf("%d values were loaded", r.behind.Load())
		}
		m := <-watch(clientv3.WithFragment())
		if len(m.Events) != keys || m.Err() != nil {
			t.Fatalf("%d events in fragments, %v", len(m.Events), m.Err())
		}
		for i, e := range m.Events {
			if string(e.Kv.Key) != fmt.Sprintf("k/%03d", i) || len(e.PrevKv.Value) != 1_000_000 {
				t.Errorf("event %d is of %s, with %d bytes", i, e.Kv.Key, len(e.PrevKv.Value))
			}
		}
	})
}

// Goal: a client that has stopped reading keeps no garbage, and learns of the compaction when it reads on.
// Method: a watch from the past and a RangeStream, whose client takes only a small window.
func TestValues_StalledStreamsKeepNoGarbage(t *testing.T) {
	keys := &pb.RangeRequest{Key: []byte("k/"), RangeEnd: []byte("k0")}
	for name, open := range map[string]func(context.Context, *grpc.ClientConn) (next func() error){
		"watch": func(ctx context.Context, conn *grpc.ClientConn) func() error {
			w, err := pb.NewWatchClient(conn).Watch(ctx, grpc.MaxCallRecvMsgSize(math.MaxInt32))
			if err == nil {
				create := &pb.WatchCreateRequest{Key: keys.Key, RangeEnd: keys.RangeEnd, StartRevision: 1}
				err = w.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}})
			}
			return func() error {
				if err != nil {
					return err
				}
				m, err := w.Recv()
				if m.GetCompactRevision() > 0 {
					return rpctypes.ErrGRPCCompacted
				}
				return err
			}
		},
		"range": func(ctx context.Context, conn *grpc.ClientConn) func() error {
			stream, err := pb.NewKVClient(conn).RangeStream(ctx, keys)
			return func() error {
				if err == nil {
					_, err = stream.Recv()
				}
				return err
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newDiskRig(t, true)
				r.putMany(8)
				conn := r.connect(grpc.WithStaticStreamWindowSize(64 << 10)) // so that it soon takes no more
				next := open(r.context(), conn)
				r.await("it has loaded more than the window takes", func() bool { return r.reads.Load() >= 2 })
				r.awaitNoHolds()
				err := next()
				for err == nil {
					err = next()
				}
				if !errors.Is(err, rpctypes.ErrGRPCCompacted) {
					t.Error(err)
				}
			})
		})
	}
}

// Goal: a backup whose client reads nothing frees its garbage on a disk that is short of room, and says why it
// has ended. On a roomy disk a slow one finishes. Method: all values are discarded during its first piece.
func TestBackup_GivesWayToTheDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for name, backup := range map[string]func(*diskRig, func([]byte) error) error{
			"backup": func(r *diskRig, send func([]byte) error) error {
				return r.s.service.Backup(r.context(), "n1", "1", false, send)
			},
			"export": func(r *diskRig, send func([]byte) error) error {
				return r.s.service.Export(r.context(), exportStore, false, send)
			},
		} {
			for _, short := range []bool{false, true} {
				r, size := newDiskRig(t, true), 0
				r.putMany(4)
				err := backup(r, func(p []byte) error {
					if size += len(p); size > len(p) {
						return nil
					}
					if r.discardAll(); short {
						r.disk.Hurry()
					}
					for range 30 {
						r.disk.Review(1000)
					}
					if short {
						r.awaitNoHolds()
					}
					return nil
				})
				if short != (err != nil) || short && !strings.Contains(err.Error(), "disk space") || !short && size < 4_000_000 {
					t.Errorf("%s, short %v: %d bytes, %v", name, short, size, err)
				}
			}
		}
	})
}
