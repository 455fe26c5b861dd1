package etcd

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
)

const (
	watchRounds = 400
	watchSeeds  = 2
)

// refusedWatch changes nothing, and is answered after the stream's earlier requests. A request
// to cancel may have no answer of its own.
var refusedWatch = &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
	CreateRequest: &pb.WatchCreateRequest{Key: []byte("b"), RangeEnd: []byte("a")},
}}

// onlyIn returns the first of the parts of a, and those that b lacks.
func onlyIn(a, b string) string {
	parts, others := strings.Split(a, " | "), strings.Split(b, " | ")
	rest := slices.DeleteFunc(parts[1:], func(part string) bool { return slices.Contains(others, part) })
	return strings.Join(parts[:1+len(rest)], " | ")
}

// side is one of two clusters that get the same requests: its first member, and a
// stream of watches there.
type side struct {
	kv     pb.KVClient
	stream pb.Watch_WatchClient
	seen   map[int64][]string // what each watcher got: events, and that it was canceled
	lost   map[int64]bool     // canceled since their revision was compacted
}

// Goal: a watch of Veche tells what one of etcd tells. Method: the same random writes,
// compactions and watches on both; after each few of them ask both streams for their
// progress, which is told when all events are, and compare what each watcher got. How
// events are put together into responses depends on time, and is left out.
func TestWatch_TellsTheSameAsEtcd(t *testing.T) {
	t.Parallel() // it mostly waits for etcd, which serves watchers that are behind every 100 ms
	veche, etcd := start(t, "veche"), start(t, "etcd")
	first := seedOf(t)
	for seed := first; seed < first+watchSeeds; seed++ {
		r := rand.New(rand.NewPCG(seed, 1))
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
		var sides [2]*side
		for i, c := range []*cluster{veche, etcd} {
			conn := c.dial(c.n1)
			stream, err := pb.NewWatchClient(conn).Watch(ctx)
			if err != nil {
				t.Fatal(err)
			}
			sides[i] = &side{kv: pb.NewKVClient(conn), stream: stream, seen: map[int64][]string{}, lost: map[int64]bool{}}
		}
		both := func(f func(*side) string) string {
			t.Helper()
			a, b := f(sides[0]), f(sides[1])
			if a != b {
				t.Fatalf("seed %d:\nonly veche: %s\nonly etcd:  %s", seed, onlyIn(a, b), onlyIn(b, a))
			}
			return a
		}
		rev, events := int64(0), 0
		both(func(s *side) string { // both begin at the same revision
			p, err := s.kv.Put(ctx, &pb.PutRequest{Key: []byte("begin")})
			if err != nil {
				return err.Error()
			}
			rev = p.Header.Revision
			return fmt.Sprint(rev)
		})
		// A watcher that is never canceled: without any there is no progress.
		both(func(s *side) string {
			return s.ask(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: []byte("a")}}})
		})
		for round := range watchRounds {
			settle := func() {
				t.Helper()
				for _, s := range sides {
					if err := s.settle(rev); err != nil {
						t.Fatalf("seed %d, round %d: %v", seed, round, err)
					}
				}
			}
			for range r.IntN(4) {
				op, compacts := randomWrite(r, rev)
				if compacts {
					settle() // etcd looks up an event's previous value when it sends the event
				}
				both(func(s *side) string {
					text, now := op(ctx, s.kv)
					rev = max(rev, now)
					return text
				})
			}
			q := randomWatch(r, rev)
			if q.GetCancelRequest() != nil {
				settle() // etcd may drop what happened just before
			}
			both(func(s *side) string { return s.ask(q) })
			if q.GetCancelRequest() != nil {
				// Without this the next put, which travels on another stream, may overtake it.
				both(func(s *side) string { return s.ask(refusedWatch) })
			}
			// A write after the last request: etcd tells no progress to one that begins
			// after the present.
			both(func(s *side) string {
				p, err := s.kv.Put(ctx, &pb.PutRequest{Key: []byte("a"), Value: fmt.Append(nil, round)})
				if err != nil {
					return err.Error()
				}
				rev = p.Header.Revision
				return fmt.Sprint(rev)
			})
			settle()
			both(func(s *side) string {
				var out []string
				for id, got := range s.seen {
					out = append(out, fmt.Sprintf("%d: %s", id, strings.Join(got, "; ")))
					events += len(got)
				}
				clear(s.seen)
				slices.Sort(out)
				return fmt.Sprintf("round %d, %v | %s", round, q, strings.Join(out, " | "))
			})
		}
		t.Logf("seed %d: %d rounds, %d events", seed, watchRounds, events/2)
		cancel()
	}
}

