//go:build faults && linux

package volumes

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/consensus/reserve"
	"veche/internal/dev/testbed"
)

// must repeats a call until it succeeds. The only server must keep running.
func (w *world) must(what string, call func(context.Context) error) {
	w.Helper()
	w.check(insist(w.Context(), what, func(ctx context.Context) error {
		if !w.n1.Runs() {
			w.Fatalf("%s: the server has exited", what)
		}
		return call(ctx)
	}))
}

// comesBack starts n1 again, which must then answer from its store.
func (w *world) comesBack() {
	w.Helper()
	w.n1.Start()
	w.must("start", func(ctx context.Context) error { return w.serves(ctx, w.n1) })
}

// keyOf puts every other key under the same prefix, so that deleting one prefix empties no file.
func keyOf(n int) []byte { return fmt.Appendf(nil, "%d/%06d", n%2, n) }

func valueOf(n, size int) []byte { return bytes.Repeat(fmt.Appendf(nil, "%9d,", n), size/10) }

func (w *world) putAll(count, size int) {
	w.Helper()
	for n := 0; n < count; {
		txn := &pb.TxnRequest{}
		for end := min(n+min(128, 500_000/size), count); n < end; n++ {
			txn.Success = append(txn.Success, putOp(&pb.PutRequest{Key: keyOf(n), Value: valueOf(n, size)}))
		}
		w.must("put", func(ctx context.Context) error { _, err := w.kv(w.n1).Txn(ctx, txn); return err })
	}
}

func putOp(r *pb.PutRequest) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: r}}
}

// Goal: a server whose volume other files have filled restarts, deletes, compacts, saves a snapshot and frees
// the space. Method: take all free space again before each request.
func TestFull_ServerFreesItsSpace(t *testing.T) {
	for _, c := range []struct {
		disk        disk
		count, size int
	}{{disk{"tmpfs", 160}, 16000, 200}, {disk{"ext4", 160}, 16000, 200}, {disk{"tmpfs", 160}, 240, 100_000}, {disk{"ext4", 160}, 240, 100_000}} {
		t.Run(fmt.Sprint(c.disk.kind, "/", c.size), func(t *testing.T) {
			w := newWorld(t, testbed.Options{Flags: []string{"--values-in-memory=1", "--snapshot-bytes=1MiB", "--max-log-bytes=8MiB"}}, c.disk)
			w.Found(w.n1)
			w.putAll(c.count, c.size)
			w.n1.Kill()
			w.check(w.fillVolume(w.n1))
			_, held := w.files(w.n1, reserve.Name)
			if err := os.WriteFile(filepath.Join(w.n1.Dir(), "probe.tmp"), make([]byte, 64<<10), 0o600); err == nil || held == 0 {
				t.Fatalf("the reserve has %d bytes, and a write gives %v", held, err)
			}
			w.comesBack()
			w.freeHalf(int64(c.count * c.size))
			w.n1.Kill()
			w.check(w.fillVolume(w.n1))
			w.comesBack()
			w.must("read", func(ctx context.Context) error {
				r, err := w.kv(w.n1).Range(ctx, &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}})
				for n, kv := range r.GetKvs() {
					if len(r.Kvs) != c.count/2 || !bytes.Equal(kv.Key, keyOf(2*n+1)) || !bytes.Equal(kv.Value, valueOf(2*n+1, c.size)) {
						t.Fatalf("%q of %d keys has %.20q", kv.Key, len(r.Kvs), kv.Value)
					}
				}
				if err == nil && len(r.Kvs) == 0 {
					t.Fatal("all keys are lost")
				}
				return err
			})
			w.check(os.Remove(w.otherFile(w.n1)))
			w.putAll(c.count/4, c.size)
		})
	}
}

// freeHalf deletes and compacts half of the data on a full volume, and waits until the files have shrunk.
func (w *world) freeHalf(data int64) {
	w.Helper()
	remove := func(r *pb.DeleteRangeRequest) func(context.Context) error {
		return func(ctx context.Context) error {
			w.check(w.fillVolume(w.n1))
			res, err := w.kv(w.n1).DeleteRange(ctx, r)
			if err != nil {
				return err
			}
			return w.compact(ctx, w.n1, res.Header.Revision)
		}
	}
	w.must("delete and compact", remove(&pb.DeleteRangeRequest{Key: []byte("0/"), RangeEnd: []byte("00")}))
	before, _ := w.files(w.n1, "*.snap")
	w.must("save a snapshot", func(ctx context.Context) error {
		if now, _ := w.files(w.n1, "*.snap"); slices.ContainsFunc(now, func(s string) bool { return !slices.Contains(before, s) }) {
			return nil
		}
		return errors.Join(remove(&pb.DeleteRangeRequest{Key: make([]byte, 128<<10)})(ctx), errors.New("there is no new one"))
	})
	w.must("free the values", func(context.Context) error {
		w.check(w.fillVolume(w.n1))
		if _, size := w.files(w.n1, "values/*.blob"); size > data/10*6 {
			return fmt.Errorf("%d bytes of values take %d", data/2, size)
		}
		return nil
	})
}

// Goal: a recovery that finds no room leaves the reserve, without which the server could not start on its full volume.
func TestFull_FailedRecoveryKeepsTheReserve(t *testing.T) {
	const before = 12 << 20 // as if the server had used the rest
	w := newWorld(t, testbed.Options{}, disk{"tmpfs", 160}, disk{"tmpfs", 160})
	w.Found(w.Members...)
	w.putAll(300, 100_000)
	w.n1.Stop()
	w.check(errors.Join(os.Truncate(filepath.Join(w.n1.Dir(), reserve.Name), before), w.fillVolume(w.n1)))
	code, out := w.Veche("recover", "--data-dir", w.n1.Dir(), "--yes")
	if code == 0 || !strings.Contains(out, "free space on "+w.n1.Dir()+",") {
		t.Errorf("exit code %d: %s", code, out)
	}
	if _, after := w.files(w.n1, reserve.Name); after < before-1<<20 {
		t.Fatalf("the reserve had %d bytes, and has %d", before, after)
	}
	w.check(w.fillVolume(w.n1))
	w.comesBack()
	w.prints(string(valueOf(0, 100_000)), "get", string(keyOf(0)))
}

// Goal: only a new directory needs a volume of 160 MiB. Method: start on smaller ones, and move a directory there.
func TestSmall_RefusesOnlyANewDirectory(t *testing.T) {
	for _, d := range []disk{{"tmpfs", 159}, {"ext4", 128}} {
		t.Run(d.kind, func(t *testing.T) {
			w := newWorld(t, testbed.Options{}, d)
			w.n1.Found()
			w.n1.MustExit("needs a volume of at least 160 MiB")
			small, large := w.n1.Dir(), filepath.Join(t.TempDir(), "data")
			w.n1.Flags = []string{"--data-dir=" + large}
			w.Found(w.n1)
			w.putAll(10, 100)
			w.n1.Kill()
			w.check(errors.Join(os.Remove(filepath.Join(large, reserve.Name)), os.CopyFS(small, os.DirFS(large)), w.fillVolume(w.n1)))
			w.n1.Flags = nil
			w.comesBack() // with large segments, without a reserve, and on a full volume
			w.check(os.Remove(w.otherFile(w.n1)))
			w.putAll(10, 100)
		})
	}
}
