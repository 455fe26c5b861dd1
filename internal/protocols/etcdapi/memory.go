package etcdapi

import (
	"context"
	"strings"
	"sync"

	grpcpeer "google.golang.org/grpc/peer"
	"google.golang.org/grpc/tap"
	"google.golang.org/protobuf/proto"

	"veche/internal/service"
	"veche/internal/service/auth"
	"veche/internal/service/listen"
	"veche/internal/state/store"
	"veche/internal/sys/secure"
)

// A usage is the memory that one request uses.
type usage struct {
	s       *Front
	conn    *listen.Conn // nil for a request in JSON
	json    *jsonUsage   // nil for a request over gRPC
	from    *auth.Caller
	actor   store.Actor     // anonymous until the request is admitted
	stream  context.Context // of the handler, once that receives the request
	request *listen.Charge
	borrows bool           // request is of the reserve, although its method has no right to that
	backup  *listen.Charge // of a backup that has sent nothing yet
	pending pending
	records int64           // the size of a read's records; see answerInTurn
	writing context.Context // of a write that returns its result to the client; else nil

	mu         sync.Mutex     // guards: room, reserved, operations, ended, json.answer
	room       *listen.Charge // for a bulk answer; may be nil
	reserved   int64          // the size of that answer
	operations *listen.Charge // of a transaction that has many; may be nil
	ended      bool
}

type usageKey struct{}

func usageOf(ctx context.Context) *usage { return ctx.Value(usageKey{}).(*usage) }

// attachUsage adds a usage to the context of a stream, before any of its message is
// read.
func (s *Front) attachUsage(ctx context.Context, info *tap.Info) (context.Context, error) {
	u := &usage{s: s}
	p, _ := grpcpeer.FromContext(ctx)
	if conn := listen.ConnOf(p.Addr); conn != nil {
		u.conn, u.from = conn, s.cfg.Gate.Identify(&conn.From, tokens(info.Header))
		if u.isUnproven() {
			u.conn.Unproven.Add(1)
		}
	} else if outer, ok := s.usages.Load(strings.Join(info.Header[usageHeader], " ")); ok {
		u = outer.(*usage)
	} else {
		u.from, u.ended = &auth.Caller{}, true // its client has gone, or has sent this header too
	}
	return &requestContext{ctx, u}, nil
}

// isUnproven reports whether the client has shown nothing although the server has keys.
func (u *usage) isUnproven() bool {
	return u.s.cfg.TLS && u.conn != nil && u.from.Role == secure.Nobody && u.actor.User == ""
}

// returned is called when the handler of a request has returned.
func (u *usage) returned() {
	if u.isUnproven() {
		u.conn.Unproven.Add(-1)
	}
}

// socket returns the client's connection, or nil if it is of no listen.Mux.
func (u *usage) socket() *listen.Conn {
	if u.json != nil {
		return u.json.conn
	}
	return u.conn
}

// reserveLarge is reserve for an answer that may not be made without room.
func (u *usage) reserveLarge(ctx context.Context, bytes int64) error {
	if bytes <= smallAnswer {
		return nil
	}
	return u.reserve(ctx, bytes)
}

// reserve waits for room for an answer. It first releases what the request
// has reserved before, so the caller must have dropped that answer.
func (u *usage) reserve(ctx context.Context, bytes int64) error {
	if u.hasRoom(bytes) {
		return nil
	}
	return u.awaitRoom(ctx, bytes)
}

// awaitRoom is reserve for an answer that has to wait.
func (u *usage) awaitRoom(ctx context.Context, bytes int64) error {
	if bytes > u.s.cfg.Memory.Large.Limit() {
		return u.refuse(listen.LimitAnswerSize, errAnswerTooLarge)
	}
	wait, cancel := service.RequestContext(ctx, RoomWait)
	defer cancel()
	switch {
	case u.waitForRoom(wait, bytes):
		return nil
	case ctx.Err() == context.Canceled || u.hasEnded(): // the client has gone, or the server stops
		return errAnswerMemory
	}
	return u.refuse(listen.LimitAnswerMemory, errAnswerMemory)
}

func (u *usage) hasEnded() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.ended
}

