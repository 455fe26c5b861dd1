package server

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"veche/host"
	"veche/internal/dev/testenv"
	"veche/internal/service"
	"veche/internal/service/watch"
	"veche/internal/state/store"
	"veche/raft"
)

// watchRig is a stream of a client that watches.
type watchRig struct {
	*rig
	pb.Watch_WatchClient
}

func (r *rig) watch(ctx context.Context) *watchRig {
	r.t.Helper()
	st, err := pb.NewWatchClient(r.conn).Watch(ctx)
	testenv.Check(r.t, err)
	return &watchRig{r, st}
}

func (w *watchRig) create(q *pb.WatchCreateRequest) {
	w.t.Helper()
	err := w.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: q}})
	if err != nil && err != io.EOF { // then next returns why the stream has ended
		w.t.Fatal(err)
	}
}

func (w *watchRig) cancel(id int64) {
	w.t.Helper()
	if err := w.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CancelRequest{CancelRequest: &pb.WatchCancelRequest{WatchId: id}}}); err != nil {
		w.t.Fatal(err)
	}
}

func (w *watchRig) progress() {
	w.t.Helper()
	if err := w.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{ProgressRequest: &pb.WatchProgressRequest{}}}); err != nil {
		w.t.Fatal(err)
	}
}

// next returns the next response as text.
func (w *watchRig) next() string {
	w.t.Helper()
	m, err := w.Recv()
	if err != nil {
		return err.Error()
	}
	return showWatch(m)
}

func showWatch(m *pb.WatchResponse) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%d@%d", m.WatchId, m.Header.Revision)
	for _, f := range []struct {
		name string
		set  bool
	}{{" created", m.Created}, {" canceled", m.Canceled}, {" fragment", m.Fragment}} {
		if f.set {
			b.WriteString(f.name)
		}
	}
	if m.CompactRevision != 0 {
		fmt.Fprintf(&b, " compacted %d", m.CompactRevision)
	}
	if m.CancelReason != "" {
		b.WriteString(" " + m.CancelReason)
	}
	for _, e := range m.Events {
		fmt.Fprintf(&b, " %s %s", strings.ToLower(e.Type.String()), showKV(e.Kv))
		if e.PrevKv != nil {
			fmt.Fprintf(&b, " (was %s)", showKV(e.PrevKv))
		}
	}
	return b.String()
}

func showKV(kv interface {
	GetKey() []byte
	GetValue() []byte
	GetCreateRevision() int64
	GetModRevision() int64
	GetVersion() int64
}) string {
	return fmt.Sprintf("%s=%.9s c%d m%d v%d", kv.GetKey(), kv.GetValue(), kv.GetCreateRevision(), kv.GetModRevision(), kv.GetVersion())
}

func (w *watchRig) expect(want ...string) {
	w.t.Helper()
	for _, s := range want {
		if got := w.next(); got != s {
			w.t.Fatalf("got  %s\nwant %s", got, s)
		}
	}
}

func (r *rig) delete(key, end string) {
	r.t.Helper()
	if _, err := r.kv.DeleteRange(r.context(), &pb.DeleteRangeRequest{Key: []byte(key), RangeEnd: []byte(end)}); err != nil {
		r.t.Fatal(err)
	}
}

// Goal: a watcher gets each change of its range once, in order, from its start on.
// Method: watchers of a key, a prefix and from a past revision on one stream, and
// changes before and after they are created.
func TestWatch_SendsEveryChange(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		r.put("a", "1") // revision 2
		r.put("b", "1")
		w := r.watch(r.context())
		w.create(&pb.WatchCreateRequest{Key: []byte("a")})
		w.expect("0@3 created")
		r.put("a", "2")
		w.expect("0@4 put a=2 c2 m4 v2")
		r.put("b", "2")
		w.create(&pb.WatchCreateRequest{Key: []byte("a"), RangeEnd: []byte("c"), StartRevision: 3, PrevKv: true})
		w.expect("1@5 created",
			"1@5 put b=1 c3 m3 v1 put a=2 c2 m4 v2 (was a=1 c2 m2 v1) put b=2 c3 m5 v2 (was b=1 c3 m3 v1)")
		w.cancel(0)
		w.expect("0@5 canceled")
		r.delete("a", "c")
		w.expect("1@6 delete a= c0 m6 v0 (was a=2 c2 m4 v2) delete b= c0 m6 v0 (was b=2 c3 m5 v2)")
		w.progress()
		w.expect("-1@6")
	})
}

