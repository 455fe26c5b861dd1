//go:build faults && linux

package volumes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"golang.org/x/sys/unix"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials/insecure"

	"veche/cluster"
	"veche/internal/dev/testenv"
)

const (
	// patience is how long anything may take that must happen, on a busy machine.
	patience = 2 * time.Minute
	// requestMax is the timeout of one request.
	requestMax = 10 * time.Second
	ownMounts  = "VOLUMES_TEST_HAS_OWN_MOUNTS"
)

// TestMain runs the tests in a mount namespace of their own, so that no volume outlives them.
func TestMain(m *testing.M) {
	testenv.Isolate()
	if os.Getenv(ownMounts) != "" {
		os.Exit(m.Run())
	}
	runtime.LockOSThread() // the child dies with this thread
	cmd := exec.Command("/proc/self/exe", os.Args[1:]...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), ownMounts+"=1"), os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: unix.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL}
	if err := cmd.Run(); err != nil {
		fmt.Println("the tests in a mount namespace, which needs root:", err)
		os.Exit(1)
	}
}

// A disk describes a volume.
type disk struct {
	kind string // tmpfs or ext4
	mib  int64
}

// A world is a cluster whose members have a volume each.
type world struct {
	*cluster.Cluster
	t       *testing.T
	conns   []*grpc.ClientConn
	volumes []string // where they are mounted
}

func newWorld(t *testing.T, opts cluster.Options, disks ...disk) *world {
	opts.Nodes, opts.Founders, opts.Dir, opts.Program = len(disks), cmp.Or(opts.Founders, len(disks)), t.TempDir(), testenv.Veche(t)
	opts.Serve = append(opts.Serve, "--auto-compaction-retention=0")
	c, err := cluster.New(opts)
	if err != nil {
		t.Fatal(err)
	}
	w := &world{Cluster: c, t: t}
	t.Cleanup(c.Close)
	for i, d := range disks {
		volume := c.Nodes[i].Dir
		w.check(mount(volume, d))
		c.Nodes[i].Dir = filepath.Join(volume, "data")
		w.conns, w.volumes = append(w.conns, w.dial(i)), append(w.volumes, volume)
		t.Cleanup(func() {
			c.Kill(i)
			if t.Failed() {
				lines := strings.Split(c.Log(i), "\n")
				t.Logf("the end of the log of %s:\n%s", c.Nodes[i].Name, strings.Join(lines[max(len(lines)-80, 0):], "\n"))
			}
			w.check(errors.Join(w.conns[i].Close(), unix.Unmount(volume, unix.MNT_DETACH)))
		})
	}
	return w
}

func mount(dir string, d disk) error {
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	if d.kind == "tmpfs" {
		return unix.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprintf("size=%dm", d.mib))
	}
	image := dir + ".image"
	for _, line := range [][]string{ // large blocks leave the least space
		{"mkfs.ext4", "-q", "-F", "-b", "4096", image, fmt.Sprintf("%dm", d.mib)},
		{"mount", "-o", "loop", image, dir},
	} {
		if said, err := exec.Command(line[0], line[1:]...).CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w: %s", line, err, said)
		}
	}
	return nil
}

// dial returns a connection with small windows, so that a client that stops reading holds up the server.
func (w *world) dial(i int) *grpc.ClientConn {
	conn, err := grpc.NewClient("passthrough:///"+w.Nodes[i].Client, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithInitialWindowSize(256<<10), grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(math.MaxInt32)),
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: backoff.Config{BaseDelay: 50 * time.Millisecond, Multiplier: 1, MaxDelay: time.Second}, MinConnectTimeout: requestMax}))
	if err != nil {
		panic(err) // only the options can be wrong
	}
	return conn
}

func (w *world) kv(i int) pb.KVClient { return pb.NewKVClient(w.conns[i]) }

func (w *world) check(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// insist repeats a call until it succeeds, ctx ends or the patience is used up.
func insist(ctx context.Context, what string, call func(context.Context) error) error {
	for end := time.Now().Add(patience); ; cluster.Pause(ctx, 50*time.Millisecond) {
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
func (w *world) serves(ctx context.Context, i int) error {
	_, err := w.kv(i).Range(ctx, &pb.RangeRequest{Key: []byte{0}, Serializable: true})
	return err
}

// compact discards the history before a revision.
func (w *world) compact(ctx context.Context, i int, revision int64) error {
	_, err := w.kv(i).Compact(ctx, &pb.CompactionRequest{Revision: revision})
	if errors.Is(err, rpctypes.ErrGRPCCompacted) {
		return nil
	}
	return err
}

// files returns the paths in a member's data directory that match a pattern, and their size.
func (w *world) files(i int, pattern string) (paths []string, bytes int64) {
	paths, _ = filepath.Glob(filepath.Join(w.Nodes[i].Dir, pattern)) // the patterns are well formed
	for _, path := range paths {
		if info, err := os.Stat(path); err == nil {
			bytes += info.Size()
		}
	}
	return paths, bytes
}

func (w *world) otherFile(i int) string { return filepath.Join(w.volumes[i], "other") }

// fillVolume lets another file take all free space of a member's volume.
func (w *world) fillVolume(i int) error {
	f, err := os.OpenFile(w.otherFile(i), os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	for size, part := info.Size(), int64(16<<20); part >= 4096; {
		if size > 1<<30 {
			return errors.Join(errors.New("the file is not on a small volume"), f.Truncate(0))
		}
		switch err := unix.Fallocate(int(f.Fd()), 0, size, part); {
		case errors.Is(err, unix.ENOSPC):
			part /= 16
		case err == nil:
			size += part
		case !errors.Is(err, unix.EINTR):
			return fmt.Errorf("fill a volume: %w", err)
		}
	}
	return nil
}
