package service

import (
	"context"
	"errors"
	"sync"

	"veche/host"
	"veche/internal/rules/leases"
	"veche/internal/state/store"
	"veche/raft"
)

// logRenewals queues the renewals that need a command, so that a slow disk holds up no others. A lease is in the
// queue only once, which bounds that.
type logRenewals struct {
	mu      sync.Mutex // guards: queue, waiting
	queue   []*Renewal // that have not begun
	waiting map[store.Lease]*Renewal
	wake    chan struct{}
}

// add returns a renewal that has not begun for each of some leases, by setting it in a map. It does not wait.
func (l *logRenewals) add(ids []store.Lease, into map[store.Lease]*Renewal) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, id := range ids {
		if len(l.queue) == 0 {
			l.waiting = map[store.Lease]*Renewal{}
		}
		if l.waiting[id] == nil {
			if len(l.queue) == 0 || len(l.queue[len(l.queue)-1].ids) == store.LeaseRenewMax {
				l.queue = append(l.queue, &Renewal{done: make(chan struct{})})
				notify(l.wake)
			}
			last := l.queue[len(l.queue)-1]
			last.ids, l.waiting[id] = append(last.ids, id), last
		}
		into[id] = l.waiting[id]
	}
}

// take removes the oldest renewal from the queue, or returns nil.
func (l *logRenewals) take() *Renewal {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.queue) == 0 {
		return nil
	}
	r := l.queue[0]
	for _, id := range r.ids {
		delete(l.waiting, id)
	}
	if l.queue = l.queue[1:]; len(l.queue) == 0 {
		l.queue, l.waiting = nil, nil
	} else {
		notify(l.wake)
	}
	return r
}

// run carries out up to renewalCommandsMax renewals at a time until ctx ends, and waits for them.
func (l *logRenewals) run(ctx context.Context, carryOut func(*Renewal)) {
	var all sync.WaitGroup
	defer all.Wait()
	for slots := make(chan struct{}, renewalCommandsMax); ; {
		select {
		case <-l.wake:
		case <-ctx.Done():
			return
		}
		slots <- struct{}{} // the commands end with ctx
		all.Go(func() {
			if r := l.take(); r != nil {
				carryOut(r)
			}
			<-slots
		})
	}
}

// carryOutInLog executes a renewal by a command.
func (s *Service) carryOutInLog(r *Renewal) {
	r.sort()
	r.err = s.despiteOverload(func() error { return s.renewInLog(r) })
	close(r.done)
}

// renewInLog makes one attempt at a renewal, and sets its results.
func (s *Service) renewInLog(r *Renewal) error {
	var res *store.Result
	term, err := raft.Term(0), host.ErrLevel
	if s.mayKeep() {
		raises := s.State().Config.Floor < raft.LevelRoom
		if res, term, err = s.proposeOwn(store.EncodeLeaseKeep(nil, &store.LeaseKeep{IDs: r.ids})); err == nil && raises {
			s.cfg.Log.Info("client leases are renewed outside the log from now on; that raises the data format, which matters only for a downgrade", "level", raft.LevelRoom)
		}
	}
	if errors.Is(err, host.ErrLevel) {
		res, term, err = s.proposeOwn(store.EncodeLeaseRenew(nil, &store.LeaseRenew{IDs: r.ids}))
	}
	if err == nil {
		r.ttls, r.header = res.Lease.TTLs, s.Header(res.Lease.Revision, term)
	}
	return err
}

// mayKeep reports whether this member is to keep leases, and every member seems able to.
func (s *Service) mayKeep() bool {
	if s.live == nil || !s.roomToKeep() {
		return false
	}
	c := s.State().Config
	return c.Allows(raft.LevelRoom) || len(c.Below(raft.LevelRoom)) == 0
}

// roomToKeep reports whether the smallest member could lead with a record of every lease. The size of the store does not count those.
func (s *Service) roomToKeep() (fits bool) {
	memory := s.room.current().Limits.Memory.Bytes
	s.View(func(st *store.Store) {
		fits = memory == 0 || int64(st.LeaseCount())*leases.RecordBytes <= memory/recordParts
	})
	return fits
}
