package server

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"veche/host"
	"veche/internal/dev/testenv"
	"veche/internal/service"
	"veche/internal/service/api"
	"veche/internal/state/store"
	"veche/internal/state/values"
	"veche/raft"
)

// diskRig is a rig whose large values are on a disk, unless that is nil.
type diskRig struct {
	*rig
	values.Memory
	disk    *values.Disk
	reads   atomic.Int64
	behind  atomic.Int64 // those of watchers that are behind
	hostile atomic.Bool  // the next read is overtaken; see Get
	damaged atomic.Bool
}

// capturingNode is a fakeNode whose backups have its state.
type capturingNode struct{ *fakeNode }

func (n capturingNode) Backup(context.Context) (*host.Capture, error) {
	c := &host.Capture{Base: raft.Base{Index: 1, Term: 1}}
	n.View(func(sm host.StateMachine) { c.Write = sm.Snapshot() })
	return c, nil
}

func newDiskRig(t *testing.T, onDisk bool) *diskRig {
	r := &diskRig{}
	r.rig = newRig(t, func(c *Config) {
		node := c.Node.(*fakeNode)
		if c.Node, c.Memory = (capturingNode{node}), 192<<20; onDisk {
			r.disk = values.New(r, 0, func(err error) {
				if !r.damaged.Load() {
					t.Error(err)
				}
			})
			service.KeepOnDisk(node.machine, r.disk)
			r.disk.WaitWith(nil) // nothing repairs it
		}
	})
	return r
}

// Get is a read of a disk that is so slow that a collection is always faster. If the rig is hostile, all
// keys are also overwritten twice, deleted and compacted meanwhile.
func (r *diskRig) Get(id store.ValueID) ([]byte, error) {
	r.reads.Add(1)
	stack := string(debug.Stack())
	if strings.Contains(stack, ".catchUp(") {
		r.behind.Add(1)
	}
	switch {
	case r.damaged.Load():
		return make([]byte, id.Size()), nil
	case strings.Contains(stack, "(*fakeNode).View"):
		r.t.Errorf("a value is read while the machine is locked:\n%s", stack)
	case !strings.Contains(stack, "(*fakeNode).Propose"):
		if r.hostile.Swap(false) {
			r.discardAll()
		}
		r.collect()
	}
	return r.Memory.Get(id)
}

// discardAll leaves a store with one large value, which is new.
func (r *diskRig) discardAll() {
	apply := func(command []byte) *store.Result {
		res, _ := r.node.Propose(context.Background(), command) // it does not fail
		return res.Value.(*store.Result)
	}
	apply(store.EncodePut(nil, &store.Put{Key: []byte("a"), Value: largeValue("last")}))
	apply(store.EncodeDeleteRange(nil, &store.DeleteRange{Key: []byte{0}, End: []byte{0}}))
	last := apply(store.EncodePut(nil, &store.Put{Key: []byte("z"), Value: largeValue("z")}))
	apply(store.EncodeCompact(nil, &store.Compact{Revision: last.Put.Revision}))
}

// collect saves a checkpoint, and collects by it.
func (r *diskRig) collect() {
	var file bytes.Buffer
	var err error
	r.node.View(func(host.StateMachine) { err = r.disk.Checkpoint(raft.LevelFloor)(&file) })
	if err == nil {
		err = r.disk.Collect(context.Background(), &file)
	}
	if err != nil {
		r.t.Error(err)
	}
}

// awaitNoHolds waits until a collection frees all that a compaction has discarded.
func (r *diskRig) awaitNoHolds() {
	r.t.Helper()
	r.discardAll()
	hang := time.After(time.Minute)
	for r.collect(); r.Len() > 1; r.collect() {
		select {
		case <-time.After(time.Millisecond): // a handler may end after its answer has arrived
		case <-hang:
			r.t.Fatalf("%d values are still held", r.Len())
		}
	}
}

func largeValue(name string) []byte { return []byte(name + strings.Repeat(".", store.SmallValueMax)) }

