package etcdapi

import (
	"context"
	"errors"
	"io"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"veche/internal/service"
	"veche/internal/service/listen"
	"veche/internal/service/watch"
	"veche/internal/state/store"
)

// watchService is etcd's Watch service.
type watchService struct {
	pb.UnimplementedWatchServer
	s *Front
}

// Watch serves a stream of requests for watches and of their events.
func (v *watchService) Watch(stream pb.Watch_WatchServer) error {
	s := v.s
	ctx := stream.Context()
	if s.cfg.Service.Learner() {
		return rpctypes.ErrGRPCNotSupportedForLearner
	}
	if usageOf(ctx).actor.BadToken && s.cfg.Gate.SignerHasLeft(callerOf(ctx)) {
		return clientError(watch.ErrLoginEnded) // its client may have logged in just before that member was removed
	}
	err := s.cfg.Service.Watch(ctx, &watchClient{stream: stream, usage: usageOf(ctx)})
	switch {
	case s.cfg.Running.Err() != nil && err != io.EOF:
		return rpctypes.ErrGRPCStopped // the client continues at another member
	case err == io.EOF:
		return nil
	case errors.Is(err, context.Canceled) || err == service.ErrCanceled || status.Code(err) == codes.Canceled:
		return rpctypes.ErrGRPCWatchCanceled
	case err == context.DeadlineExceeded: // that of the client
		return err
	}
	return clientError(err)
}

// A watchClient translates a stream of watches.
type watchClient struct {
	stream pb.Watch_WatchServer
	usage  *usage
}

// Receive implements watch.Client, like the following methods.
func (c *watchClient) Receive() (watch.Request, error) {
	r, err := c.stream.Recv()
	switch {
	case r.GetCreateRequest() != nil:
		q := r.GetCreateRequest()
		return watch.Request{
			Verb: watch.Create, ID: q.GetWatchId(), Key: q.GetKey(), End: q.GetRangeEnd(), Start: store.Revision(q.GetStartRevision()),
			NoPut:    slices.Contains(q.GetFilters(), pb.WatchCreateRequest_NOPUT),
			NoDelete: slices.Contains(q.GetFilters(), pb.WatchCreateRequest_NODELETE),
			Prev:     q.GetPrevKv(), Fragment: q.GetFragment(), Progress: q.GetProgressNotify(),
		}, err
	case r.GetCancelRequest() != nil:
		return watch.Request{Verb: watch.Cancel, ID: r.GetCancelRequest().GetWatchId()}, err
	case r.GetProgressRequest() != nil:
		return watch.Request{Verb: watch.Progress}, err
	}
	return watch.Request{}, err
}

// watchRefusals are the reasons for which etcd refuses a watch.
var watchRefusals = map[error]string{
	store.ErrCompacted: rpctypes.ErrCompacted.Error(),
	watch.ErrWatchers:  rpctypes.ErrorDesc(tooMany(listen.LimitWatchers)),
	watch.ErrTooLarge:  "veche: " + watch.ErrTooLarge.Error() + " (limit response_size)",
	watch.ErrRange:     "mvcc: watcher range is empty",
	watch.ErrID:        "mvcc: duplicate watch ID provided on the WatchStream",

	store.ErrPermissionDenied: rpctypes.ErrGRPCPermissionDenied.Error(),
	store.ErrUserEmpty:        rpctypes.ErrGRPCUserEmpty.Error(),
	store.ErrInvalidToken:     rpctypes.ErrGRPCInvalidAuthToken.Error(),
}

func (c *watchClient) SendNotice(n *watch.Notice) error {
	switch n.Refusal {
	case watch.ErrWatchers:
		_ = c.usage.refuse(listen.LimitWatchers, nil)
	case watch.ErrTooLarge:
		_ = c.usage.refuse(listen.LimitAnswerSize, nil)
	}
	reason, known := watchRefusals[n.Refusal]
	if !known && n.Refusal != nil {
		reason = ErrorText(n.Refusal)
	}
	return c.stream.Send(&pb.WatchResponse{
		Header: fromHeader(c.usage.s.cfg.Service.Header(n.Revision, 0)), WatchId: n.ID, Created: n.Created, Canceled: n.Canceled,
		CancelReason: reason, CompactRevision: int64(n.Compacted),
	})
}

// Limits lets one response take all memory for large answers. Fragments are as large as etcd's.
func (c *watchClient) Limits() watch.Limits {
	s := c.usage.s
	fragment := int64(s.receiveBytesMax() - watchHeadMax)
	l := watch.Limits{Fragment: fragment, Memory: s.cfg.Memory.Large.Limit(), Shares: true}
	if c.usage.json != nil {
		l.Memory, l.EventBytes, l.Shares = l.Memory/gatewayCopies, gatewayEventBytes, false
	}
	return l
}

// SendEvents charges a response to the client until it is sent. Small ones from the queue are not charged, since
// gRPC takes only a window of them.
func (c *watchClient) SendEvents(e watch.Events) error {
	m, u := encodeEvents(e.Header, e.ID, e.More, e.Parts), c.usage
	if size := int64(m.Len()) + int64(e.Count)*c.Limits().EventBytes; e.Reserved == 0 && size > bulkAnswer {
		if err := c.Reserve(c.stream.Context(), size); err != nil {
			return err
		}
		e.Reserved = size
	}
	if e.Reserved > 0 && u.conn != nil { // SendMsg charges a response in JSON
		end, ok := u.trackAfter(e.Reserved, newAnswer(0))
		if !ok {
			return errWatchMemory
		}
		m = append(m, end...)
	}
	return c.stream.SendMsg(m)
}

// Reserve waits for memory. A response that shares the store's values, or has a single event, may be larger
// than all of that memory. It waits for the whole.
func (c *watchClient) Reserve(ctx context.Context, bytes int64) error {
	if c.usage.reserve(ctx, min(bytes+watchHeadMax, c.usage.s.cfg.Memory.Large.Limit())) != nil {
		return errWatchMemory
	}
	return nil
}

func (c *watchClient) Release() { c.usage.takeRoom().Release() }
