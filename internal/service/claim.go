package service

import (
	"bytes"
	"context"
	"fmt"
	"math"

	"veche/host"
	"veche/internal/service/watch"
	"veche/internal/state/store"
	"veche/internal/sys/sleep"
)

// A claim is the key of a client in the queue for a lock or an election. As in etcd's own
// client, the key is the name, a slash and the client's lease in hex, it belongs to that
// lease, and the oldest key of a name holds the lock or leads.
type claim struct {
	s     *Service
	queue queue
	key   []byte
	lease store.Lease
	own   bool // the lease was created for this request, so no other one uses it

	created store.Revision // of the key
	written store.Revision // of the key by this request; 0 if it has written nothing

	joined Header // of the state in which the key was put into the queue
	held   Header // of a state in which the key was the oldest
}

// A queue is the range of the keys of a lock or an election.
type queue struct{ start, end []byte }

func queueOf(name []byte) queue {
	return queue{start: fmt.Appendf(nil, "%s/", name), end: fmt.Appendf(nil, "%s%c", name, '/'+1)}
}

// oldest returns the oldest key of the queue, or nil if it is empty.
func (q queue) oldest(s *store.Store) *store.KeyValue { return q.byAge(s, store.SortAscend, 0) }

// byAge returns the first key of the queue in an order of creation, or nil. Unless upTo is 0, only
// the keys count that were created up to that revision.
func (q queue) byAge(s *store.Store, order store.SortOrder, upTo store.Revision) *store.KeyValue {
	return firstOf(s, &store.Range{Key: q.start, End: q.end, Limit: 1, SortOrder: order, SortTarget: store.SortByCreate, MaxCreate: upTo})
}

// firstOf returns the first version of a valid read of the present, or nil.
func firstOf(s *store.Store, r *store.Range) *store.KeyValue {
	if res, _ := s.Range(r); len(res.KVs) > 0 {
		return new(res.KVs[0])
	}
	return nil
}

// A Holder is a claim whose key is the oldest of its queue.
type Holder struct {
	Key     []byte
	Lease   store.Lease
	Created store.Revision // of the key
	Joined  Header         // of the state in which the key was put into the queue
	Held    Header         // of a state in which the key was the oldest
}

// A WaitFunc is called when a request begins to wait for other clients, and may refuse that. It
// may end the waiting with stop, until done is called or ctx ends.
type WaitFunc func(ctx context.Context, stop func(error)) (done func(), err error)

// Acquire puts a key with a value into the queue of a name, and waits until it is the
// oldest. Without a lease it creates one, and renews that until then. If it fails, it
// removes the key. The error is ErrClaimLost if the lease has ended meanwhile.
func (s *Service) Acquire(ctx context.Context, name, value []byte, lease store.Lease, waiting WaitFunc) (*Holder, error) {
	inTime, cancel := RequestContext(ctx, math.MaxInt64)
	defer cancel()
	c := &claim{s: s, queue: queueOf(name), lease: lease}
	if lease == 0 {
		// What is written must be known, so no write is cut short if the client leaves.
		g, err := s.Grant(context.WithoutCancel(ctx), 0, ClaimTTL, 0)
		if err != nil {
			return nil, err
		}
		c.lease, c.own = g.ID, true
	}
	c.key = fmt.Appendf(nil, "%s%x", c.queue.start, int64(c.lease))
	waited := false
	for {
		holds, err := c.join(ctx, value)
		if err == nil && !holds {
			err = c.wait(ctx, waiting)
		}
		switch {
		case err == ErrClaimLost: // another request with the same lease has given up, or the lease has ended
			waited, c.written = true, 0
			continue
		case err == store.ErrLeaseNotFound && waited:
			return nil, ErrClaimLost
		case err == nil && c.own:
			err = inTime.Err() // the client may not get the answer, and no other one knows the lease
		}
		if err != nil {
			c.leave()
			return nil, err
		}
		return &Holder{Key: c.key, Lease: c.lease, Created: c.created, Joined: c.joined, Held: c.held}, nil
	}
}

// join puts the key into the queue, and reports whether it is certainly the oldest. A key
// that exists keeps its place: it is of another request with the same lease.
//
// Such requests share the key, and the clients of some may have left. So that none removes the
// key of another one that has the lock, only the request that has written it last may remove it,
// and a request succeeds only if it is that one, or if that one has succeeded.
func (c *claim) join(ctx context.Context, value []byte) (holds bool, err error) {
	put := store.Op{Put: &store.Put{Key: c.key, Value: value, Lease: c.lease}}
	isEmpty := store.Compare{Key: c.queue.start, End: c.queue.end, Target: store.CompareCreate}
	for {
		res, header, err := c.s.Txn(context.WithoutCancel(ctx), &store.Txn{
			Compares: []store.Compare{{Key: c.key, Target: store.CompareCreate}}, // it does not exist
			Then:     []store.Op{put, {Txn: &store.Txn{Compares: []store.Compare{isEmpty}}}},
			Else:     []store.Op{{Range: &store.Range{Key: c.key}}},
		})
		if err != nil {
			return false, err
		}
		c.joined, c.held = header, header
		if res.Succeeded {
			c.created, c.written = res.Revision, res.Revision
			return res.Responses[1].Txn.Succeeded, nil
		}
		old := res.Responses[0].Range.KVs[0]
		c.created = old.CreateRevision
		if bytes.Equal(old.Bytes(), value) && c.settled(old.ModRevision) {
			return true, nil
		}
		if ctx.Err() != nil {
			return false, ctx.Err()
		}
		if holds, err = c.write(ctx, put.Put); err != ErrClaimLost {
			return holds, err
		}
	}
}