// fill writes the keys a and b, and a leader of the election e.
func (r *diskRig) fill() *v3electionpb.LeaderKey {
	r.grant(1)
	won, err := v3electionpb.NewElectionClient(r.conn).Campaign(r.context(), &v3electionpb.CampaignRequest{Name: []byte("e"), Lease: 1, Value: largeValue("leader")})
	testenv.Check(r.t, err)
	for _, kv := range []string{"a0", "a2", "b1"} {
		r.put(kv[:1], string(largeValue(kv)))
	}
	return won.Leader
}

// versionsIn returns the keys of a snapshot at each revision, as text. It leaves out the store's clock.
func versionsIn(snapshot io.Reader) (text string) {
	s, err := store.Restore(snapshot)
	for at := store.Revision(1); err == nil && at <= s.Revision(); at++ {
		err = s.Scan([]byte{0}, []byte{0}, at, func(kv *store.KeyValue) bool {
			text += fmt.Sprintln(at, string(kv.Key), string(kv.Bytes()))
			return true
		})
	}
	return fmt.Sprint(text, err)
}

// readsOfValues are requests of every kind that needs values. Each returns its answer as text.
func readsOfValues() map[string]func(*diskRig) string {
	a, c := []byte("a"), []byte("c")
	both := &pb.RangeRequest{Key: a, RangeEnd: c}
	get := &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: both}}
	put := &pb.PutRequest{Key: a, PrevKv: true}
	above := []*pb.Compare{{Key: a, Target: pb.Compare_VALUE, Result: pb.Compare_GREATER, TargetUnion: &pb.Compare_Value{Value: []byte("a1")}}}
	return map[string]func(*diskRig) string{
		"range": func(r *diskRig) string { return fmt.Sprint(r.kv.Range(r.context(), both)) },
		"sorted range": func(r *diskRig) string {
			return fmt.Sprint(r.kv.Range(r.context(), &pb.RangeRequest{Key: a, RangeEnd: c, SortTarget: pb.RangeRequest_VALUE, SortOrder: pb.RangeRequest_DESCEND}))
		},
		"stream": func(r *diskRig) string {
			stream, err := r.kv.RangeStream(r.context(), both)
			if err != nil {
				return err.Error()
			}
			return fmt.Sprint(stream.Recv())
		},
		"reading txn": func(r *diskRig) string {
			return fmt.Sprint(r.kv.Txn(r.context(), &pb.TxnRequest{Compare: above, Success: []*pb.RequestOp{txnOp(&pb.TxnRequest{Success: []*pb.RequestOp{get}})}}))
		},
		"writing txn": func(r *diskRig) string {
			return fmt.Sprint(r.kv.Txn(r.context(), &pb.TxnRequest{Success: []*pb.RequestOp{get, {Request: &pb.RequestOp_RequestPut{RequestPut: put}}}}))
		},
		"put": func(r *diskRig) string { return fmt.Sprint(r.kv.Put(r.context(), put)) },
		"delete": func(r *diskRig) string {
			return fmt.Sprint(r.kv.DeleteRange(r.context(), &pb.DeleteRangeRequest{Key: a, RangeEnd: c, PrevKv: true}))
		},
		"leader": func(r *diskRig) string {
			return fmt.Sprint(v3electionpb.NewElectionClient(r.conn).Leader(r.context(), &v3electionpb.LeaderRequest{Name: []byte("e")}))
		},
		"hash": func(r *diskRig) string {
			return fmt.Sprint(pb.NewMaintenanceClient(r.conn).HashKV(r.context(), &pb.HashKVRequest{}))
		},
		"JSON": func(r *diskRig) string {
			_, text := r.ask("POST", r.clientURL("/v3/kv/range"), `{"key":"YQ==","range_end":"Yw=="}`)
			return text
		},
		"watch from the past": func(r *diskRig) string {
			w := r.watch(r.context())
			w.create(&pb.WatchCreateRequest{Key: a, RangeEnd: c, StartRevision: 1, PrevKv: true})
			return w.next() + w.next()
		},
		"backup": func(r *diskRig) string {
			var b bytes.Buffer
			err := r.s.service.Backup(r.context(), "n1", "1", false, func(p []byte) error { b.Write(p); return nil })
			return fmt.Sprint(bytes.Count(b.Bytes(), largeValue("")), err)
		},
		"export": func(r *diskRig) string {
			var b bytes.Buffer
			send := func(p []byte) error { b.Write(p); return nil }
			if err := r.s.service.Export(r.context(), exportStore, false, send); err != nil {
				return err.Error()
			}
			return versionsIn(&b)
		},
		"dashboard": func(r *diskRig) string {
			_, text := r.ask("GET", r.clientURL(api.LookPath), "")
			return fmt.Sprint(decode[LookReport](r.t.(*testing.T), text).Queues)
		},
	}
}