// Goal: what cannot be watched is refused with etcd's texts, and the stream continues.
// Method: a table of requests on one stream.
func TestWatch_RefusesAsEtcd(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		r.put("a", "1")
		w := r.watch(r.context())
		key, end := []byte("a"), []byte("b")
		for _, c := range []struct {
			q    *pb.WatchCreateRequest
			want string
		}{
			{&pb.WatchCreateRequest{Key: key, WatchId: 7}, "7@2 created"},
			{&pb.WatchCreateRequest{Key: key, WatchId: 7}, "-1@2 created canceled mvcc: duplicate watch ID provided on the WatchStream"},
			{&pb.WatchCreateRequest{Key: end, RangeEnd: key}, "-1@2 created canceled mvcc: watcher range is empty"},
			{&pb.WatchCreateRequest{Key: key, RangeEnd: key}, "-1@2 created canceled mvcc: watcher range is empty"},
			{&pb.WatchCreateRequest{Key: key, StartRevision: -1}, "-1@2 created canceled etcdserver: mvcc: required revision has been compacted"},
			{&pb.WatchCreateRequest{}, "0@2 created"},
			{&pb.WatchCreateRequest{Key: key, WatchId: 1}, "1@2 created"},
			{&pb.WatchCreateRequest{Key: key}, "2@2 created"},
		} {
			w.create(c.q)
			w.expect(c.want)
		}
		w.cancel(99) // has no answer
		for _, id := range []int64{0, 1, 2, 7} {
			w.cancel(id)
			w.expect(fmt.Sprintf("%d@2 canceled", id))
		}
		r.put("a", "2")
		w.create(&pb.WatchCreateRequest{Key: key})
		w.expect("3@3 created")
		if n := r.s.service.Stats().Watchers; n != 1 {
			t.Errorf("%d watchers are left", n)
		}
	})
}

// Goal: filters, a start in the future and other keys leave out events, and never the
// others. Method: watchers with each on one stream, and one change after the other.
func TestWatch_LeavesOutWhatIsNotWanted(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		w := r.watch(r.context())
		key := []byte("a")
		for i, q := range []*pb.WatchCreateRequest{
			{Key: key, Filters: []pb.WatchCreateRequest_FilterType{pb.WatchCreateRequest_NOPUT}},
			{Key: key, Filters: []pb.WatchCreateRequest_FilterType{pb.WatchCreateRequest_NODELETE}},
			{Key: key, StartRevision: 5},
			{Key: []byte("b")},
		} {
			w.create(q)
			w.expect(fmt.Sprintf("%d@1 created", i))
		}
		r.put("a", "1")
		w.expect("1@2 put a=1 c2 m2 v1")
		r.delete("a", "")
		w.expect("0@3 delete a= c0 m3 v0")
		w.progress() // is not answered: one watcher begins in the future
		w.cancel(0)
		w.expect("0@3 canceled")
		r.put("b", "1")
		w.expect("3@4 put b=1 c4 m4 v1")
		w.progress() // is answered, since the next revision is the first that all want
		w.expect("-1@4")
		w.cancel(1)
		w.expect("1@4 canceled")
		r.put("a", "2")
		w.expect("2@5 put a=2 c5 m5 v1")
	})
}

