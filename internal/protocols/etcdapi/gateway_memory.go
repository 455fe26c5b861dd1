package etcdapi

import (
	"bufio"
	"context"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"veche/internal/service/listen"
)

// usageHeader is the header in which the gateway passes the number of a usage to the
// gRPC server.
const usageHeader = "veche-usage"

// A jsonUsage is the part of a usage that only requests in JSON have. It is also their
// http.ResponseWriter.
type jsonUsage struct {
	http.ResponseWriter
	conn     *listen.Conn // nil if it is of no Mux
	number   string
	request  *http.Request
	ending   ending
	cancel   context.CancelCauseFunc // of the request
	received atomic.Uint64           // bytes of the body
	answer   proto.Message           // a bulk answer that bypasses gRPC; see handOver

	mu   sync.Mutex // guards: over, the read deadline
	over bool       // the request was aborted, or its handler has returned

	stream  bool          // the answer is a stream
	sent    int64         // its messages that were passed to the gateway
	flushed atomic.Int64  // those that the connection has taken
	flush   chan struct{} // has a value after a flush
}

// chargeJSON adds a usage to requests in JSON. The context of a request that is aborted has the
// reason as its cause.
func (s *Front) chargeJSON(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		j := &jsonUsage{
			ResponseWriter: w, request: r, conn: listen.ConnOfRequest(r),
			number: strconv.FormatUint(s.numbers.Add(1), 10), flush: make(chan struct{}, 1),
		}
		began := time.Now()
		s.serveCharged(j, next)
		s.endJSON(j, began) // it may wait, and needs no memory
	})
}

func (s *Front) serveCharged(j *jsonUsage, next http.Handler) {
	r := j.request
	ctx, cancel := context.WithCancelCause(r.Context())
	defer cancel(nil)
	j.cancel = cancel
	u := &usage{s: s, json: j, from: callerOf(ctx)}
	var ok bool
	if u.request, ok = s.cfg.Memory.ForRequest(isReservedPath(r.URL.Path)).Acquire(requestOverhead+gatewayCopies*jsonStart, u); !ok {
		writeError(j.ResponseWriter, http.StatusTooManyRequests, u.failJSON(u.refuse(listen.LimitRequestMemory, errMemoryFull)))
		return
	}
	defer j.end()
	defer u.releaseAll()
	s.usages.Store(j.number, u)
	defer s.usages.Delete(j.number)
	next.ServeHTTP(j, r.WithContext(context.WithValue(ctx, usageKey{}, u)))
}

func usageMetadata(ctx context.Context, _ *http.Request) metadata.MD {
	return metadata.Pairs(usageHeader, usageOf(ctx).json.number)
}

// abort ends the request, also if it waits for its body.
func (j *jsonUsage) abort(cause error) {
	j.cancel(cause)
	j.mu.Lock()
	defer j.mu.Unlock()
	if !j.over {
		j.over = true
		_ = http.NewResponseController(j.ResponseWriter).SetReadDeadline(time.Unix(1, 0))
	}
}

// end keeps a late abort from hitting the next request of the connection.
func (j *jsonUsage) end() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.over = true
}

// setReadDeadline sets the deadline for the body, unless the request was aborted.
func (j *jsonUsage) setReadDeadline(t time.Time) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if !j.over {
		_ = http.NewResponseController(j.ResponseWriter).SetReadDeadline(t)
	}
}

// Write ends the request if it fails, like FlushError. The gateway would write each error to
// standard error.
func (j *jsonUsage) Write(b []byte) (int, error) {
	if j.ending == endsLate && string(b) == "\n" {
		return 1, nil // endJSON writes it, since a client may read only one line
	}
	if _, err := j.ResponseWriter.Write(b); err != nil {
		j.cancel(err)
	}
	return len(b), nil
}

// FlushError is for http.ResponseController, like Unwrap. The gateway flushes each message of a stream.
func (j *jsonUsage) FlushError() error {
	if err := http.NewResponseController(j.ResponseWriter).Flush(); err != nil {
		j.cancel(err)
	}
	j.flushed.Add(1)
	select {
	case j.flush <- struct{}{}:
	default:
	}
	return nil
}

func (j *jsonUsage) Unwrap() http.ResponseWriter { return j.ResponseWriter }

// sendJSON sends a message of a stream to the gateway. A bulk one is charged until the connection
// has taken it.
func (u *usage) sendJSON(ctx context.Context, stream grpc.ServerStream, m any, size int64) error {
	j := u.json
	j.sent++
	u.mu.Lock()
	size = max(size, u.reserved) // events take more than their size tells
	u.mu.Unlock()
	if size <= bulkAnswer || j.conn == nil {
		u.takeRoom().Release()
		return stream.SendMsg(m)
	}
	if err := u.reserve(ctx, min(size, u.s.cfg.Memory.Large.Limit())); err != nil {
		return err
	}
	room := u.takeRoom()
	if room == nil { // the client has gone
		return errAnswerMemory
	}
	defer room.Release()
	room.Begin(u.held(size), j.conn)
	err := stream.SendMsg(m)
	for err == nil && j.flushed.Load() < j.sent {
		select {
		case <-j.flush:
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	return err
}

// handOver returns what gRPC sends to the gateway as the only answer. A bulk answer is left for
// writeBulkAnswer instead, since gRPC and the gateway would hold five copies of it.
func (u *usage) handOver(m proto.Message, size int) any {
	if size <= bulkAnswer {
		u.takeRoom().Release()
		return m
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.room != nil { // else the client has gone
		u.room.Begin(u.held(u.reserved), u.json.conn)
		u.json.answer = m
	}
	return mem.BufferSlice{}
}

// written replaces an answer that has been written already.
type written struct{}

// writeBulkAnswer writes the answer of handOver, if there is one, and returns what the gateway writes.
func writeBulkAnswer(ctx context.Context, received proto.Message) (any, error) {
	u := usageOf(ctx)
	u.mu.Lock()
	answer := u.json.answer
	u.mu.Unlock()
	if answer == nil {
		return received, nil
	}
	out := bufio.NewWriterSize(u.json.ResponseWriter, listen.Piece)
	if writeJSON(out, answer.ProtoReflect()) == nil {
		_ = out.Flush() // if this fails, the client has gone
	}
	return written{}, nil
}
