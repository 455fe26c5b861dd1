package etcdapi

import (
	"context"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"veche/internal/service/listen"
)

// encode encodes an answer and charges it to the client until it is sent or the
// connection is closed.
func (u *usage) encode(ctx context.Context, answer any) (any, error) {
	m, ok := answer.(proto.Message)
	if !ok || u.socket() == nil {
		return answer, nil
	}
	size := proto.Size(m)
	if u.reserve(ctx, int64(size)) != nil {
		return nil, errAnswerMemory
	}
	if u.json != nil {
		return u.handOver(m, size), nil
	}
	buf := newAnswer(size)
	var err error
	if *buf, err = (proto.MarshalOptions{UseCachedSize: true}).MarshalAppend(*buf, m); err != nil {
		u.takeRoom().Release()
		return nil, status.Errorf(codes.Internal, "veche: the answer cannot be encoded: %v", err)
	}
	if tracked, waits := u.track(buf); tracked != nil {
		return tracked, nil
	} else if !waits {
		return nil, errAnswerMemory
	}
	// Other answers have taken the room since reserve saw it. This one waits, since it would end a client that reads.
	if u.awaitRoom(ctx, int64(size)) != nil {
		return nil, errAnswerMemory
	}
	return u.encode(ctx, answer)
}

// send sends a message of a stream, and charges a bulk one to the client. A mem.BufferSlice for
// gRPC is charged already, or shared with other clients.
func (u *usage) send(ctx context.Context, stream grpc.ServerStream, m any) (err error) {
	if u.backup != nil && u.socket() != nil {
		u.backup.Begin(1, u.socket())
		u.backup = nil
	}
	size := 0
	switch m := m.(type) {
	case proto.Message:
		size = proto.Size(m)
	case mem.BufferSlice:
		size = m.Len()
	}
	if u.json != nil {
		return u.sendJSON(ctx, stream, m, int64(size))
	}
	if size > bulkAnswer {
		if m, err = u.encode(ctx, m); err != nil {
			return err
		}
	}
	return stream.SendMsg(m)
}

// track charges an encoded answer to the client until it is sent or the connection is
// closed. Without room it returns nil, and whether the answer is to wait; see hasRoom. buf must be from newAnswer, and
// the request must have reserved its size.
func (u *usage) track(buf *[]byte) (mem.BufferSlice, bool) { return u.chargeAnswer(0, buf, true) }

// trackAfter is track for the last buffer of an answer that has other bytes before it. That answer cannot wait,
// so false means that there is no memory for it.
func (u *usage) trackAfter(before int64, buf *[]byte) (mem.BufferSlice, bool) {
	tracked, _ := u.chargeAnswer(before, buf, false)
	return tracked, tracked != nil
}

func (u *usage) chargeAnswer(before int64, buf *[]byte, canWait bool) (_ mem.BufferSlice, waits bool) {
	acquire := (*listen.Budget).Acquire
	if waits = u.conn.Unsent.Add(1) > 1 && canWait; waits {
		acquire = (*listen.Budget).AcquireSpare
	}
	sent := &whenSent{conn: u.conn, charge: u.takeRoom()}
	var ok bool
	if sent.charge != nil {
		sent.charge.Begin(u.held(before+int64(len(*buf))), u.conn)
		// gRPC does not report whether a closed connection had unsent data. A small
		// charge then remains until it is the oldest, and is ended without harm.
		sent.stop = context.AfterFunc(u.conn.Open, sent.charge.Release)
	} else if sent.charge, ok = acquire(&u.s.cfg.Memory.Answers, u.held(before+int64(cap(*buf))), u.conn); !ok {
		if u.conn.Unsent.Add(-1); !waits {
			_ = u.refuse(listen.LimitAnswerMemory, nil)
		}
		return nil, waits
	}
	return mem.BufferSlice{mem.NewBuffer(buf, sent)}, false
}

// sentAnswers are the buffers of small answers that gRPC has sent.
var sentAnswers = sync.Pool{New: func() any { b := make([]byte, 0, leastTracked); return &b }}

// newAnswer returns an empty buffer with room for an answer of that size.
func newAnswer(size int) *[]byte {
	if size <= leastTracked {
		return sentAnswers.Get().(*[]byte)
	}
	b := make([]byte, 0, size)
	return &b
}

// whenSent is a buffer pool that gRPC calls when it has sent a buffer from newAnswer.
type whenSent struct {
	conn   *listen.Conn
	charge *listen.Charge
	stop   func() bool // of the release when conn is closed; may be nil
}

// Get implements mem.BufferPool; it is never called.
func (*whenSent) Get(n int) *[]byte { b := make([]byte, n); return &b }

func (w *whenSent) Put(b *[]byte) {
	if w.stop != nil {
		w.stop()
	}
	w.conn.Unsent.Add(-1)
	w.charge.Release()
	if cap(*b) == leastTracked {
		*b = (*b)[:0]
		sentAnswers.Put(b)
	}
}

// codec is gRPC's codec, except that it passes on answers that usage.encode has
// encoded.
type codec struct{ encoding.CodecV2 }

func (c codec) Marshal(m any) (mem.BufferSlice, error) {
	if b, ok := m.(mem.BufferSlice); ok {
		return b, nil
	}
	return c.CodecV2.Marshal(m)
}
