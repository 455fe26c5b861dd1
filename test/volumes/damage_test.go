//go:build faults && linux

package volumes

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/dev/testbed"
)

// Goal: a server whose files are damaged serves all values on a full volume, and replaces the files once it has
// room. Method: remove Pebble's tables, fill the volume, and free it later.
func TestFull_DamagedFilesWaitForRoom(t *testing.T) {
	const count, size = 300, 100_000 // more than the reserve, which the server would use for them
	w := newWorld(t, testbed.Options{Flags: []string{"--values-in-memory=1", "--snapshot-bytes=1MiB", "--max-log-bytes=8MiB", "--scrub-every=1s"}}, disk{"tmpfs", 160})
	w.Found(w.n1)
	w.putAll(count, size)
	w.n1.Kill()
	tables, _ := w.files(w.n1, "values/*.sst")
	for _, name := range tables {
		w.check(os.Remove(name))
	}
	w.check(w.fillVolume(w.n1))
	w.comesBack()
	w.readAll(count, size)
	if _, aside := w.files(w.n1, "values/*.aside"); aside < count*size/2 || strings.Contains(w.n1.Logs(), "a value is lost") {
		t.Fatalf("%d bytes are set aside, or a value is lost", aside)
	}
	w.check(os.Remove(w.otherFile(w.n1)))
	w.must("remove the damaged files", func(context.Context) error {
		if left, _ := w.files(w.n1, "values/*.aside"); len(left) > 0 {
			return fmt.Errorf("%d are left", len(left))
		}
		return nil
	})
	w.n1.Kill()
	w.comesBack()
	w.readAll(count, size)
}

// readAll checks the values of putAll.
func (w *world) readAll(count, size int) {
	for n := range count {
		w.must("read", func(ctx context.Context) error {
			r, err := w.kv(w.n1).Range(ctx, &pb.RangeRequest{Key: keyOf(n)})
			if err == nil && (len(r.Kvs) != 1 || !bytes.Equal(r.Kvs[0].Value, valueOf(n, size))) {
				w.Fatalf("value %d is wrong", n)
			}
			return err
		})
	}
}
