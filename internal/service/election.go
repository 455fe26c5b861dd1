package service

import (
	"bytes"
	"cmp"
	"context"

	"veche/internal/service/watch"
	"veche/internal/state/store"
)

// IfLeads executes an operation if the key of a leader, which was created at a revision, still exists.
func (s *Service) IfLeads(ctx context.Context, key []byte, created store.Revision, op store.Op) (succeeded bool, header Header, err error) {
	t := &store.Txn{
		Compares: []store.Compare{
			{Key: key, Target: store.CompareCreate, Number: int64(created)},
			{Key: key, Target: store.CompareCreate, Result: store.CompareNotEqual}, // 0 is a key that does not exist
		},
		Then: []store.Op{op},
	}
	if err := t.Check(); err != nil {
		return false, Header{}, err
	}
	res, header, err := s.Txn(ctx, t)
	if err != nil {
		return false, Header{}, err
	}
	return res.Succeeded, header, nil
}

// A Leader is the oldest key of an election at one revision.
type Leader struct {
	Header Header
	KV     *store.KeyValue // nil if the queue is empty; shares memory with the store
}

// Leader returns the leader of an election.
func (s *Service) Leader(ctx context.Context, name []byte) (Leader, error) {
	for {
		l, err := s.leader(ctx, queueOf(name), false)
		if err != nil || l.KV == nil {
			return l, err
		}
		if l.KV, err = s.awaitValue(ctx, l.KV); err != nil || l.KV != nil {
			return l, err
		}
	}
}

// leader returns the leader of an election, without a key if there is none. Its value may be on disk. The
// read is linearizable, unless local is set.
func (s *Service) leader(ctx context.Context, q queue, local bool) (Leader, error) {
	var first *store.KeyValue
	var rev store.Revision
	err := s.Read(ctx, local, func(st *store.Store) error {
		first, rev = q.oldest(st), st.Revision()
		return rightsIn(ctx, st).Read(q.start, q.end)
	})
	if err != nil {
		return Leader{}, err
	}
	return Leader{Header: s.Header(rev, 0), KV: first}, nil
}

// A waitingRoom is a Room for which a request can wait.
type waitingRoom interface {
	// AwaitValues waits for the memory for values of that size and their answer.
	AwaitValues(ctx context.Context, bytes int64) error
	// ReleaseValues releases that memory if there will be no answer.
	ReleaseValues()
}

// awaitValue waits for memory, and returns a version with its value. It holds nothing meanwhile, and returns
// nil if a compaction has discarded the version.
func (s *Service) awaitValue(ctx context.Context, kv *store.KeyValue) (*store.KeyValue, error) {
	if !kv.OnDisk() {
		return kv, nil
	}
	room, limited := ctx.Value(RoomKey{}).(waitingRoom)
	if limited {
		if err := room.AwaitValues(ctx, int64(kv.ValueSize())); err != nil {
			return nil, err
		}
	}
	defer s.disk.Hold().Release()
	var now *store.KeyValue
	err := s.Read(ctx, true, func(st *store.Store) error {
		now = firstOf(st, &store.Range{Key: kv.Key, Revision: max(kv.ModRevision, st.CompactRevision())})
		return nil
	})
	if err == nil && now != nil && now.ModRevision == kv.ModRevision {
		return s.loaded(now)
	}
	if limited {
		room.ReleaseValues()
	}
	return nil, err
}

// Observe sends each value that a leader proclaims, beginning with the present one, until ctx
// ends or there is an error. A client that reads slowly gets only newer ones.
func (s *Service) Observe(ctx context.Context, name []byte, send func(Leader) error) error {
	q := queueOf(name)
	now, err := s.leader(ctx, q, false)
	if err != nil {
		return err
	}
	last := &store.KeyValue{} // that was sent
	for {
		w := watch.Request{Key: q.start, End: q.end}
		if now.KV != nil {
			w = watch.Request{Key: now.KV.Key}
		}
		local := s.watches.Local(w)
		// It is read again, so that no change before the watch is missed.
		if now, err = s.leader(ctx, q, true); err == nil {
			last, err = s.follow(ctx, send, observed{w, local}, now, last)
		}
		local.Close()
		if err = cmp.Or(ctx.Err(), err); err != nil {
			return err
		}
		if now, err = s.leader(ctx, q, true); err != nil {
			return err
		}
	}
}

// observed is a watch of the key of a leader, or of an empty queue.
type observed struct {
	watch.Request
	*watch.Local
}

// follow sends the values of one leader until another one may lead. It returns the last key
// that was sent.
func (s *Service) follow(ctx context.Context, send func(Leader) error, w observed, now Leader, last *store.KeyValue) (*store.KeyValue, error) {
	if now.KV == nil && w.End == nil || now.KV != nil && !bytes.Equal(now.KV.Key, w.Key) {
		return last, nil // another key is watched than the one that matters now
	}
	if now.KV != nil && (now.KV.ModRevision != last.ModRevision || !bytes.Equal(now.KV.Key, last.Key)) {
		if err := s.proclaim(ctx, send, now); err != nil {
			return last, err
		}
		last = withoutValue(now.KV)
	}
	vacant, read := now.KV == nil, now.Header.Revision // so that the value of now is not kept
	for {
		changes, err := w.Next(ctx)
		if err != nil || changes == nil || vacant {
			return last, err
		}
		for _, c := range changes {
			if c.Revision <= read {
				continue
			}
			if c.Deleted() || s.Auth().Rights(actorOf(ctx)).Read(c.KV.Key, nil) != nil {
				return last, nil // the next read tells who leads, or refuses
			}
			if err := s.proclaim(ctx, send, Leader{Header: s.Header(c.Revision, 0), KV: c.KV}); err != nil {
				return last, err
			}
			last = withoutValue(c.KV)
		}
	}
}

// proclaim sends a leader with its value, unless a compaction has discarded that. Then a newer change follows.
func (s *Service) proclaim(ctx context.Context, send func(Leader) error, l Leader) (err error) {
	if l.KV, err = s.awaitValue(ctx, l.KV); err != nil || l.KV == nil {
		return err
	}
	return send(l)
}

// withoutValue returns what identifies a version.
func withoutValue(kv *store.KeyValue) *store.KeyValue {
	return &store.KeyValue{Key: kv.Key, ModRevision: kv.ModRevision}
}
