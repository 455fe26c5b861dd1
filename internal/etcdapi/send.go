package etcdapi

import (
	"context"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"veche/internal/listen"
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
		return nil, dropped(ctx)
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
	tracked, ok := u.track(buf)
	if !ok {
		return nil, dropped(ctx)
	}
	return tracked, nil
}

// dropped returns the error of a request that was executed, and whose answer has found no memory.
func dropped(ctx context.Context) error {
	switch method, _ := grpc.Method(ctx); method {
	case "/etcdserverpb.KV/Put", "/etcdserverpb.KV/DeleteRange", "/etcdserverpb.KV/Txn":
		return errAnswerDropped
	}
	return errAnswerMemory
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
// closed. It returns false if there is no memory for it. buf must be from newAnswer, and
// the request must have reserved its size.
func (u *usage) track(buf *[]byte) (mem.BufferSlice, bool) {
	room := u.takeRoom()
	if room != nil && len(*buf) > bulkAnswer {
		room.Begin(int64(len(*buf)), u.conn)
		return inPieces(*buf, u.conn, room), true
	}
	room.Release()
	// gRPC does not report whether a closed connection had unsent data. Then the
	// charge remains until it is the oldest, and is ended without harm.
	c, ok := u.s.cfg.Memory.Answers.Acquire(int64(cap(*buf))+requestOverhead, u.conn)
	if !ok {
		_ = u.refuse(listen.LimitAnswerMemory, nil)
		return nil, false
	}
	return mem.BufferSlice{mem.NewBuffer(buf, smallSent{c})}, true
}

// inPieces returns a bulk answer as pieces, each of which counts as progress of the connection when
// gRPC has sent it. The last one releases room.
func inPieces(answer []byte, conn *listen.Conn, room *listen.Charge) mem.BufferSlice {
	pieces := make(mem.BufferSlice, len(answer)/listen.Piece)
	sent := &piecesSent{conn: conn, room: room, stop: context.AfterFunc(conn.Open, room.Release)}
	sent.left.Store(int64(len(pieces)))
	for i := range pieces {
		piece := answer[i*listen.Piece:]
		if i < len(pieces)-1 { // the last one takes the rest, which alone could be below leastTracked
			piece = piece[:listen.Piece]
		}
		pieces[i] = mem.NewBuffer(&piece, sent)
	}
	return pieces
}

// piecesSent is a buffer pool that gRPC calls when it has sent a piece of a bulk answer.
type piecesSent struct {
	noPool
	conn *listen.Conn
	room *listen.Charge
	stop func() bool
	left atomic.Int64
}

func (p *piecesSent) Put(piece *[]byte) {
	p.conn.Moved().Add(uint64(len(*piece)))
	if p.left.Add(-1) == 0 {
		p.stop()
		p.room.Release()
	}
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

// smallSent is a buffer pool that gRPC calls when it has sent a small answer.
type smallSent struct{ charge *listen.Charge }

func (smallSent) Get(n int) *[]byte { return noPool{}.Get(n) }

func (s smallSent) Put(b *[]byte) {
	s.charge.Release()
	if cap(*b) == leastTracked {
		*b = (*b)[:0]
		sentAnswers.Put(b)
	}
}

// noPool has the method of mem.BufferPool that gRPC never calls for the buffers of answers.
type noPool struct{}

func (noPool) Get(n int) *[]byte { b := make([]byte, n); return &b }

// codec is gRPC's codec, except that it passes on answers that usage.encode has
// encoded.
type codec struct{ encoding.CodecV2 }

func (c codec) Marshal(m any) (mem.BufferSlice, error) {
	if b, ok := m.(mem.BufferSlice); ok {
		return b, nil
	}
	return c.CodecV2.Marshal(m)
}
