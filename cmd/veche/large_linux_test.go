//go:build system && !race

package main

import (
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

	"veche/internal/daemon/cli"
	"veche/internal/dev/child"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

var largeTools = flag.Bool("large-tools", false, "pass 1 GiB through each command, in 256 MiB of memory")

// Data that no command has the memory for pass through a backup, etcd's format, both restores, a
// newcomer and a recovery, and stay equal. Each step shows progress, and none leaves a second copy.
func TestTools_DataExceedMemory(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	size, limit, serverLimit := int64(64<<20), int64(64<<20), int64(80<<20)
	if *largeTools {
		size, limit, serverLimit = 1<<30, 256<<20, 256<<20
	}
	w := newFiller(testbed.Options{Flags: []string{"--auto-compaction-retention=0", "--quota-backend-bytes=-1", "--values-in-memory=1"}}.Processes(t, 0), 1, 2)
	n1, n2 := w.Members[0], w.Members[1]
	files, first, second := t.TempDir(), n1.Dir(), n2.Dir()
	backup, snapshot := filepath.Join(files, "backup"), filepath.Join(files, "etcd.db")
	w.limit(n1, serverLimit, n1.Found)
	keys, want := w.putRandom(size)
	started := func(m *testbed.Member) {
		t.Helper()
		w.limit(m, serverLimit, m.Serve)
		testenv.Check(w, w.insist(m, func() error { _, err := kvOf(m).Range(w.ctx, &pb.RangeRequest{Key: []byte("k")}); return err }))
		w.Until("no snapshot has the values", func() bool { return bytesIn(m.Dir()+"/*.snap") < size/8 })
	}
	restore := func(file string, steps ...string) {
		t.Helper()
		n1.Kill()
		n1.Wipe()
		w.tool(limit, steps, "restore", file, "--name", "n1", "--data-dir", first, "--cluster-token", clusterToken)
		testenv.Check(w, os.Remove(file))
		if started(n1); !strings.Contains(n1.Log(), "loading the snapshot") {
			t.Error("the start has shown no progress")
		}
	}

	w.tool(limit, []string{"all keys"}, "backup", backup, "--endpoints", n1.ClientAddr())
	w.tool(limit, []string{"checking", cli.Grouped(uint64(keys)) + " keys"}, "backup", "--check", backup)
	restore(backup, "checking", "writing")
	w.tool(limit, []string{"loading the backup", "writing", "verifying"}, "backup", snapshot, "--format=etcd", "--endpoints", n1.ClientAddr())
	w.tool(limit, []string{"reading", "can be restored"}, "backup", "--check", snapshot)
	restore(snapshot, "reading", "writing", "verifying")
	if left := tree(t, files); len(left) != 1 {
		t.Errorf("the commands have left %v", left)
	}

	started(n2)
	n2.AwaitVoters(n1, n2)
	n1.Kill()
	n2.Kill()
	n1.Wipe()
	w.tool(limit, []string{"checking the values", "cluster of one"}, "recover", "--yes", "--data-dir", second)
	testenv.Check(w, os.RemoveAll(filepath.Join(second, "before-recovery")))
	if started(n2); w.sumOfValues(n2, keys) != want {
		t.Error("the values differ")
	}
}

// putRandom writes values of that size in all through the first server, and returns their number and hash.
func (w *filler) putRandom(size int64) (keys int, hash string) {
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
		testenv.Check(w, w.insist(w.Members[0], func() error { _, err := kvOf(w.Members[0]).Txn(w.ctx, txn); return err }))
	}
	return keys, string(sum.Sum(nil))
}

// sumOfValues returns a hash of what putRandom has written.
func (w *filler) sumOfValues(m *testbed.Member, keys int) string {
	w.Helper()
	const page = 64
	sum := sha256.New()
	for k := 0; k < keys; k += page {
		testenv.Check(w, w.insist(m, func() error {
			res, err := kvOf(m).Range(w.ctx, &pb.RangeRequest{Key: fmt.Appendf(nil, "%08d", k), RangeEnd: fmt.Appendf(nil, "%08d", k+page)})
			for _, kv := range res.GetKvs() {
				sum.Write(kv.Value)
			}
			return err
		}))
	}
	return string(sum.Sum(nil))
}

// tool runs a command with a limit of memory, of which it may use three quarters. It must say some words.
func (w *filler) tool(limit int64, words []string, args ...string) {
	w.Helper()
	starter, err := w.MemoryGroup().Starter(limit)
	testenv.Check(w, err)
	cmd := exec.Command(starter[0], slices.Concat(starter[1:], []string{w.Members[0].Program}, args)...)
	cmd.Env = append(os.Environ(), "GOGC=100", "TMPDIR=/nonexistent")
	p := w.Spawn(cmd)
	most := peakMemory(w.ctx, cmd.Process.Pid, 2*time.Millisecond)
	p.MustExit(cli.OK)
	out := p.Log.String() + p.Out.String()
	w.Logf("%s: at most %d MiB\n%s", args[0], most>>20, out)
	if most > limit/4*3 || !child.HasAll(out, words...) {
		w.Fatalf("veche %q has taken too much memory, or has not said %q", args, words)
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
