//go:build faults && linux

package volumes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"veche/internal/dev/testbed"
)

// veche runs a command against all members, and returns its output and whether it has succeeded.
func (w *world) veche(args ...string) (string, bool) {
	endpoints := testbed.ClientAddrs(w.asked...)
	slices.Reverse(endpoints) // the smallest member is asked first
	code, out := w.Veche(append(args, "--endpoints", strings.Join(endpoints, ","))...)
	return out, code == 0
}

// statusSays waits until veche status has all the texts. Without any, it waits until all is well.
func (w *world) statusSays(texts ...string) {
	w.Helper()
	w.must("status", func(context.Context) error {
		out, ok := w.veche("status")
		if ok != (len(texts) == 0) || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(out, text) }) {
			return errors.New(out)
		}
		return nil
	})
}

// putUntilRefused puts keys below a prefix until the store is full, and returns their bytes.
func (w *world) putUntilRefused(prefix string, size int) (bytes int) {
	w.Helper()
	for full := false; !full; {
		txn := &pb.TxnRequest{}
		for n := range min(128, 500_000/size) {
			txn.Success = append(txn.Success, putOp(&pb.PutRequest{Key: fmt.Appendf(nil, "%s%d/%d", prefix, bytes, n), Value: valueOf(bytes+n, size)}))
		}
		w.must("put", func(ctx context.Context) error {
			_, err := w.kv(w.n1).Txn(ctx, txn)
			if full = errors.Is(err, rpctypes.ErrGRPCNoSpace); full {
				return nil
			}
			return err
		})
		bytes += len(txn.Success) * (size + 144)
	}
	return bytes
}

func (w *world) mustRun(args ...string) {
	w.Helper()
	if out, ok := w.veche(args...); !ok {
		w.Fatalf("veche %s: %s", args, out)
	}
}

// Goal: a server refuses puts while it has room to delete, compact and restart, whatever the size of the
// values. Method: fill the smallest volume twice, and free it as the manual says.
func TestLimit_LeavesRoomToDelete(t *testing.T) {
	for _, c := range []struct {
		size   int
		memory string // for large values
	}{{200, "1"}, {100_000, "1"}, {100_000, "64MiB"}} {
		t.Run(fmt.Sprint(c.size, "/", c.memory), func(t *testing.T) {
			w := newWorld(t, testbed.Options{Flags: []string{"--values-in-memory=" + c.memory}}, disk{"ext4", 160})
			w.Found(w.n1)
			for _, prefix := range []string{"a/", "b/"} {
				if bytes := w.putUntilRefused(prefix, c.size); bytes < 30<<20 {
					t.Fatalf("%s is refused after %d bytes", prefix, bytes)
				}
				w.n1.Kill()
				w.comesBack()
				w.statusSays("disk limit: ", "no space for puts")
				w.mustRun("del", "--prefix", prefix)
				w.mustRun("compact")
				w.statusSays()
			}
		})
	}
}

