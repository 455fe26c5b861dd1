//go:build !race

package main

import (
	"bytes"
	"crypto/sha256"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/cluster"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/internal/dev/testenv"
)

var largeTools = flag.Bool("large-tools", false, "pass 1 GiB through each command, in 256 MiB of memory")

// Data that no command has the memory for pass through a backup, etcd's format, both restores, a
// newcomer and a recovery, and stay equal. Each step shows progress, and none leaves a second copy.
func TestTools_DataExceedMemory(t *testing.T) {
	t.Parallel()
	size, limit, serverLimit := int64(64<<20), int64(64<<20), int64(80<<20)
	if *largeTools {
		size, limit, serverLimit = 1<<30, 256<<20, 256<<20
	}
	w := newTight(t, 1, 2, "--auto-compaction-retention=0", "--quota-backend-bytes=-1", "--values-in-memory=1")
	files, first, second := t.TempDir(), w.Nodes[0].Dir, w.Nodes[1].Dir
	backup, snapshot := filepath.Join(files, "backup"), filepath.Join(files, "etcd.db")
	w.launchWith(0, serverLimit)
	keys, want := w.putLarge(size)
	started := func(i int) {
		t.Helper()
		w.launchWith(i, serverLimit)
		w.check(w.insist(i, func() error { _, err := w.clients.KV[i].Range(w.ctx, &pb.RangeRequest{Key: []byte("k")}); return err }))
		w.until("no snapshot has the values", func([]view.Member) bool { return bytesIn(w.Nodes[i].Dir+"/*.snap") < size/8 })
	}
	restore := func(file string, steps ...string) {
		t.Helper()
		w.Kill(0)
		w.check(os.RemoveAll(first))
		w.tool(limit, steps, "restore", file, "--name", "n1", "--data-dir", first, "--cluster-token", cluster.Token)
		w.check(os.Remove(file))
		loads := strings.Count(w.Log(0), "loading the snapshot")
		if started(0); strings.Count(w.Log(0), "loading the snapshot") == loads {
			t.Error("the start has shown no progress")
		}
	}

	w.tool(limit, []string{"all keys"}, "backup", backup, "--endpoints", w.Nodes[0].Client)
	w.tool(limit, []string{"checking", cli.Grouped(uint64(keys)) + " keys"}, "backup", "--check", backup)
	restore(backup, "checking", "writing")
	w.tool(limit, []string{"loading the backup", "writing", "verifying"}, "backup", snapshot, "--format=etcd", "--endpoints", w.Nodes[0].Client)
	w.tool(limit, []string{"reading", "can be restored"}, "backup", "--check", snapshot)
	restore(snapshot, "reading", "writing", "verifying")
	if left := tree(t, files); len(left) != 1 {
		t.Errorf("the commands have left %v", left)
	}

	started(1)
	w.until("it votes", func(v []view.Member) bool { return votes(v[1]) })
	w.Kill(0)
	w.Kill(1)
	w.check(os.RemoveAll(first))
	w.tool(limit, []string{"checking the values", "cluster of one"}, "recover", "--yes", "--data-dir", second)
	w.check(os.RemoveAll(filepath.Join(second, "before-recovery")))
	if started(1); w.sumOfValues(1, keys) != want {
		t.Error("the values differ")
	}
}

// putLarge writes values of that size in all through the first server, and returns their number and hash.
func (w *tight) putLarge(size int64) (keys int, hash string) {
	const value, batch = 16 << 10, 32
	random, sum := rand.NewChaCha8([32]byte{}), sha256.New()
	for ; int64(keys)*value < size; keys += batch {
		txn := &pb.TxnRequest{}
		for k := range batch {
			put := &pb.PutRequest{Key: fmt.Appendf(nil, "%08d", keys+k), Value: make([]byte, value)}
			_, _ = random.Read(put.Value)
			sum.Write(put.Value)
			txn.Success = append(txn.Success, &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: put}})
		}
		w.check(w.insist(0, func() error { _, err := w.clients.KV[0].Txn(w.ctx, txn); return err }))
	}
	return keys, string(sum.Sum(nil))
}

// sumOfValues returns a hash of what putLarge has written.
func (w *tight) sumOfValues(i, keys int) string {
	w.t.Helper()
	const page = 64
	sum := sha256.New()
	for k := 0; k < keys; k += page {
		w.check(w.insist(i, func() error {
			res, err := w.clients.KV[i].Range(w.ctx, &pb.RangeRequest{Key: fmt.Appendf(nil, "%08d", k), RangeEnd: fmt.Appendf(nil, "%08d", k+page)})
			for _, kv := range res.GetKvs() {
				sum.Write(kv.Value)
			}
			return err
		}))
	}
	return string(sum.Sum(nil))
}

// tool runs a command with a limit of memory, of which it may use three quarters. It must say some words.
func (w *tight) tool(limit int64, words []string, args ...string) {
	w.t.Helper()
	starter, err := w.MemoryStarter(limit)
	w.check(err)
	var out bytes.Buffer
	cmd := exec.CommandContext(w.ctx, starter[0], slices.Concat(starter[1:], []string{testenv.Veche(w.t)}, args)...)
	cmd.Stdout, cmd.Stderr = &out, &out
	cmd.Env = append(os.Environ(), "GOGC=100", "TMPDIR=/nonexistent")
	w.check(cmd.Start())
	most := peakMemory(w.ctx, cmd.Process.Pid, 2*time.Millisecond)
	err = cmd.Wait()
	w.t.Logf("%s: at most %d MiB\n%s", args[0], most>>20, &out)
	if err != nil || most > limit/4*3 {
		w.t.Fatalf("veche %q: %v", args, err)
	}
	for _, word := range words {
		if !strings.Contains(out.String(), word) {
			w.t.Errorf("it has not said %q", word)
		}
	}
}

// bytesIn returns the size of the files that match a pattern.
func bytesIn(pattern string) (sum int64) {
	names, _ := filepath.Glob(pattern)
	for _, name := range names {
		if info, err := os.Stat(name); err == nil {
			sum += info.Size()
		}
	}
	return sum
}
