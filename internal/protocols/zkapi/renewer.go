package zkapi

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"veche/host"
	"veche/internal/protocols/zkconn"
	"veche/internal/rules/leases"
	"veche/internal/service"
	"veche/internal/state/store"
	"veche/internal/state/znode"
)

// A renewer renews the sessions of all connections, many at a time. Those that are kept are renewed by a read,
// so idle sessions write nothing. The others have a queue of their own, so that a slow disk holds up no read.
type renewer struct {
	service       *service.Service
	byRead, byLog *queue
}

type queue struct {
	mu    sync.Mutex // guards: conns
	conns []*conn
	wake  chan struct{}
	began atomic.Pointer[time.Time] // of the renewal that is under way, or nil
}

func newRenewer(s *service.Service) renewer {
	return renewer{s, &queue{wake: make(chan struct{}, 1)}, &queue{wake: make(chan struct{}, 1)}}
}

// add has the session of a connection renewed, and then its method renewed called.
func (r *renewer) add(c *conn) { r.byRead.add(c) }

// readWaited returns for how long a renewal has waited that needs no disk, or 0 if none does.
func (r *renewer) readWaited() time.Duration {
	if began := r.byRead.began.Load(); began != nil {
		return time.Since(*began)
	}
	return 0
}

func (q *queue) add(conns ...*conn) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.conns = append(q.conns, conns...)
	signal(q.wake)
}

// run passes the connections that wait to renew, until ctx ends. It repeats what has failed for those that are still open.
func (q *queue) run(ctx context.Context, renew func(context.Context, []*conn) error) {
	for {
		select {
		case <-q.wake:
		case <-ctx.Done():
			return
		}
		q.mu.Lock()
		n := min(len(q.conns), store.LeaseRenewMax)
		batch := q.conns[:n:n]
		if q.conns = q.conns[n:]; len(q.conns) > 0 {
			signal(q.wake)
		} else {
			q.conns = nil
		}
		q.mu.Unlock()
		if n == 0 {
			continue
		}
		q.began.Store(new(time.Now()))
		err := renew(service.Patient(ctx), batch) // each connection has its own limit
		if q.began.Store(nil); err != nil && !errors.Is(err, host.ErrStopped) {
			time.Sleep(busyPause)
			for _, c := range batch {
				if c.socket.Open.Err() == nil {
					q.add(c)
				}
			}
		}
	}
}

func (r *renewer) run(ctx context.Context) {
	var all sync.WaitGroup
	all.Go(func() { r.byRead.run(ctx, r.read) })
	all.Go(func() { r.byLog.run(ctx, r.keep) })
	all.Wait()
}

func (r *renewer) read(ctx context.Context, conns []*conn) error {
	ids := make([]store.Lease, len(conns))
	for i, c := range conns {
		ids[i] = store.Lease(c.client.Session)
	}
	var found []zkconn.Standing
	if err := r.service.ReadNoted(ctx, leases.SessionRenewal(ids), func(s *store.Store) { found = standings(s, conns) }); err != nil {
		return err
	}
	for i, c := range conns {
		if found[i] == zkconn.Lapsing {
			r.byLog.add(c)
		} else {
			c.renewed(found[i] == zkconn.Kept)
		}
	}
	return nil
}

func (r *renewer) keep(ctx context.Context, conns []*conn) error {
	command := &znode.Command{Verb: znode.Keep}
	for _, c := range conns {
		command.Sessions = append(command.Sessions, c.client.Session)
	}
	if _, err := r.service.ChangeTree(ctx, command); err != nil {
		return err
	}
	var found []zkconn.Standing
	r.service.View(func(s *store.Store) { found = standings(s, conns) })
	for i, c := range conns {
		c.renewed(found[i] != zkconn.Gone)
	}
	return nil
}

func standings(s *store.Store, conns []*conn) []zkconn.Standing {
	all := make([]zkconn.Standing, len(conns))
	for i, c := range conns {
		all[i] = zkconn.StandingOf(s, c.client.Owner)
	}
	return all
}
