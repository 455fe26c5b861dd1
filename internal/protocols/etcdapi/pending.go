package etcdapi

import (
	"context"
	"time"

	"google.golang.org/grpc"

	"veche/internal/service"
	"veche/internal/sys/lazytimer"
)

// A pending is a unary request in progress. It is answered in its handler's place just before its deadline, or when
// clients are sent away.
type pending struct {
	ctx  context.Context
	task lazytimer.Task
}

// watch must be followed by timers.End for p.task.
func (p *pending) watch(ctx context.Context, timers *lazytimer.Queue) {
	p.ctx = ctx
	if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) < 2*lazytimer.Soon {
		timers.At(&p.task, service.BusyAt(deadline), p.answerBusy)
		return
	}
	timers.AddWork(&p.task, p)
}

// Begin implements lazytimer.Work.
func (p *pending) Begin() (stop func() bool) {
	method, _ := grpc.Method(p.ctx)
	serves := usageOf(p.ctx).s.kept(p.ctx, method)
	unwatch := context.AfterFunc(serves, func() { p.dismiss(method, context.Cause(serves)) })
	deadline, ok := p.ctx.Deadline()
	if !ok {
		return unwatch
	}
	busy := time.AfterFunc(time.Until(service.BusyAt(deadline)), p.answerBusy)
	return func() bool {
		busy.Stop()
		return unwatch()
	}
}

func (p *pending) answerBusy() { answerBlocked(p.ctx, clientError(service.ErrBusy)) }

// dismiss ends the request. Its error is no referral, since the others may have committed a write.
func (p *pending) dismiss(method string, why error) {
	if outlasts(method, why) {
		return
	}
	grace := handlerGrace
	if isWrite(method) && stays(p.ctx, method) {
		grace = writeGrace
	}
	err := sendingAway("veche: the outcome of the request is unknown: " + why.Error()).Err()
	late := time.AfterFunc(grace, func() { answerBlocked(p.ctx, err) })
	context.AfterFunc(p.ctx, func() { late.Stop() })
}
