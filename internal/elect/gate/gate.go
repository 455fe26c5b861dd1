package gate

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

// A Gate opens once. It is safe for concurrent use.
type Gate struct {
	log    *slog.Logger
	due    time.Time
	once   sync.Once
	opened chan struct{}
}

// New returns a gate that Keep opens after a time. log must not block.
func New(limit time.Duration, log *slog.Logger) *Gate {
	return &Gate{log: log, due: time.Now().Add(limit), opened: make(chan struct{})}
}

// Keep returns once the gate is open or ctx has ended.
func (g *Gate) Keep(ctx context.Context) {
	select {
	case <-time.After(time.Until(g.due)):
		g.Open("this candidate has not answered in time", false)
	case <-g.opened:
	case <-ctx.Done():
	}
}

// Open opens the gate, and logs why unless it was open. sure is false if the deploy may harm a cluster.
func (g *Gate) Open(why string, sure bool) {
	g.once.Do(func() {
		if sure {
			g.log.Info("the deploy may go on", "since", why)
		} else {
			g.log.Warn("the deploy may go on, although this candidate cannot become a voter; if the deploy replaces all "+
				"voters like that, the cluster loses its stored values. Pause it, and remove the cause", "why", why)
		}
		close(g.opened)
	})
}

// Opened returns a channel that is closed when the gate opens.
func (g *Gate) Opened() <-chan struct{} { return g.opened }

// IsOpen reports whether the gate has opened.
func (g *Gate) IsOpen() bool { return g.Left() == 0 }

// Left returns 0 if the gate is open, and otherwise the longest time until it is, which is at least a millisecond.
func (g *Gate) Left() time.Duration {
	select {
	case <-g.opened:
		return 0
	default:
		return max(time.Until(g.due), time.Millisecond)
	}
}
