package etcdapi

import (
	"context"
	"errors"
	"io"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"veche/host"
	"veche/internal/service"
	"veche/internal/state/store"
)

// A keepAlive is a stream of renewals. It answers in the order of the requests, except that a renewal is set aside
// once it has waited overtakeAfter for the log. etcd's clients have one stream for all their leases, and find the
// lease of an answer by its id.
type keepAlive struct {
	s      *Front
	stream pb.Lease_LeaseKeepAliveServer

	// The queue is a chain of channels, so that an idle stream holds no buffer.
	head   chan *asked // nil after its end
	queued chan struct{}
	end    error // of what the client sends; set when the tail is closed

	first   *asked           // the oldest request that is not set aside; may be nil
	overdue <-chan time.Time // nil unless that waits for the log
	aside   []*asked
	asideOf map[store.Lease]*asked // the same
	latest  store.Lease            // that was last renewed without being set aside
}

// An asked is a renewal whose answer is owed.
type asked struct {
	*service.Renewal
	id   store.Lease
	next chan *asked

	answers int // requests that came before the Renewal began
	repeats int // requests that came while it was set aside, and so need a further one
}

// LeaseKeepAlive renews a lease for each message. One that does not exist has the TTL 0.
func (l *leaseService) LeaseKeepAlive(stream pb.Lease_LeaseKeepAliveServer) error {
	if l.s.cfg.Service.Learner() {
		return rpctypes.ErrGRPCNotSupportedForLearner
	}
	k := &keepAlive{s: l.s, stream: stream, head: make(chan *asked, 1), queued: make(chan struct{}, keepAlivesMax)}
	go k.receive(k.head)
	for hasty := requiresLeader(stream.Context()); k.head != nil || len(k.aside) > 0; {
		if err := k.step(hasty); err != nil {
			return err
		}
	}
	return k.end
}

// receive begins a renewal for each request, and queues it.
func (k *keepAlive) receive(tail chan *asked) {
	defer func() { close(tail) }()
	for ctx := k.stream.Context(); ; {
		r, err := k.stream.Recv()
		if err == io.EOF {
			return
		}
		a := &asked{id: store.Lease(r.GetID()), next: make(chan *asked, 1), answers: 1}
		if err == nil {
			err = k.renew(a)
		}
		if err != nil {
			k.end = err
			return
		}
		if len(k.queued) == cap(k.queued) {
			k.s.cfg.Service.HurryRenewals() // a client with many leases waits for no others
		}
		select {
		case k.queued <- struct{}{}:
			tail <- a
			tail = a.next
		case <-ctx.Done():
			return
		}
	}
}

func (k *keepAlive) renew(a *asked) (err error) {
	a.Renewal, err = k.s.cfg.Service.Renew(k.stream.Context(), a.id)
	return clientError(err)
}

// step waits for one event, and handles it. hasty means that the client requires a leader.
func (k *keepAlive) step(hasty bool) error {
	var head chan *asked
	var first, aside, elsewhere <-chan struct{}
	if k.first != nil {
		first = k.first.Done()
	} else if len(k.aside) < asideMax {
		head = k.head
	}
	if len(k.aside) > 0 {
		aside = k.aside[0].Done()
	}
	if hasty && (first != nil || aside != nil) { // another member may have a leader before the lease ends
		brief, _ := k.s.cfg.Service.LeaderLost()
		elsewhere = brief.Done()
	}
	select {
	case k.first = <-head:
		if k.head = nil; k.first != nil {
			<-k.queued
			k.head = k.first.next
		}
	case <-first:
		return k.settleFirst()
	case <-k.overdue:
		k.setAside()
	case <-aside:
		return k.settleAside()
	case <-elsewhere:
		return rpctypes.ErrGRPCLeaderChanged
	case <-k.stream.Context().Done():
		return k.s.streamEnded()
	}
	return nil
}

// settleFirst handles the end of the first request's Renewal.
func (k *keepAlive) settleFirst() error {
	a := k.first
	switch inLog := a.InLog(a.id); {
	case inLog == nil:
		k.first, k.overdue, k.latest = nil, nil, a.id
		return k.answer(a)
	case len(k.aside) == 0:
		a.Renewal, k.overdue = inLog, time.After(overtakeAfter)
	default:
		a.Renewal = inLog
		k.setAside()
	}
	return nil
}

// setAside lets later requests overtake the first. etcd's Go client repeats one twice a second, which takes no further place.
func (k *keepAlive) setAside() {
	if len(k.aside) == 0 {
		k.asideOf = map[store.Lease]*asked{}
	}
	if earlier := k.asideOf[k.first.id]; earlier != nil {
		earlier.repeats++
	} else {
		k.aside, k.asideOf[k.first.id] = append(k.aside, k.first), k.first
	}
	k.first, k.overdue = nil, nil
}

// settleAside handles the end of the oldest Renewal that was set aside.
func (k *keepAlive) settleAside() error {
	a := k.aside[0]
	if inLog := a.InLog(a.id); inLog != nil {
		a.Renewal = inLog
		return nil
	}
	if !k.triesAgain(a) {
		if err := k.answer(a); err != nil {
			return err
		}
	}
	k.aside[0], k.aside = nil, k.aside[1:]
	if a.answers, a.repeats = a.answers+a.repeats, 0; a.answers > 0 {
		k.aside = append(k.aside, a)
		return k.renew(a)
	}
	if delete(k.asideOf, a.id); len(k.aside) == 0 {
		k.aside, k.asideOf = nil, nil
	}
	return nil
}

// triesAgain reports whether the log was too slow for a renewal, whose error would end the stream for other leases too.
func (k *keepAlive) triesAgain(a *asked) bool {
	_, _, err := a.Result(a.id)
	slow := errors.Is(err, service.ErrTimeout) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, host.ErrOverloaded)
	return slow && k.head != nil && k.latest != 0 && k.latest != a.id
}

func (k *keepAlive) answer(a *asked) error {
	ttl, h, err := a.Result(a.id)
	if err != nil {
		return clientError(err)
	}
	for ; a.answers > 0 && err == nil; a.answers-- {
		err = k.stream.Send(&pb.LeaseKeepAliveResponse{Header: fromHeader(h), ID: int64(a.id), TTL: ttl})
	}
	return err
}
