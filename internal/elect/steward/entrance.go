package steward

import (
	"math/rand/v2"
	"time"

	"veche/internal/rules/election"
)

// An entrance has the requests of one lease that wait to enter their queues. They go several at a time,
// and one batch after the other; see election.Pace.
type entrance struct {
	waiting []election.Request
	busy    bool // a batch is under way, or the pause after it
}

// enter sends the next batch, if one is due.
func (l *loop) enter() {
	e, ctx := l.lease.entrance, l.lease.ctx
	if e == nil || e.busy || len(e.waiting) == 0 || ctx.Err() != nil {
		return
	}
	n := 0
	for bytes := 0; n < min(len(e.waiting), l.pace.Size()) && bytes < enterBytes; n++ {
		bytes += len(e.waiting[n].Election) + len(e.waiting[n].Value)
	}
	batch, began := e.waiting[:n:n], l.now()
	e.busy = true
	go func() {
		answers, err := l.client.Enter(ctx, batch, l.now)
		if err != nil {
			l.failUnlessEnded(ctx, err)
			return
		}
		l.post(func() {
			e.waiting = e.waiting[len(answers):]
			for _, a := range answers {
				l.answered(a)
			}
			l.pauseEntries(e, l.now()-began)
		})
	}()
}

// pauseEntries lets the next batch go, at once or after a pause.
func (l *loop) pauseEntries(e *entrance, took election.Time) {
	pauseMax := l.pace.Entered(took, len(e.waiting) > 0)
	if e.busy = pauseMax > 0; !e.busy {
		return
	}
	pause := rand.N(pauseMax)
	if time.Duration(pause) >= time.Second {
		l.cfg.Log.Warn("pausing before entering further elections, since the cluster is slow; if that lasts, check "+
			"its load",
			"for", span(pause), "last_entry_took", span(took), "queues", len(e.waiting))
	}
	l.after(time.Duration(pause), func() { e.busy = false })
}
