//go:build faults && linux

package volumes

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials/insecure"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/dev/volume"
	"veche/internal/sys/sleep"
)

const (
	// timeout is how long anything may take that must happen, on a busy machine.
	timeout = 2 * time.Minute
	// requestMax is the timeout of one request.
	requestMax = 10 * time.Second
)

// TestMain runs the tests in a mount namespace of their own, so that no volume outlives them.
func TestMain(m *testing.M) {
	testenv.Isolate()
	volume.Isolate()
	m.Run()
}

// A disk describes a volume.
type disk struct {
	kind string // tmpfs or ext4
	mib  int64
}

// A world is a cluster whose members have a volume each.
type world struct {
	*testbed.Cluster
	n1, n2, n3 *testbed.Member   // nil if there are fewer
	asked      []*testbed.Member // by commands
	conns      map[*testbed.Member]*grpc.ClientConn
}

// newWorld returns a member for each disk. None runs yet.
func newWorld(t *testing.T, opts testbed.Options, disks ...disk) *world {
	opts.Flags = append(opts.Flags, "--auto-compaction-retention=0")
	w := &world{Cluster: opts.Processes(t, 0), conns: map[*testbed.Member]*grpc.ClientConn{}}
	var all [3]*testbed.Member
	for k, d := range disks {
		all[k] = w.addVolume(d)
	}
	w.n1, w.n2, w.n3 = all[0], all[1], all[2]
	return w
}

// addVolume adds a member whose data directory is on a new volume.
func (w *world) addVolume(d disk) *testbed.Member {
	m := w.Add(fmt.Sprint("n", len(w.Members)+1))
	volume.Mount(w, volumeOf(m), d.kind, d.mib)
	w.asked, w.conns[m] = append(w.asked, m), dial(m)
	w.Cleanup(func() { w.check(w.conns[m].Close()) })
	return m
}

// volumeOf returns where a member's volume is mounted.
func volumeOf(m *testbed.Member) string { return filepath.Dir(m.Dir()) }

// dial returns a connection with small windows, so that a client that stops reading holds up the server.
func dial(m *testbed.Member) *grpc.ClientConn {
	conn, err := grpc.NewClient("passthrough:///"+m.ClientAddr(), grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithInitialWindowSize(256<<10), grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(math.MaxInt32)),
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: backoff.Config{BaseDelay: 50 * time.Millisecond, Multiplier: 1, MaxDelay: time.Second}, MinConnectTimeout: requestMax}))
	if err != nil {
		panic(err) // only the options can be wrong
	}
	return conn
}

func (w *world) kv(m *testbed.Member) pb.KVClient { return pb.NewKVClient(w.conns[m]) }

func (w *world) check(err error) {
	w.Helper()
	testenv.Check(w, err)
}

// insist repeats a call until it succeeds, ctx ends or the timeout is used up.
func insist(ctx context.Context, what string, call func(context.Context) error) error {
	for end := time.Now().Add(timeout); ; sleep.For(ctx, 50*time.Millisecond) {
		once, cancel := context.WithTimeout(ctx, requestMax)
		err := call(once)
		cancel()
		if err == nil {
			return nil
		} else if ctx.Err() != nil || time.Now().After(end) {
			return fmt.Errorf("%s: %w", what, err)
		}
	}
}

// serves returns nil if a member answers from its own store.
func (w *world) serves(ctx context.Context, m *testbed.Member) error {
	_, err := w.kv(m).Range(ctx, &pb.RangeRequest{Key: []byte{0}, Serializable: true})
	return err
}

// compact discards the history before a revision.
func (w *world) compact(ctx context.Context, m *testbed.Member, revision int64) error {
	_, err := w.kv(m).Compact(ctx, &pb.CompactionRequest{Revision: revision})
	if errors.Is(err, rpctypes.ErrGRPCCompacted) {
		return nil
	}
	return err
}

// files returns the paths in a member's data directory that match a pattern, and their size.
func (w *world) files(m *testbed.Member, pattern string) (paths []string, bytes int64) {
	paths, _ = filepath.Glob(filepath.Join(m.Dir(), pattern)) // the patterns are well formed
	for _, path := range paths {
		if info, err := os.Stat(path); err == nil {
			bytes += info.Size()
		}
	}
	return paths, bytes
}

func (w *world) otherFile(m *testbed.Member) string { return filepath.Join(volumeOf(m), "other") }

// fillVolume lets another file take all free space of a member's volume.
func (w *world) fillVolume(m *testbed.Member) error { return volume.Fill(w.otherFile(m)) }