// Goal: a watch of a compacted revision is canceled with the first that can be watched,
// from which all changes are there; a compaction does not cancel the others, even if it
// comes before the hub knows of the changes. Method: compact while the hub is stopped.
func TestWatch_Compacted(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		r.put("a", "1")
		r.put("a", "2")
		w := r.watch(r.context())
		w.create(&pb.WatchCreateRequest{Key: []byte("a")})
		w.expect("0@3 created")
		r.node.change(func(n *fakeNode) { // the hub cannot look meanwhile
			n.machine.Apply(host.Entry{Data: store.EncodePut(nil, &store.Put{Key: []byte("a"), Value: []byte("3")})})
			n.machine.Apply(host.Entry{Data: store.EncodeDeleteRange(nil, &store.DeleteRange{Key: []byte("a")})})
			n.machine.Apply(host.Entry{Data: store.EncodeCompact(nil, &store.Compact{Revision: 5})})
		})
		w.expect("0@4 put a=3 c2 m4 v3", "0@5 delete a= c0 m5 v0")
		w.create(&pb.WatchCreateRequest{Key: []byte("a"), StartRevision: 4})
		w.expect("1@5 created", "1@0 canceled compacted 5")
		w.create(&pb.WatchCreateRequest{Key: []byte("a"), StartRevision: 5, PrevKv: true})
		w.expect("2@5 created", "2@5 delete a= c0 m5 v0")
	})
}

// Goal: a member that got a snapshot from the leader sends what the snapshot has of the
// missed changes, or cancels the watch. Method: replace the state by that of a store
// that went on.
func TestWatch_OutlivesASnapshot(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		r.put("a", "1")
		w := r.watch(r.context())
		w.create(&pb.WatchCreateRequest{Key: []byte("a")})
		w.expect("0@2 created")
		restore := func(compact int64) {
			t.Helper()
			other := NewMachine()
			var b bytes.Buffer
			if err := r.node.machine.Snapshot()(&b); err != nil {
				t.Fatal(err)
			}
			if err := other.Restore(&b); err != nil {
				t.Fatal(err)
			}
			for range 3 {
				other.Apply(host.Entry{Data: store.EncodePut(nil, &store.Put{Key: []byte("a"), Value: []byte("x")})})
			}
			other.Apply(host.Entry{Data: store.EncodeCompact(nil, &store.Compact{Revision: store.Revision(compact)})})
			if err := other.Snapshot()(&b); err != nil {
				t.Fatal(err)
			}
			r.node.change(func(n *fakeNode) {
				if err := n.machine.Restore(&b); err != nil {
					t.Error(err)
				}
			})
		}
		restore(3)
		w.expect("0@3 put a=x c2 m3 v2", "0@4 put a=x c2 m4 v3", "0@5 put a=x c2 m5 v4")
		restore(7)
		w.expect("0@0 canceled compacted 7")
	})
}

// Goal: a large response is split for those that want it, at the size at which etcd
// splits. Method: a revision with values of 400 KB.
func TestWatch_Fragments(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		value := bytes.Repeat([]byte("v"), 400_000)
		for _, key := range []string{"a", "b", "c", "d", "e", "f"} {
			if _, err := r.kv.Put(r.context(), &pb.PutRequest{Key: []byte(key), Value: value}); err != nil {
				t.Fatal(err)
			}
		}
		r.delete("a", "z")
		big := pb.NewWatchClient(r.conn)
		st, err := big.Watch(r.context(), grpc.MaxCallRecvMsgSize(math.MaxInt32))
		testenv.Check(t, err)
		w := &watchRig{r, st}
		w.create(&pb.WatchCreateRequest{Key: []byte("a"), RangeEnd: []byte("z"), StartRevision: 8, PrevKv: true})
		w.expect("0@8 created")
		if m, err := w.Recv(); err != nil || len(m.Events) != 6 || m.Fragment {
			t.Fatalf("%v, or not all events at once", err)
		}
		w.create(&pb.WatchCreateRequest{Key: []byte("a"), RangeEnd: []byte("z"), StartRevision: 8, PrevKv: true, Fragment: true})
		w.expect("1@8 created")
		for _, want := range []struct {
			events int
			more   bool
		}{{5, true}, {1, false}} {
			if m, err := w.Recv(); err != nil || len(m.Events) != want.events || m.Fragment != want.more || m.Header.Revision != 8 {
				t.Fatalf("%v, or a fragment of %d events, more %v", err, len(m.GetEvents()), m.GetFragment())
			}
		}
	})
}

