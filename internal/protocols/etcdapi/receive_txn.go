package etcdapi

import (
	"context"

	"google.golang.org/protobuf/encoding/protowire"

	"veche/internal/service"
	"veche/internal/service/listen"
	"veche/internal/state/store"
)

// The fields of a TxnRequest and of a RequestOp that may hold further operations.
const (
	fieldSuccess, fieldFailure = 2, 3
	fieldRequestTxn            = 4
)

// awaitOperations waits for room for the operations of an encoded transaction. One takes a few
// bytes of the request, and operationBytes once it is decoded, executed and answered.
func (u *usage) awaitOperations(ctx context.Context, txn []byte) error {
	n, budget := countOperations(txn, store.TxnDepthMax), &u.s.cfg.Memory.Operations
	switch {
	case n <= fewOperations:
		return nil
	case n > max(2*budget.Limit()/operationBytes, operationsAlways):
		return u.refuse(listen.LimitRequestMemory, errManyOperations)
	}
	wait, cancel := service.RequestContext(ctx, RoomWait)
	defer cancel()
	room, ok := budget.Wait(wait, min(n*operationBytes, budget.Limit())) // a huge one has all
	if !ok {
		return u.unlessFull(ctx, false)
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.operations = room; u.ended {
		room.Release()
	}
	return nil
}

// countOperations returns the number of compares and operations in an encoded TxnRequest, with those of
// inner ones. Beyond a depth, it returns the most that there can be.
func countOperations(txn []byte, depth int) (n int64) {
	if depth == 0 {
		return int64(len(txn) / 2)
	}
	eachMessage(txn, func(field protowire.Number, op []byte) {
		if n++; field == fieldSuccess || field == fieldFailure {
			eachMessage(op, func(field protowire.Number, inner []byte) {
				if field == fieldRequestTxn {
					n += countOperations(inner, depth-1)
				}
			})
		}
	})
	return n
}

// eachMessage calls f with each field of a message that has a length, up to the first that is malformed.
func eachMessage(b []byte, f func(protowire.Number, []byte)) {
	for len(b) > 0 {
		field, kind, n := protowire.ConsumeField(b)
		if n < 0 {
			return
		}
		if kind == protowire.BytesType {
			_, _, tag := protowire.ConsumeTag(b)
			value, _ := protowire.ConsumeBytes(b[tag:])
			f(field, value)
		}
		b = b[n:]
	}
}
