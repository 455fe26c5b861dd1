package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/dev/testenv"
)

// valuesOnDisk are the flags of a server that moves all large values to disk, and soon cuts its log.
var valuesOnDisk = []string{"--values-in-memory", "1", "--snapshot-bytes", "64KiB", "--max-log-bytes", "4MiB"}

func valueNumber(n int) string { return strings.Repeat(fmt.Sprintf("%7d,", n), 8<<10) }

// putLarge writes values of 64 KiB under the keys from one number up to another, and returns the last revision.
func (w *town) putLarge(i, from, to int) int64 {
	w.t.Helper()
	for n := from; n < to; n++ {
		mustPut(w.t, w.ctx, w.clients.KV[i], fmt.Sprint("k", n), valueNumber(n))
	}
	r, err := w.clients.KV[i].Range(w.ctx, &pb.RangeRequest{Key: []byte("none"), Serializable: true})
	if err != nil {
		w.t.Fatal(err)
	}
	return r.Header.Revision
}

// awaitCheckpoint writes until a node's log no longer has the values that it has now.
func (w *town) awaitCheckpoint(i int) {
	w.t.Helper()
	w.eventually("checkpoints are allowed", func() bool {
		return slices.ContainsFunc([]int{0, 1, 2}[:len(w.Nodes)], func(k int) bool { return w.said(k, "keeps its large values on disk") })
	})
	for range 3 {
		before, _ := filepath.Glob(filepath.Join(w.Nodes[i].Dir, "*.snap"))
		w.eventually("there is another snapshot", func() bool {
			after, _ := filepath.Glob(filepath.Join(w.Nodes[i].Dir, "*.snap"))
			return len(after) > 0 && !slices.Contains(before, after[len(after)-1]) || w.pad(i)
		})
	}
}

// pad lengthens the log without changing the store. It returns false.
func (w *town) pad(i int) bool {
	_, _ = w.clients.KV[i].DeleteRange(w.ctx, &pb.DeleteRangeRequest{Key: make([]byte, 32<<10)}) // it is called again
	return false
}

func (w *town) eventually(what string, ok func() bool) {
	w.t.Helper()
	for !ok() {
		select {
		case <-time.After(10 * time.Millisecond):
		case <-w.ctx.Done():
			w.t.Fatalf("waiting until %s: %v", what, w.ctx.Err())
		}
	}
}

// blobBytes returns the size of the files with the values of a node.
func (w *town) blobBytes(i int) int {
	size := 0
	for _, name := range w.valueFiles(i, "*.blob") {
		if info, err := os.Stat(name); !errors.Is(err, fs.ErrNotExist) {
			size += int(info.Size())
		}
	}
	return size
}

func (w *town) valueFiles(i int, pattern string) []string {
	names, _ := filepath.Glob(filepath.Join(w.Nodes[i].Dir, "values", pattern))
	return names
}

// harmValues changes the files of a node's values that match a pattern, in place.
func (w *town) harmValues(i int, pattern string, harm func(name string) error) {
	w.t.Helper()
	names := w.valueFiles(i, pattern)
	for _, name := range names {
		if err := harm(name); err != nil {
			w.t.Fatal(err)
		}
	}
	if len(names) == 0 {
		w.t.Fatalf("no file is like %s", pattern)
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
	testenv.Parallel(t)
	const count = 40
	w := newTown(t, 1, 1, "--values-in-memory", "1", "--snapshot-bytes", "1MiB")
	w.putLarge(0, 0, count)
	w.awaitCheckpoint(0)
	for round, left := range []int{count / 2, 0} {
		for n := round; n < count; n += 2 {
			if _, err := w.clients.KV[0].DeleteRange(w.ctx, &pb.DeleteRangeRequest{Key: fmt.Append(nil, "k", n)}); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := w.clients.KV[0].Compact(w.ctx, &pb.CompactionRequest{Revision: w.putLarge(0, 0, 0)}); err != nil {
			t.Fatal(err)
		}
		if left == 0 {
			w.Kill(0)
			w.launch(0)
		}
		w.eventually("the space has returned", func() bool {
			return w.blobBytes(0) <= left*len(valueNumber(0))*115/100
		})
	}
}