// Goal: idle watches hear of the progress if they want it. Method: a short interval, and
// a watcher that does not want it.
func TestWatch_TellsProgress(t *testing.T) {
	withRig(t, func(c *Config) { c.WatchProgress = 20 * time.Millisecond }, func(t *testing.T, r *rig) {
		w := r.watch(r.context())
		w.create(&pb.WatchCreateRequest{Key: []byte("a")})
		w.expect("0@1 created")
		w.create(&pb.WatchCreateRequest{Key: []byte("b"), ProgressNotify: true})
		w.expect("1@1 created", "1@1", "1@1")
		r.put("c", "1")
		for got := w.next(); got != "1@2"; got = w.next() {
			if got != "1@1" {
				t.Fatal(got)
			}
		}
	})
}

// Goal: a client that requires a leader learns that there is none for long; an election
// does not disturb it. Method: take the leader away, for a moment and for good.
func TestWatch_RequiresALeader(t *testing.T) {
	withRig(t, func(c *Config) { c.ElectionMax, c.LeaderWait = 200*raft.Millisecond, time.Millisecond }, func(t *testing.T, r *rig) {
		ctx := metadata.AppendToOutgoingContext(r.context(), rpctypes.MetadataRequireLeaderKey, rpctypes.MetadataHasLeader)
		w := r.watch(ctx)
		w.create(&pb.WatchCreateRequest{Key: []byte("a")})
		w.expect("0@1 created")
		r.node.change(leaderless)
		w.expect(rpctypes.ErrGRPCNoLeader.Error())
		any := r.watch(r.context())
		any.create(&pb.WatchCreateRequest{Key: []byte("a")})
		any.expect("0@1 created")
		r.node.change(func(n *fakeNode) { n.status.Leader = 0xa2 })
		r.s.service.CheckLeader() // as the server does every 100 ms
		w = r.watch(ctx)
		w.create(&pb.WatchCreateRequest{Key: []byte("a")})
		w.expect("0@1 created")
		r.put("a", "1")
		w.expect("0@2 put a=1 c2 m2 v1")
		any.expect("0@2 put a=1 c2 m2 v1")
	})
}

// Goal: a client that does not read delays no other, holds little memory, and gets
// everything in order when it reads. Method: write more than any buffer holds while one
// of two streams is not read.
func TestWatch_SlowReader(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		slow, quick := r.watch(r.context()), r.watch(r.context())
		for _, w := range []*watchRig{slow, quick} {
			w.create(&pb.WatchCreateRequest{Key: []byte("a"), RangeEnd: []byte("z")})
			w.expect("0@1 created")
		}
		const writes = 600
		value := strings.Repeat("v", 10_000)
		for i := range writes {
			r.put("k", value)
			if m, err := quick.Recv(); err != nil || len(m.Events) != 1 || m.Events[0].Kv.ModRevision != int64(i+2) {
				t.Fatalf("write %d: %v, %v", i, m, err)
			}
		}
		if held := r.s.service.Stats().EventBytes; held > watch.QueueMax {
			t.Errorf("%d bytes wait for a client that does not read", held)
		}
		for next := int64(2); next < writes+2; {
			m, err := slow.Recv()
			testenv.Check(t, err)
			for _, e := range m.Events {
				if e.Kv.ModRevision != next {
					t.Fatalf("revision %d after %d", e.Kv.ModRevision, next-1)
				}
				next++
			}
			if m.Header.Revision != next-1 {
				t.Fatalf("the header has revision %d with events up to %d", m.Header.Revision, next-1)
			}
		}
		r.put("k", "last")
		slow.expect("0@602 put k=last c2 m602 v601")
		quick.expect("0@602 put k=last c2 m602 v601")
		if held := r.s.service.Stats().EventBytes; held < 0 || held > 1000 {
			t.Errorf("%d bytes are held although all was read", held)
		}
	})
}

