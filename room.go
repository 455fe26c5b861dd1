package veche

import (
	linked "container/list"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// A command that is refused with ErrOverloaded was not applied, so Propose can wait and try again. Nothing waits
// before the first refusal, so a load that fits never meets this file's lock. From then on new commands wait too,
// or they would take the room of those that have waited.
//
// This member cannot see the leader's room, which all members share. So it lets a command in for each that has ended,
// a second one if none was refused meanwhile, and one each heartbeat.

// waitingRoom has the commands that wait for room.
type waitingRoom struct {
	length   atomic.Int64  // of queue
	refusals atomic.Uint64 // of all commands

	mu     sync.Mutex  // guards: queue, ticker
	queue  linked.List // of chan struct{}, which is closed to let its command in
	ticker *time.Timer // nil while the queue is empty
}

// proposeCommand proposes a command of the program, after head.
func (n *Node) proposeCommand(ctx context.Context, head, command []byte) (any, error) {
	if n.machine.user == nil {
		return nil, errNoState
	}
	room := &n.room
	if room.length.Load() > 0 {
		if err := n.awaitRoom(ctx, false); err != nil && ctx.Err() != nil {
			return nil, err // otherwise the host decides, as if none waited
		}
	}
	for {
		refusals := room.refusals.Load()
		r, err := n.host.Propose(ctx, slices.Concat(head, command))
		if !errors.Is(err, ErrOverloaded) || ctx.Err() != nil {
			room.ended(refusals)
			return unwrap(r, err)
		}
		room.refusals.Add(1)
		if err := n.awaitRoom(ctx, true); err != nil {
			return nil, err
		}
	}
}

// awaitRoom waits until a command may be tried. One that was refused goes first. It returns ErrOverloaded if the
// command may not wait, or if ctx ends.
func (n *Node) awaitRoom(ctx context.Context, refused bool) error {
	room, admitted := &n.room, make(chan struct{})
	room.mu.Lock()
	if room.queue.Len() >= waitersMax || n.host.Brief().Leader == 0 {
		room.mu.Unlock()
		return ErrOverloaded
	}
	place := room.queue.PushBack(admitted)
	if room.length.Add(1); refused {
		room.queue.MoveToFront(place)
	}
	if room.ticker == nil {
		room.ticker = time.AfterFunc(n.cfg.Heartbeat, n.tickRoom)
	}
	room.mu.Unlock()
	select {
	case <-admitted:
		return nil
	case <-n.host.Done(): // the host tells why
		room.leave(place)
		return nil
	case <-ctx.Done():
		room.leave(place)
		return fmt.Errorf("%w: %w", ErrOverloaded, ctx.Err())
	}
}

// tickRoom lets one command in, or all if this member has no leader, so that the host takes or refuses them.
func (n *Node) tickRoom() {
	room := &n.room
	room.mu.Lock()
	defer room.mu.Unlock()
	if room.admit(1); n.host.Brief().Leader == 0 {
		room.admit(waitersMax)
	}
	if room.queue.Len() == 0 {
		room.ticker = nil
		return
	}
	room.ticker.Reset(n.cfg.Heartbeat)
}

// ended gives away the room of a command, which was sent when there had been that many refusals.
func (r *waitingRoom) ended(refusals uint64) {
	if r.length.Load() == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.admit(1); r.refusals.Load() == refusals {
		r.admit(1)
	}
}

// admit lets some commands in. The caller holds mu.
func (r *waitingRoom) admit(count int) {
	for ; count > 0 && r.queue.Len() > 0; count-- {
		close(r.queue.Remove(r.queue.Front()).(chan struct{}))
	}
	r.length.Store(int64(r.queue.Len()))
}

// leave takes a command out of the queue, unless it was let in.
func (r *waitingRoom) leave(place *linked.Element) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.queue.Remove(place)
	r.length.Store(int64(r.queue.Len()))
}