// randomWrite returns a write or a compaction, which returns its outcome and the
// revision. It reports whether it is a compaction.
func randomWrite(r *rand.Rand, rev int64) (func(context.Context, pb.KVClient) (string, int64), bool) {
	key := func() []byte { return []byte{byte('a' + r.IntN(5))} }
	put := &pb.PutRequest{Key: key(), Value: fmt.Append(nil, r.IntN(100))}
	del := &pb.DeleteRangeRequest{Key: key()}
	if r.IntN(2) == 0 {
		del.RangeEnd = []byte{del.Key[0] + byte(1+r.IntN(3))}
	}
	answer := func(what string, h *pb.ResponseHeader, err error) (string, int64) {
		if err != nil {
			return what + ": " + err.Error(), 0
		}
		return fmt.Sprint(what, " ", h.Revision), h.Revision
	}
	switch r.IntN(12) {
	case 0:
		at := max(1, rev-int64(r.IntN(12)))
		return func(ctx context.Context, kv pb.KVClient) (string, int64) {
			p, err := kv.Compact(ctx, &pb.CompactionRequest{Revision: at, Physical: true})
			text, now := answer("", p.GetHeader(), err)
			return fmt.Sprint("compact ", at, text), now
		}, true
	case 1, 2, 3:
		return func(ctx context.Context, kv pb.KVClient) (string, int64) {
			p, err := kv.DeleteRange(ctx, del)
			return answer("delete", p.GetHeader(), err)
		}, false
	case 4, 5, 6:
		x := &pb.TxnRequest{Success: []*pb.RequestOp{
			{Request: &pb.RequestOp_RequestPut{RequestPut: put}},
			{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: del}},
			{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: key(), Value: []byte("t")}}},
		}}
		return func(ctx context.Context, kv pb.KVClient) (string, int64) {
			p, err := kv.Txn(ctx, x)
			return answer("txn", p.GetHeader(), err)
		}, false
	}
	return func(ctx context.Context, kv pb.KVClient) (string, int64) {
		p, err := kv.Put(ctx, put)
		return answer("put", p.GetHeader(), err)
	}, false
}

// randomWatch returns a request for a stream.
func randomWatch(r *rand.Rand, rev int64) *pb.WatchRequest {
	if r.IntN(3) == 0 {
		return &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CancelRequest{CancelRequest: &pb.WatchCancelRequest{WatchId: int64(1 + r.IntN(40))}}}
	}
	q := &pb.WatchCreateRequest{
		Key: []byte{byte('a' + r.IntN(5))}, PrevKv: r.IntN(2) == 0, ProgressNotify: r.IntN(2) == 0, Fragment: r.IntN(2) == 0,
	}
	switch r.IntN(6) {
	case 0, 1:
		q.RangeEnd = []byte{q.Key[0] + byte(r.IntN(4))}
	case 2:
		q.RangeEnd = []byte{0}
	case 3:
		q.Key = nil
	}
	if r.IntN(2) == 0 {
		q.StartRevision = max(-1, rev+1-int64(r.IntN(30)))
	}
	if r.IntN(6) == 0 {
		q.WatchId = int64(r.IntN(40))
	}
	if r.IntN(4) == 0 {
		q.Filters = append(q.Filters, pb.WatchCreateRequest_FilterType(r.IntN(2)))
	}
	return &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: q}}
}

// ask sends a request, and returns the response to one that creates a watcher.
func (s *side) ask(q *pb.WatchRequest) string {
	if err := s.stream.Send(q); err != nil {
		return err.Error()
	}
	for q.GetCreateRequest() != nil {
		m, err := s.stream.Recv()
		if err != nil {
			return err.Error()
		}
		if m.Created {
			delete(s.lost, m.WatchId)
			return fmt.Sprintf("%d at %d, canceled %v %q", m.WatchId, m.Header.Revision, m.Canceled, m.CancelReason)
		}
		s.note(m)
	}
	return ""
}

// settle notes responses until the stream tells that all up to a revision are sent.
func (s *side) settle(rev int64) error {
	told := make(chan struct{})
	defer close(told)
	ask := func() error {
		return s.stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{ProgressRequest: &pb.WatchProgressRequest{}}})
	}
	if err := ask(); err != nil {
		return err
	}
	go func() { // etcd does not answer while a watcher is behind
		for {
			select {
			case <-told:
				return
			case <-time.After(30 * time.Millisecond):
				_ = ask()
			}
		}
	}()
	for {
		m, err := s.stream.Recv()
		if err != nil {
			return err
		}
		if m.WatchId == -1 && !m.Created {
			if m.Header.Revision > rev {
				return fmt.Errorf("the progress is %d at revision %d", m.Header.Revision, rev)
			}
			if m.Header.Revision == rev {
				return nil
			}
			continue
		}
		s.note(m)
	}
}

func (s *side) note(m *pb.WatchResponse) {
	add := func(text string) { s.seen[m.WatchId] = append(s.seen[m.WatchId], text) }
	kv := func(kv *mvccpb.KeyValue) string {
		return fmt.Sprintf("%s=%s %d %d %d", kv.GetKey(), kv.GetValue(), kv.GetCreateRevision(), kv.GetModRevision(), kv.GetVersion())
	}
	for _, e := range m.Events {
		text := fmt.Sprint(e.Type, " ", kv(e.Kv))
		if e.PrevKv != nil {
			text += " before " + kv(e.PrevKv)
		}
		add(text)
	}
	switch {
	case m.CompactRevision != 0:
		// etcd goes on to count the watcher, and tells no progress until it is canceled
		// once more, as its client does. Only etcd answers to that.
		s.lost[m.WatchId] = true
		_ = s.stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CancelRequest{CancelRequest: &pb.WatchCancelRequest{WatchId: m.WatchId}}})
	case m.Canceled && s.lost[m.WatchId]:
		delete(s.lost, m.WatchId)
		return
	}
	if m.Canceled {
		add(fmt.Sprintf("canceled, compacted %d, at %v, %q", m.CompactRevision, m.Header.Revision != 0, m.CancelReason))
	}
}