// Goal: every request gets the values of its revision, however slow the disk is, and neither locks the
// machine meanwhile nor holds them afterwards. Method: compare with a server without a disk; the first
// read of the disk is overtaken by a compaction and a collection.
func TestValues_SlowReadsAreRight(t *testing.T) {
	for name, request := range readsOfValues() {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r, twin := newDiskRig(t, true), newDiskRig(t, false)
				r.fill()
				twin.fill()
				r.hostile.Store(true)
				if got, want := request(r), request(twin); got != want || r.hostile.Load() {
					t.Errorf("after %d reads\n got %s\nwant %s", r.reads.Load(), got, want)
				}
				r.awaitNoHolds()
			})
		})
	}
}

// Goal: no request returns a damaged value, or succeeds without it. Method: a disk that returns zeros.
func TestValues_DamageIsNotServed(t *testing.T) {
	requests := readsOfValues()
	delete(requests, "dashboard") // it shows the rest
	for name, request := range requests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newDiskRig(t, true)
				r.fill()
				r.damaged.Store(true)
				got := request(r)
				if !strings.Contains(got, codes.Unavailable.String()) && !strings.Contains(got, `"code":14`) && !strings.Contains(got, "is damaged on this member") {
					t.Errorf("got %q", got)
				}
			})
		})
	}
}

// Goal: a watch that is up to date gets every value, also those that a compaction discards before they
// are read. Method: the read for its first event is overtaken.
func TestValues_WatchIsOvertaken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newDiskRig(t, true)
		r.fill()
		w := r.watch(r.context())
		w.create(&pb.WatchCreateRequest{Key: []byte("a"), PrevKv: true})
		w.expect("0@5 created")
		r.hostile.Store(true)
		r.put("a", string(largeValue("a3")))
		w.expect("0@6 put a=a3....... c3 m6 v3 (was a=a2....... c3 m4 v2)", "0@7 put a=last..... c3 m7 v4 (was a=a3....... c3 m6 v3)",
			"0@8 delete a= c0 m8 v0 (was a=last..... c3 m7 v4)")
		r.awaitNoHolds()
	})
}

// Goal: a revision with more values than the hub loads arrives whole and once. Method: delete 3 MiB under
// a watch that wants the previous values.
func TestValues_WatchOfALargeRevision(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newDiskRig(t, true)
		want := "0@5"
		for k, key := range []string{"a", "b", "c"} {
			r.put(key, strings.Repeat(key, 1<<20))
			want += fmt.Sprintf(" delete %s= c0 m5 v0 (was %s=%s c%d m%d v1)", key, key, strings.Repeat(key, 9), k+2, k+2)
		}
		w := r.watch(r.context())
		w.create(&pb.WatchCreateRequest{Key: []byte("a"), RangeEnd: []byte("d"), PrevKv: true})
		w.expect("0@4 created")
		r.delete("a", "d")
		w.expect(want)
		r.put("a", "1")
		if w.expect("0@6 put a=1 c6 m6 v1"); r.behind.Load() != 3 {
			t.Errorf("the watcher has read %d values by itself", r.behind.Load())
		}
		r.awaitNoHolds()
	})
}