// Goal: a watcher passes a delete of more data than all large answers may have, with and
// without the deleted versions. Method: a server with little memory.
func TestWatch_PassesALargeDelete(t *testing.T) {
	withRig(t, func(c *Config) { c.Memory = 16 << 20 }, func(t *testing.T, r *rig) {
		const keys = 30
		for i := range keys {
			r.put(fmt.Sprintf("k%02d", i), strings.Repeat("v", 200_000))
		}
		r.delete("k", "l")
		st, err := pb.NewWatchClient(r.conn).Watch(r.context(), grpc.MaxCallRecvMsgSize(math.MaxInt32))
		testenv.Check(t, err)
		w := &watchRig{r, st}
		for id, prev := range []bool{false, true} {
			w.create(&pb.WatchCreateRequest{Key: []byte("k"), RangeEnd: []byte("l"), StartRevision: keys + 2, PrevKv: prev})
			w.expect(fmt.Sprintf("%d@32 created", id))
			if m, err := w.Recv(); err != nil || len(m.Events) != keys || (m.Events[0].PrevKv != nil) != prev {
				t.Fatalf("with previous versions %v: %d events, %v", prev, len(m.GetEvents()), err)
			}
		}
	})
}

// Goal: a watch that begins in the future begins there, also after a snapshot of the
// leader has replaced the store. Method: one that lacks the missed changes.
func TestWatch_BeginsInTheFutureAfterASnapshot(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		w := r.watch(r.context())
		w.create(&pb.WatchCreateRequest{Key: []byte("a"), StartRevision: 6})
		w.expect("0@1 created")
		other := NewMachine()
		for range 3 {
			other.Apply(host.Entry{Data: store.EncodePut(nil, &store.Put{Key: []byte("a")})})
		}
		other.Apply(host.Entry{Data: store.EncodeCompact(nil, &store.Compact{Revision: 4})})
		var b bytes.Buffer
		if err := other.Snapshot()(&b); err != nil {
			t.Fatal(err)
		}
		r.node.change(func(n *fakeNode) {
			if err := n.machine.Restore(&b); err != nil {
				t.Error(err)
			}
		})
		r.put("a", "5")
		r.put("a", "6")
		w.expect("0@6 put a=6 c2 m6 v5")
	})
}