// Goal: a small disk costs only its member, which comes back by itself. Method: let that member lead, and fill the
// others through etcd's client. Then restart it, and replace all data.
func TestLimit_SmallDiskCostsOneMember(t *testing.T) {
	w := newWorld(t, testbed.Options{Flags: []string{"--values-in-memory=1"}}, disk{"tmpfs", 400}, disk{"tmpfs", 420}, disk{"ext4", 160})
	w.Found(w.Members...)
	w.statusSays()
	w.prints(w.n3.Name, "transfer", "--to", w.n3.Name)
	watch, err := pb.NewWatchClient(w.conns[w.n3]).Watch(t.Context())
	w.check(err)
	if bytes := w.putUntilRefused("a/", 100_000); bytes < 110<<20 {
		t.Fatalf("puts are refused after %d bytes", bytes)
	}
	if _, err := watch.Recv(); status.Code(err) != codes.Unavailable {
		t.Errorf("a watch on n3 ends with %v", err)
	}
	w.statusSays("n3 lacks room and has paused: its disk allows", "tolerates 0 more failures instead of 1", "set by n1; no space for puts")

	w.mustRun("del", "--prefix", "a/1", "--compact") // the store still has more than n3 can hold
	w.n3.Kill()
	w.n3.Start()
	w.must("the alarm", func(ctx context.Context) error {
		small, err := pb.NewMaintenanceClient(w.conns[w.n3]).Status(ctx, &pb.StatusRequest{})
		alarms, other := pb.NewMaintenanceClient(w.conns[w.n2]).Alarm(ctx, &pb.AlarmRequest{})
		if err = errors.Join(err, other); err == nil && (len(alarms.Alarms) != 1 || alarms.Alarms[0].MemberID != small.Header.MemberId || len(small.Errors) == 0) {
			return fmt.Errorf("%v, and on n3 %v", alarms.Alarms, small.Errors)
		}
		return err
	})
	client, err := clientv3.New(clientv3.Config{Endpoints: testbed.ClientAddrs(w.Members...), Logger: zap.NewNop()})
	w.check(err)
	defer client.Close()
	for range 30 { // it asks the members in turn
		lease, err := client.Grant(t.Context(), 60)
		w.check(err)
		_, err = client.Put(t.Context(), "key", "value", clientv3.WithLease(lease.ID))
		w.check(err)
	}

	if _, err := w.kv(w.n3).Range(t.Context(), &pb.RangeRequest{Key: []byte("key"), Serializable: true}); status.Code(err) != codes.Unavailable {
		t.Errorf("n3 answers a serializable read with %v", err)
	}
	if out, ok := w.veche("member", "remove", w.n2.Name); ok || !strings.Contains(out, "have room for the store") {
		t.Fatalf("a removal that would leave no majority with room: %s", out)
	}

	w.mustRun("member", "add", "--learner", "--detach", "--name=late", "127.0.0.1:1")
	if out, _ := w.veche("member", "list"); !strings.Contains(out, "late") {
		t.Errorf("the members are those that n3 knows:\n%s", out)
	}
	w.mustRun("member", "remove", "late")

	for n := range 100 {
		w.must("put", func(ctx context.Context) error {
			_, err := w.kv(w.n1).Put(ctx, &pb.PutRequest{Key: keyOf(n), Value: valueOf(n, 100_000)})
			return err
		})
	}
	w.mustRun("del", "--prefix", "a/", "--compact")
	w.statusSays()
	w.must("read on n3", func(ctx context.Context) error {
		r, err := w.kv(w.n3).Range(ctx, &pb.RangeRequest{Key: keyOf(99)})
		if err == nil && (len(r.Kvs) != 1 || string(r.Kvs[0].Value) != string(valueOf(99, 100_000))) {
			t.Fatalf("n3 has %.40v", r.Kvs)
		}
		return err
	})
	w.Until("n3 has come back by a snapshot", func() bool {
		log := w.n3.Logs()
		return strings.Contains(log, "snapshot") && strings.Contains(log, "continues after its pause")
	})
}

// Goal: a paused member uses its whole disk when the majority needs it. Method: outgrow it a little, and kill another.
func TestLimit_PausedMemberRescuesTheMajority(t *testing.T) {
	w := newWorld(t, testbed.Options{}, disk{"tmpfs", 400}, disk{"tmpfs", 400}, disk{"tmpfs", 160})
	w.Found(w.Members...)
	w.putAll(720, 100_000)
	w.statusSays("n3 lacks room")
	w.n2.Kill()
	w.must("delete", func(ctx context.Context) error {
		_, err := w.kv(w.n1).DeleteRange(ctx, &pb.DeleteRangeRequest{Key: []byte{0}, RangeEnd: []byte{0}})
		return err
	})
	w.mustRun("compact")
	w.putAll(20, 100_000)
}

// Goal: a member that the majority needs frees its garbage, although it has no room to copy the values that are left.
// Method: it catches up with a store that nearly fills its volume, and that store then shrinks to fit in memory.
func TestLimit_OverfullMemberFreesItsGarbage(t *testing.T) {
	opts := testbed.Options{Flags: []string{"--values-in-memory=40MiB"}}
	w := newWorld(t, opts, disk{"tmpfs", 440}, disk{"tmpfs", 440}, disk{"tmpfs", 160})
	w.Found(w.Members...)
	w.putAll(1250, 100_000)
	w.statusSays("n3 lacks room")
	w.n2.Kill()
	w.must("a delete of all but 400 keys", func(ctx context.Context) error {
		_, err := w.kv(w.n1).DeleteRange(ctx, &pb.DeleteRangeRequest{Key: keyOf(0), RangeEnd: keyOf(451)})
		return err
	})
	w.Until("n3 has all values", func() bool { _, bytes := w.files(w.n3, "values/*"); return bytes > 110<<20 })
	w.mustRun("compact")
	w.Until("n3 has freed its garbage", func() bool {
		_, bytes := w.files(w.n3, "values/*")
		return 0 < bytes && bytes < 70<<20
	})
	w.putAll(20, 100_000)
}
