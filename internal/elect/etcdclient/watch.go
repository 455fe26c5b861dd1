package etcdclient

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc"

	"veche/internal/rules/election"
	"veche/internal/sys/longlock"
	"veche/internal/sys/sleep"
)

// span returns the range of keys that contains the subject.
func span(s Subject) (key, end []byte) {
	if !s.Queue {
		return []byte(s.Name), nil
	}
	from, to := election.Range(s.Name)
	return []byte(from), []byte(to)
}

// state is the keys of a subject.
type state map[string]election.Candidate

// apply records a put or a deletion, and reports whether it concerns the subject.
func (st state) apply(s Subject, kv *mvccpb.KeyValue, deleted bool) bool {
	key := string(kv.GetKey())
	_, had := st[key]
	if deleted || (s.Queue && !election.InQueue(s.Name, key, kv.GetLease())) {
		delete(st, key)
		return had
	}
	st[key] = election.Candidate{Key: key, Value: string(kv.GetValue()), Token: kv.GetCreateRevision(), Lease: kv.GetLease(), Version: kv.GetVersion()}
	return true
}

func (st state) view(revision int64) View {
	return View{Revision: revision, Keys: slices.SortedFunc(maps.Values(st), func(a, b election.Candidate) int {
		return cmp.Or(cmp.Compare(a.Token, b.Token), cmp.Compare(a.Key, b.Key))
	})}
}

// Watch calls seen with the state of a subject, now and after changes, until ctx ends or the service
// refuses. When a watch breaks it reads again, so it may skip or repeat a state, but never goes back.
func (c *Client) Watch(ctx context.Context, s Subject, seen func(View)) error {
	for retry := retryMin; ; retry = min(2*retry, retryMax) {
		v, err := c.Read(ctx, s)
		if err != nil {
			return err
		}
		seen(v)
		c.track(ctx, s, v, func(v View, changed bool) {
			if retry = retryMin; changed {
				seen(v)
			}
		})
		if !sleep.For(ctx, retry) {
			return ctx.Err()
		}
	}
}

// track calls reached whenever a watch has brought a view to a later revision, until ctx or the watch ends.
func (c *Client) track(ctx context.Context, s Subject, v View, reached func(v View, changed bool)) {
	st := state{}
	for _, k := range v.Keys {
		st[k.Key] = k
	}
	c.stream().watch(ctx, s, v.Revision+1, func(revision int64, events []*mvccpb.Event) {
		changed := false
		for _, e := range events {
			changed = st.apply(s, e.GetKv(), e.GetType() == mvccpb.Event_DELETE) || changed
		}
		if v.Revision = max(v.Revision, revision); changed {
			v = st.view(revision)
		}
		reached(v, changed)
	})
}

// watchStream carries all watches of a client, until it breaks or the client moves.
type watchStream struct {
	ctx    context.Context
	cancel context.CancelFunc
	open   func() (pb.Watch_WatchClient, error) // once

	sending longlock.Mutex
	mu      sync.Mutex // guards: last, watches
	last    int64
	watches map[int64]*watch
}

// watch receives the responses for one id until done is closed.
type watch struct {
	responses chan *pb.WatchResponse
	done      chan struct{}
}

// stream returns the stream to the current endpoint.
func (c *Client) stream() *watchStream {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.watches == nil || c.watches.ctx.Err() != nil {
		w, conn := &watchStream{watches: map[int64]*watch{}}, c.connTo(c.current)
		w.ctx, w.cancel = context.WithCancel(c.ctx)
		w.open = sync.OnceValues(func() (pb.Watch_WatchClient, error) {
			stream, err := pb.NewWatchClient(conn).Watch(w.ctx, grpc.MaxCallRecvMsgSize(math.MaxInt32))
			if err == nil {
				go w.receive(stream)
			}
			return stream, err
		})
		c.watches = w
	}
	return c.watches
}

func (w *watchStream) receive(stream pb.Watch_WatchClient) {
	defer w.cancel()
	for {
		r, err := stream.Recv()
		if err != nil || (r.GetCanceled() && r.GetWatchId() < 0) { // a watch was refused, and it does not say which
			return
		}
		for _, to := range w.receivers(r.GetWatchId()) {
			select {
			case to.responses <- r:
			case <-to.done:
			}
		}
	}
}

// receivers returns the watches that a response is for. The progress of the stream has a negative id.
func (w *watchStream) receivers(id int64) []*watch {
	w.mu.Lock()
	defer w.mu.Unlock()
	if id < 0 {
		return slices.Collect(maps.Values(w.watches))
	}
	if to := w.watches[id]; to != nil {
		return []*watch{to}
	}
	return nil
}

// askProgress asks which revision all watches have reached. A server may leave that unanswered.
func (w *watchStream) askProgress() {
	w.send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{ProgressRequest: &pb.WatchProgressRequest{}}})
}

func (w *watchStream) send(r *pb.WatchRequest) {
	w.sending.Lock()
	defer w.sending.Unlock()
	if stream, err := w.open(); err != nil || stream.Send(r) != nil {
		w.cancel()
	}
}

// watch calls reached with the events of a subject from a revision on, and with the revision up to
// which they are complete, until ctx or the watch ends.
func (w *watchStream) watch(ctx context.Context, s Subject, from int64, reached func(int64, []*mvccpb.Event)) {
	to := &watch{responses: make(chan *pb.WatchResponse), done: make(chan struct{})}
	w.mu.Lock()
	w.last++
	id := w.last
	w.watches[id] = to
	w.mu.Unlock()
	defer func() {
		close(to.done)
		w.mu.Lock()
		delete(w.watches, id)
		w.mu.Unlock()
		w.send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CancelRequest{CancelRequest: &pb.WatchCancelRequest{WatchId: id}}})
	}()
	key, end := span(s)
	w.send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
		CreateRequest: &pb.WatchCreateRequest{WatchId: id, Key: key, RangeEnd: end, StartRevision: from},
	}})
	for created := false; ; {
		select {
		case r := <-to.responses:
			switch events := r.GetEvents(); {
			case r.GetCanceled() || r.GetCompactRevision() != 0:
				return
			case len(events) > 0:
				reached(events[len(events)-1].GetKv().GetModRevision(), events)
			case r.GetCreated():
				created = true
			case created: // earlier progress is that of other watches
				reached(r.GetHeader().GetRevision(), nil)
			}
		case <-w.ctx.Done():
			return
		case <-ctx.Done():
			return
		}
	}
}