// Goal: a watcher gets what the store has, whatever its start and however slowly its
// client reads. Method: random writes of large values, watches of random ranges
// meanwhile, and clients that read now and then; compare with the changes in the store.
func TestWatch_AtAnyPace(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		seed := testenv.Seed(t)
		random := rand.New(rand.NewPCG(seed, 1))
		value := strings.Repeat("v", 30_000)
		type client struct {
			*watchRig
			asked []*pb.WatchCreateRequest
			start map[int64]int64
			text  map[int64][]string
			may   chan struct{} // it reads a response for each value, and all when it is closed
		}
		clients := make([]*client, 4)
		var reading sync.WaitGroup
		for i := range clients {
			c := &client{watchRig: r.watch(r.context()), start: map[int64]int64{}, text: map[int64][]string{}, may: make(chan struct{}, 1000)}
			clients[i] = c
			reading.Go(func() {
				for {
					<-c.may
					m, err := c.Recv()
					switch {
					case err != nil:
						t.Error(err)
						return
					case m.WatchId == watch.NoID:
						return
					case m.Created:
						c.start[m.WatchId] = m.Header.Revision + 1
					}
					for _, e := range m.Events {
						c.text[m.WatchId] = append(c.text[m.WatchId], fmt.Sprint(e.Type, showKV(e.Kv), len(e.Kv.Value), e.PrevKv.GetModRevision()))
					}
				}
			})
		}
		for range 500 {
			key := string(rune('a' + random.IntN(4)))
			if random.IntN(5) == 0 {
				r.delete(key, "z")
			} else {
				r.put(key, value[:random.IntN(len(value))])
			}
			c := clients[random.IntN(len(clients))]
			if random.IntN(10) == 0 {
				q := &pb.WatchCreateRequest{Key: []byte(key), PrevKv: random.IntN(2) == 0}
				if random.IntN(2) == 0 {
					q.RangeEnd = []byte("z")
				}
				if random.IntN(2) == 0 {
					q.StartRevision = 2
				}
				c.asked = append(c.asked, q)
				c.create(q)
			}
			if random.IntN(3) == 0 {
				c.may <- struct{}{}
			}
		}
		for _, c := range clients {
			c.create(&pb.WatchCreateRequest{Key: []byte("none")})
			c.progress()
			close(c.may)
		}
		reading.Wait()
		for i, c := range clients {
			for id, q := range c.asked {
				start := store.Revision(max(q.StartRevision, 0))
				if start == 0 {
					start = store.Revision(c.start[int64(id)])
				}
				var want []string
				r.node.View(func(sm host.StateMachine) {
					st := service.StoreOf(sm)
					_ = st.Changes(start, func(c store.Change) bool {
						if order := bytes.Compare(c.KV.Key, q.Key); order < 0 || order > 0 && q.RangeEnd == nil {
							return true
						}
						kind, kv, prev := "PUT", c.KV, store.Revision(0)
						if c.Deleted() {
							kind, kv = "DELETE", &store.KeyValue{Key: c.KV.Key, ModRevision: c.Revision}
						}
						if p := st.Previous(c); p != nil && q.PrevKv {
							prev = p.ModRevision
						}
						want = append(want, fmt.Sprint(kind, showKV(&mvccpb.KeyValue{
							Key: kv.Key, Value: kv.Bytes(), CreateRevision: int64(kv.CreateRevision),
							ModRevision: int64(kv.ModRevision), Version: kv.Version,
						}), len(kv.Bytes()), prev))
						return true
					})
				})
				if got := c.text[int64(id)]; !slices.Equal(got, want) {
					t.Errorf("seed %d: watch %d of client %d, from revision %d on, got %d events, want %d", seed, id, i, start, len(got), len(want))
				}
			}
		}
	})
}

// Goal: what a watcher has read from the store before the hub knew of it is not sent
// again. Method: while a client does not read, a change of which the hub is not told.
func TestWatch_ReadsAheadOfTheHub(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		value := strings.Repeat("v", 30_000)
		for range 42 {
			r.put("a", value)
		}
		conn := r.connect(grpc.WithStaticStreamWindowSize(64 << 10)) // so that it soon takes no more
		st, err := pb.NewWatchClient(conn).Watch(r.context())
		testenv.Check(t, err)
		w := &watchRig{r, st}
		w.create(&pb.WatchCreateRequest{Key: []byte("a"), StartRevision: 2})
		w.expect("0@43 created")
		r.node.change(func(n *fakeNode) {
			service.StoreOf(n.machine).Apply(store.EncodePut(nil, &store.Put{Key: []byte("a"), Value: []byte("quiet")}))
		})
		next := int64(2)
		read := func(until int64) {
			t.Helper()
			for next <= until {
				m, err := w.Recv()
				testenv.Check(t, err)
				for _, e := range m.Events {
					if e.Kv.ModRevision != next {
						t.Fatalf("revision %d after %d", e.Kv.ModRevision, next-1)
					}
					next++
				}
			}
		}
		read(44)
		r.put("a", "loud")
		read(45)
	})
}
