package main

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"veche/internal/daemon/cli"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/sys/network"
)

// valuesOnDisk are the flags of a server that moves all large values to disk, and soon cuts its log.
var valuesOnDisk = []string{"--values-in-memory", "1", "--snapshot-bytes", "64KiB", "--max-log-bytes", "4MiB"}

func valueNumber(n int) string { return strings.Repeat(fmt.Sprintf("%7d,", n), 8<<10) }

// putLarge writes values of 64 KiB under the keys from one number up to another, and returns the last revision.
func putLarge(c *testbed.Cluster, m *testbed.Member, from, to int) int64 {
	c.Helper()
	for n := from; n < to; n++ {
		m.Put(fmt.Sprint("k", n), valueNumber(n), 0)
	}
	r, err := kvOf(m).Range(c.Context(), &pb.RangeRequest{Key: []byte("none"), Serializable: true})
	testenv.Check(c, err)
	return r.Header.Revision
}

// awaitCheckpoint writes until a node's log no longer has the values that it has now.
func awaitCheckpoint(c *testbed.Cluster, m *testbed.Member) {
	c.Helper()
	c.Until("checkpoints are allowed", func() bool {
		return slices.ContainsFunc(c.Members, func(m *testbed.Member) bool { return strings.Contains(m.Logs(), "keeps its large values on disk") })
	})
	for range 3 {
		before, _ := filepath.Glob(filepath.Join(m.Dir(), "*.snap"))
		c.Until("there is another snapshot", func() bool {
			after, _ := filepath.Glob(filepath.Join(m.Dir(), "*.snap"))
			return len(after) > 0 && !slices.Contains(before, after[len(after)-1]) || padLog(c, m)
		})
	}
}

// padLog lengthens the log without changing the store. It returns false.
func padLog(c *testbed.Cluster, m *testbed.Member) bool {
	_, _ = kvOf(m).DeleteRange(c.Context(), &pb.DeleteRangeRequest{Key: make([]byte, 32<<10)}) // it is called again
	return false
}

// blobBytes returns the size of the files with the values of a node.
func blobBytes(m *testbed.Member) int {
	size := 0
	for _, name := range valueFiles(m, "*.blob") {
		if info, err := os.Stat(name); !errors.Is(err, fs.ErrNotExist) {
			size += int(info.Size())
		}
	}
	return size
}

func valueFiles(m *testbed.Member, pattern string) []string {
	names, _ := filepath.Glob(filepath.Join(m.Dir(), "values", pattern))
	return names
}

// harmValues changes the files of a node's values that match a pattern, in place.
func harmValues(c *testbed.Cluster, m *testbed.Member, pattern string, harm func(name string) error) {
	c.Helper()
	names := valueFiles(m, pattern)
	for _, name := range names {
		testenv.Check(c, harm(name))
	}
	if len(names) == 0 {
		c.Fatalf("no file is like %s", pattern)
	}
}

// flipBytes changes a byte in every KiB of a file.
func flipBytes(name string) error {
	b, err := os.ReadFile(name)
	for at := 100; at < len(b); at += 1024 {
		b[at] ^= 4
	}
	return errors.Join(err, os.WriteFile(name, b, 0o600))
}

// Goal: the space of compacted values returns while nothing is written, also if the server is killed at once.
// Method: delete every second key and then all; watch the size of the directory.
func TestServe_ReturnsSpaceWhileIdle(t *testing.T) {
	testenv.Long(t)
	testenv.Parallel(t)
	const count = 40
	testbed.Options{Flags: []string{"--values-in-memory", "1", "--snapshot-bytes", "1MiB"}}.Virtual(t, 1, func(c *testbed.Cluster) {
		n1 := c.Members[0]
		putLarge(c, n1, 0, count)
		awaitCheckpoint(c, n1)
		for round, left := range []int{count / 2, 0} {
			for n := round; n < count; n += 2 {
				if _, err := kvOf(n1).DeleteRange(c.Context(), &pb.DeleteRangeRequest{Key: fmt.Append(nil, "k", n)}); err != nil {
					c.Fatal(err)
				}
			}
			if _, err := kvOf(n1).Compact(c.Context(), &pb.CompactionRequest{Revision: putLarge(c, n1, 0, 0)}); err != nil {
				c.Fatal(err)
			}
			if left == 0 {
				n1.Kill()
				n1.Start()
			}
			c.Until("the space has returned", func() bool {
				return blobBytes(n1) <= left*len(valueNumber(0))*115/100
			})
		}
	})
}

// watchLarge opens a watch of the keys of putLarge on its own connection, and waits until it is created. The
// client takes only a small window of what it does not read.
func watchLarge(c *testbed.Cluster, m *testbed.Member, create *pb.WatchCreateRequest) pb.Watch_WatchClient {
	c.Helper()
	conn, err := cli.DialBy(m.ClientAddr(), network.DialOf(c.Context()), grpc.WithStaticStreamWindowSize(64<<10))
	testenv.Check(c, err)
	c.Cleanup(func() { conn.Close() })
	stream, err := pb.NewWatchClient(conn).Watch(c.Context(), grpc.MaxCallRecvMsgSize(math.MaxInt32))
	if create.Key, create.RangeEnd = []byte("k"), []byte("l"); err == nil {
		err = stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}})
	}
	if err == nil {
		_, err = stream.Recv()
	}
	testenv.Check(c, err)
	return stream
}

// Goal: the space of compacted values returns while a watcher reads nothing, and that watcher learns what it has
// missed. Method: overwrite and compact all keys four times.
func TestServe_StalledWatcherKeepsNoGarbage(t *testing.T) {
	testenv.Long(t)
	testenv.Parallel(t)
	const keys = 20
	testbed.Options{Flags: []string{"--values-in-memory", "1", "--snapshot-bytes", "1MiB"}}.Virtual(t, 1, func(c *testbed.Cluster) {
		n1 := c.Members[0]
		putLarge(c, n1, 0, keys)
		awaitCheckpoint(c, n1)
		stream := watchLarge(c, n1, &pb.WatchCreateRequest{StartRevision: 1})
		for range 4 {
			if _, err := kvOf(n1).Compact(c.Context(), &pb.CompactionRequest{Revision: putLarge(c, n1, 0, keys)}); err != nil {
				c.Fatal(err)
			}
		}
		awaitCheckpoint(c, n1) // which writes all values to their files
		c.Until("the space has returned", func() bool { return blobBytes(n1) <= 2*keys*len(valueNumber(0)) })
		for next := int64(2); ; {
			m, err := stream.Recv()
			testenv.Check(c, err)
			for _, e := range m.Events {
				if next++; e.Kv.ModRevision != next-1 {
					c.Fatalf("revision %d follows %d", e.Kv.ModRevision, next-2)
				}
			}
			if m.CompactRevision > next {
				return
			}
		}
	})
}