// hasRoom reports whether an answer need not wait. A small one waits only behind others of its
// connection, and only if memory is short.
func (u *usage) hasRoom(bytes int64) bool {
	if bytes <= bulkAnswer && (u.conn == nil || u.conn.Unsent.Load() == 0 || !u.s.cfg.Memory.Answers.Crowded()) {
		return true
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.room != nil && bytes <= u.reserved
}

// waitForRoom replaces the request's room by one for an answer of that size.
func (u *usage) waitForRoom(ctx context.Context, bytes int64) bool {
	u.takeRoom().Release()
	budget, held := &u.s.cfg.Memory.Large, u.held(bytes)
	if small := &u.s.cfg.Memory.Answers; held <= min(smallAnswer, small.Limit()) {
		budget = small
	}
	room, ok := budget.Wait(ctx, min(held, max(bytes, budget.Limit())))
	u.mu.Lock()
	defer u.mu.Unlock()
	if !ok || u.ended { // the gateway's client has gone
		room.Release()
		return false
	}
	u.room, u.reserved = room, bytes
	return true
}

// held returns the memory that an answer of that size takes until the client has read it.
func (u *usage) held(bytes int64) int64 {
	switch {
	case u.json == nil:
		return bytes + requestOverhead
	case u.json.stream:
		return gatewayCopies * bytes
	}
	return bytes + min(bytes, int64(u.s.cfg.RequestBytes)) // see writeJSON
}

// takeRoom returns the request's room, which may be nil, and leaves it without one.
func (u *usage) takeRoom() *listen.Charge {
	u.mu.Lock()
	defer u.mu.Unlock()
	room := u.room
	u.room, u.reserved = nil, 0
	return room
}

// releaseAll releases all memory of the request.
func (u *usage) releaseAll() {
	u.request.Release()
	u.mu.Lock()
	u.ended = true
	u.operations.Release()
	u.mu.Unlock()
	u.takeRoom().Release()
}

// handlerDone releases the memory when the handler returns. That of a request in JSON
// is released by chargeJSON.
func (u *usage) handlerDone() {
	if u.json == nil {
		u.releaseAll()
	}
}

// noWait is a context with which a budget gives only the room that it has at once.
func noWait() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}

// answerInTurn calls once, which makes an answer from ranges, when there is room for
// that answer. If the answer turns out larger than the room that is free, it is dropped and
// made again later, so that no large answer is held while it waits.
func answerInTurn[M proto.Message](ctx context.Context, s *Front, ranges []*store.Range, once func() (M, error)) (M, error) {
	u := usageOf(ctx)
	u.records = s.cfg.Service.Returns(ctx, ranges) * recordBytes
	for need, reserve := u.records, (*usage).reserveLarge; ; reserve = (*usage).reserve {
		if err := reserve(u, ctx, need); err != nil {
			return *new(M), err
		}
		m, err := once()
		if short, ok := err.(roomError); ok {
			need = s.withMargin(int64(short))
			continue
		}
		if err != nil {
			return m, clientError(err)
		}
		size := u.records + int64(proto.Size(m))
		if size <= smallAnswer || u.tryRoom(size) == nil {
			return m, nil
		}
		need = s.withMargin(size)
	}
}

// withMargin returns the room to wait for, since the data of an answer may grow meanwhile.
func (s *Front) withMargin(size int64) int64 {
	return max(size, min(size+size/8, s.cfg.Memory.Large.Limit()))
}

// A roomError is the room that a read must wait for.
type roomError int64

func (roomError) Error() string { return "there is no memory for the values" }

// tryRoom takes room for an answer without waiting, or returns a roomError.
func (u *usage) tryRoom(bytes int64) error {
	u.mu.Lock()
	enough := bytes <= max(u.reserved, bulkAnswer)
	u.mu.Unlock()
	if enough || bytes <= u.s.cfg.Memory.Large.Limit() && u.waitForRoom(noWait(), bytes) {
		return nil
	}
	return roomError(bytes)
}

// withLoaded returns the room for an answer of which some bytes are loaded from disk. These count twice
// as far as there is such room, since they are copied into the answer.
func (s *Front) withLoaded(bytes, loaded int64) int64 {
	return max(bytes, min(bytes+loaded, s.cfg.Memory.Large.Limit()))
}

// AdmitValues implements service.Room.
func (u *usage) AdmitValues(bytes int64) error {
	return u.tryRoom(u.s.withLoaded(u.records+bytes, bytes))
}

// AdmitVersions implements service.Room.
func (u *usage) AdmitVersions(versions int64) error {
	if u.records = versions * recordBytes; u.records <= smallAnswer {
		return nil
	}
	return u.tryRoom(u.records)
}

// AwaitResult implements service.Room. Locks and elections take no room, since they would keep it while they wait.
func (u *usage) AwaitResult(size service.ResultSize, ended <-chan struct{}) bool {
	need := u.s.withLoaded(size.Versions*recordBytes+size.Bytes, size.OnDisk)
	if u.writing == nil || need <= bulkAnswer {
		return true
	}
	wait, cancel := context.WithTimeout(u.writing, resultWait)
	defer cancel()
	if ended != nil {
		go func() { // ends with wait
			select {
			case <-ended:
				cancel()
			case <-wait.Done():
			}
		}()
	}
	return u.reserve(wait, max(size.Bytes, min(need, u.s.cfg.Memory.Large.Limit()))) == nil
}