// write writes the key again, and reports whether it is the oldest. If it has been
// deleted, the error is ErrClaimLost.
func (c *claim) write(ctx context.Context, p *store.Put) (holds bool, err error) {
	isOldest := store.Compare{
		Key: c.queue.start, End: c.queue.end, Target: store.CompareCreate, Result: store.CompareGreater, Number: int64(c.created) - 1,
	}
	res, header, err := c.s.Txn(context.WithoutCancel(ctx), &store.Txn{
		Compares: []store.Compare{{Key: c.key, Target: store.CompareCreate, Number: int64(c.created)}},
		Then:     []store.Op{{Put: p}, {Txn: &store.Txn{Compares: []store.Compare{isOldest}}}},
	})
	if err != nil {
		return false, err
	}
	if !res.Succeeded {
		return false, ErrClaimLost
	}
	c.written, c.held = res.Revision, header
	return res.Responses[1].Txn.Succeeded, nil
}

// settled reports whether the key, which was written at a revision, was certainly the oldest
// then: it is now, and no key has been deleted since. So the request that wrote it has succeeded.
func (c *claim) settled(since store.Revision) (settled bool) {
	c.s.cfg.Node.View(func(sm host.StateMachine) {
		s, seen := StoreOf(sm), 0
		ahead, own := c.look(s)
		settled = own != nil && ahead == nil
		err := s.Changes(since, func(ch store.Change) bool {
			seen++
			settled = settled && seen < claimScanMax && (!ch.Deleted() || !watch.InRange(ch.KV.Key, c.queue.start, c.queue.end))
			return settled
		})
		settled = settled && err == nil
	})
	return settled
}

// look returns the key before that of the claim in the queue, and that of the claim. They
// are nil if they do not exist.
func (c *claim) look(s *store.Store) (ahead, own *store.KeyValue) {
	own = firstOf(s, &store.Range{Key: c.key, MinCreate: c.created, MaxCreate: c.created})
	return c.queue.byAge(s, store.SortDescend, c.created-1), own
}

// wait waits until the key is the oldest of the queue. Each key waits only for the one
// before it, so that a lock that is released wakes one client.
func (c *claim) wait(caller context.Context, waiting WaitFunc) error {
	ctx, cancel := RequestContext(caller, math.MaxInt64)
	defer cancel()
	ctx, stop := context.WithCancelCause(ctx)
	done, err := waiting(ctx, stop)
	if err != nil {
		return err
	}
	defer done()
	defer context.AfterFunc(c.s.cfg.Running, func() { stop(host.ErrStopped) })()
	for {
		ahead, err := c.ahead()
		if err != nil {
			return err
		}
		if ahead == nil {
			return c.confirm(ctx)
		}
		if err := c.waitFor(ctx, ahead); err != nil {
			return err
		}
	}
}

// ahead returns the key before that of the claim on this member, or nil if there is none.
func (c *claim) ahead() (ahead *store.KeyValue, err error) {
	c.s.cfg.Node.View(func(sm host.StateMachine) {
		var own *store.KeyValue
		if ahead, own = c.look(StoreOf(sm)); own == nil {
			err = ErrClaimLost
		}
	})
	return ahead, err
}

// waitFor waits until one of two keys is deleted: that ahead or that of the claim.
func (c *claim) waitFor(ctx context.Context, ahead *store.KeyValue) error {
	w := c.s.watches.Local(watch.Request{Key: c.key, NoPut: true}, watch.Request{Key: ahead.Key, NoPut: true})
	defer w.Close()
	if now, err := c.ahead(); err != nil || now == nil || now.CreateRevision != ahead.CreateRevision {
		return err // it was deleted before the watch began
	}
	for {
		turn, cancel := context.WithTimeout(ctx, claimRenew)
		_, err := w.Next(turn)
		late := turn.Err() != nil
		cancel()
		if c.own && ctx.Err() == nil {
			_, _ = c.s.renewals.add(ctx, c.lease) // if the lease has ended, so has the key
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if !late {
			return err
		}
	}
}

// confirm checks with the other members that the key exists, since this one may be late. It
// waits for a leader as long as the client does.
func (c *claim) confirm(ctx context.Context) error {
	for {
		var own *store.KeyValue
		var rev store.Revision
		err := c.s.Read(ctx, false, func(s *store.Store) error {
			_, own = c.look(s)
			rev = s.Revision()
			return rightsIn(ctx, s).Write(c.key, nil)
		})
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case err != nil && !temporary(err):
			return err
		case err != nil:
			sleep.For(ctx, claimRetry)
			continue
		case own != nil && own.ModRevision == c.written:
			c.held = c.s.Header(rev, 0)
			return nil
		}
		_, err = c.write(ctx, &store.Put{Key: c.key, IgnoreValue: true, IgnoreLease: true})
		return err
	}
}

// leave removes the key, unless another request with the same lease has written it. It does
// not give up before the server stops: the key would keep others out.
func (c *claim) leave() {
	if c.written == 0 && !c.own {
		return
	}
	command := store.EncodeLeaseRevoke(nil, &store.LeaseRevoke{ID: c.lease})
	if !c.own {
		command = store.EncodeTxn(nil, &store.Txn{
			Compares: []store.Compare{{Key: c.key, Target: store.CompareMod, Number: int64(c.written)}},
			Then:     []store.Op{{DeleteRange: &store.DeleteRange{Key: c.key}}},
		})
	}
	for {
		_, _, err := c.s.propose(context.Background(), command)
		if !temporary(err) || c.written == 0 || c.s.cfg.Running.Err() != nil {
			return
		}
		sleep.For(c.s.cfg.Running, claimRetry)
	}
}
