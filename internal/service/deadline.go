package service

import (
	"context"
	"time"
)

// RequestContext returns a context that ends after limit, and shortly before the
// caller's deadline, so that the caller receives the server's error.
func RequestContext(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, requestTime(ctx, limit))
}

func requestTime(ctx context.Context, limit time.Duration) time.Duration {
	if deadline, ok := ctx.Deadline(); ok {
		left := time.Until(deadline)
		limit = min(limit, left-min(answerMargin, left/10))
	}
	return limit
}

// BusyAt returns when a request with that deadline is answered with ErrBusy. The host respects
// deadlines, but a busy state machine may block a request for longer. That time is after the end of
// RequestContext, whose errors are more exact.
func BusyAt(deadline time.Time) time.Time {
	return deadline.Add(-min(answerMargin, time.Until(deadline)/10) / 4)
}