// Goal: what may exceed the memory for answers is still served after the container has shrunk, and a revision that no
// longer fits cancels its watcher. Method: lower the limit below two values, under a stream that is open.
func TestValues_AreServedAfterMemoryHasShrunk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newDiskRig(t, true)
		const size = 200 << 10
		e, value := v3electionpb.NewElectionClient(r.conn), bytes.Repeat([]byte("v"), size)
		r.grant(1)
		_, err := e.Campaign(r.context(), &v3electionpb.CampaignRequest{Name: []byte("e"), Lease: 1, Value: value})
		testenv.Check(t, err)
		r.put("a", string(value))
		r.put("b", string(value))
		r.put("b", string(value))
		w := r.watch(r.context())
		w.create(&pb.WatchCreateRequest{Key: []byte("none")})
		w.expect("0@5 created")
		r.s.memory.Large.SetLimit(size * 3 / 2)

		stream, err := r.kv.RangeStream(r.context(), &pb.RangeRequest{Key: []byte("b")})
		testenv.Check(t, err)
		if part, err := stream.Recv(); len(part.GetRangeResponse().GetKvs()) != 1 {
			t.Errorf("a stream of keys: %v", err)
		}
		got, err := e.Leader(r.context(), &v3electionpb.LeaderRequest{Name: []byte("e")})
		if !bytes.Equal(got.GetKv().GetValue(), value) {
			t.Errorf("the leader: %v", err)
		}
		w.create(&pb.WatchCreateRequest{Key: []byte("b"), StartRevision: 5, PrevKv: true})
		w.expect("1@5 created", "1@5 put b=vvvvvvvvv c4 m5 v2 (was b=vvvvvvvvv c4 m4 v1)")
		r.delete("a", "c")
		w.expect("1@6 delete b= c0 m6 v0 (was b=vvvvvvvvv c4 m5 v2)")
		w.create(&pb.WatchCreateRequest{Key: []byte("a"), RangeEnd: []byte("c"), StartRevision: 6, PrevKv: true})
		if w.expect("2@6 created"); !strings.Contains(w.next(), "compacted 7") {
			t.Error("a revision that does not fit has not canceled its watcher")
		}
	})
}

// Goal: an observer gets the values that a leader has on disk. Method: the present one, and the next.
func TestValues_AreObserved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newDiskRig(t, true)
		leader, e := r.fill(), v3electionpb.NewElectionClient(r.conn)
		stream, err := e.Observe(r.context(), &v3electionpb.LeaderRequest{Name: leader.Name})
		testenv.Check(t, err)
		for _, name := range []string{"leader", "next"} {
			if got, err := stream.Recv(); !bytes.Equal(got.GetKv().GetValue(), largeValue(name)) {
				t.Fatalf("want %s, got %v, %v", name, got, err)
			}
			if _, err := e.Proclaim(r.context(), &v3electionpb.ProclaimRequest{Leader: leader, Value: largeValue("next")}); err != nil {
				t.Fatal(err)
			}
		}
		r.awaitNoHolds()
	})
}

// Goal: an answer that can never fit is refused before a value is loaded, and one that fits loads each
// once. Method: count the reads of the disk.
func TestValues_AreNotLoadedForARefusal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newDiskRig(t, true)
		keys := r.s.memory.Large.Max>>20 + 1
		for k := range keys {
			r.put(fmt.Sprint("k", k), strings.Repeat("v", 1<<20))
		}
		all := &pb.RangeRequest{Key: []byte("k"), RangeEnd: []byte("l")}
		get := &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: all}}
		for name, request := range map[string]proto.Message{
			"range":       all,
			"reading txn": &pb.TxnRequest{Success: []*pb.RequestOp{get}},
			"writing txn": &pb.TxnRequest{Success: []*pb.RequestOp{get, {Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: []byte("a")}}}}},
			"delete":      &pb.DeleteRangeRequest{Key: all.Key, RangeEnd: all.RangeEnd, PrevKv: true},
		} {
			if _, err := call(r.context(), r.kv, request); !strings.Contains(status.Convert(err).Message(), "in parts") || r.reads.Load() > 0 {
				t.Errorf("%s: %v, after %d reads", name, err, r.reads.Swap(0))
			}
		}
		all.Limit = keys - 2
		if res, err := r.kv.Range(r.context(), all, grpc.MaxCallRecvMsgSize(1<<30)); int64(len(res.GetKvs())) != all.Limit || r.reads.Load() != all.Limit {
			t.Errorf("%d of %d keys after %d reads, %v", len(res.GetKvs()), all.Limit, r.reads.Load(), err)
		}
	})
}

func exportStore(st *store.Store, _ bool, w io.Writer) error { return st.WriteSnapshot(w) }
