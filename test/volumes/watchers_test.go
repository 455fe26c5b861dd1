//go:build faults && linux

package volumes

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/sys/sleep"
)

// watchers is the number of clients that watch all keys. Those with an odd number stall.
const watchers = 4

// changed records the number of events in a revision, on which all writers and watchers must agree.
func (r *run) changed(revision, events int64) {
	if events == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if known, found := r.events[revision]; found && known != events {
		r.fail(fmt.Errorf("revision %d has %d events for one client, and %d for another", revision, known, events))
	}
	r.events[revision] = events
	r.revision.Store(max(r.revision.Load(), revision))
}

// eventsIn returns the number of events that was recorded for a revision, or 0.
func (r *run) eventsIn(revision int64) int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.events[revision]
}

// watch watches all keys until ctx ends. After an error it continues where it was, or at an earlier revision.
func (r *run) watch(ctx context.Context, n int, rng *rand.Rand) {
	for next := int64(2); ctx.Err() == nil; sleep.For(ctx, 100*time.Millisecond) {
		c := client{r, rng, dial(r.draw(rng))}
		if c.oneIn(4) {
			next = max(min(next, c.oldRevision()), 2)
		}
		once, cancel := context.WithTimeout(ctx, time.Duration(20+c.IntN(100))*time.Second)
		next = c.follow(once, n, next)
		cancel()
		_ = c.conn.Close()
	}
}

// follow checks that one watch has every revision from next on, and returns the first that it has not received.
func (c client) follow(ctx context.Context, n int, next int64) int64 {
	stream, err := c.startWatch(ctx, &pb.WatchCreateRequest{Key: []byte{0}, RangeEnd: []byte{0}, StartRevision: next,
		PrevKv: !c.oneIn(3), Fragment: c.oneIn(2), ProgressNotify: c.oneIn(2)})
	var events int64 // of revision next, so far
	complete := func() {
		c.changed(next, events)
		c.watched[n].Store(next)
		next, events = next+1, 0
	}
	for stallAt := time.Now().Add(time.Duration(c.IntN(10_000)) * time.Millisecond); err == nil; {
		if n%2 == 1 && !stallAt.IsZero() && time.Now().After(stallAt) {
			before := c.revision.Load()
			if sleep.For(ctx, time.Duration(1+c.IntN(45))*time.Second); c.revision.Load() > before {
				c.note(sawWatchStall)
			}
			stallAt = time.Time{}
		}
		var res *pb.WatchResponse
		if res, err = stream.Recv(); err != nil {
			break
		}
		if res.Canceled {
			c.note(sawWatchEnd)
			if res.CompactRevision > 0 {
				return max(next, res.CompactRevision+1)
			}
			break
		}
		if len(res.Events) == 0 && !res.Created && res.Header.Revision >= next {
			c.fail(fmt.Errorf("watcher %d waits for revision %d, and its progress is %d", n, next, res.Header.Revision))
		}
		for _, e := range res.Events {
			if events > 0 && e.Kv.ModRevision > next {
				complete()
			}
			if events++; e.Kv.ModRevision != next {
				c.fail(fmt.Errorf("watcher %d waits for revision %d, and gets %d; others know of %d events in the first", n, next, e.Kv.ModRevision, c.eventsIn(next)))
			}
		}
		if len(res.Events) > 0 && res.Events[0].PrevKv != nil {
			c.note(sawPrevKV)
		}
		if res.Fragment {
			c.note(sawFragment)
		} else if events > 0 {
			complete()
		}
	}
	return next
}

func (c client) startWatch(ctx context.Context, r *pb.WatchCreateRequest) (pb.Watch_WatchClient, error) {
	stream, err := pb.NewWatchClient(c.conn).Watch(ctx)
	if err != nil {
		return nil, err
	}
	return stream, stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: r}})
}

// shortWatch begins a watch with any options, asks for its progress, and leaves after two responses.
func (c client) shortWatch(ctx context.Context) error {
	r := &pb.WatchCreateRequest{StartRevision: c.oldRevision() * c.Int64N(2), PrevKv: c.oneIn(2), Fragment: c.oneIn(2)}
	if r.Key, r.RangeEnd = c.keys(); c.oneIn(2) {
		r.Filters = append(r.Filters, pb.WatchCreateRequest_FilterType(c.Int32N(2)))
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	stream, err := c.startWatch(ctx, r)
	if err == nil {
		err = stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{ProgressRequest: &pb.WatchProgressRequest{}}})
	}
	for n := 0; n < 2 && err == nil; n++ {
		_, err = stream.Recv()
	}
	return err
}
