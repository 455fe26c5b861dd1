package relay

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"
)

// Logger returns a logger that never waits for the handler of l. Lines keep their order, time and
// source; their values must not change after they were logged. If too many wait, further ones are
// dropped, and a warning with their number takes their place. If Logger has returned l, it
// returns l again.
func Logger(l *slog.Logger) *slog.Logger {
	if _, ok := l.Handler().(handler); ok {
		return l
	}
	s := &lines{root: l.Handler()}
	s.askLevel()
	return slog.New(handler{s, s.root})
}

// Flush waits, at most for limit, until the lines of a logger that Logger returned are handled.
func Flush(l *slog.Logger, limit time.Duration) {
	if h, ok := l.Handler().(handler); ok {
		h.queue.Flush(limit)
	}
}

// lines is what a logger shares with those that are derived from it.
type lines struct {
	root    slog.Handler
	queue   Queue
	dropped atomic.Int64 // since the latest warning
	debug   atomic.Bool  // root took debug lines when it was last asked
}

func (s *lines) askLevel() { s.debug.Store(s.root.Enabled(context.Background(), slog.LevelDebug)) }

// drop counts a line that was logged at a time, and has the first of a series reported.
func (s *lines) drop(at time.Time) {
	if s.dropped.Add(1) > 1 {
		return
	}
	s.queue.Add(func() {
		r := slog.NewRecord(at, slog.LevelWarn, "log lines were dropped, since the logger was blocked or too slow", 0)
		r.AddAttrs(slog.Int64("lines", s.dropped.Swap(0)))
		pass(context.Background(), s.root, r)
	})
}

// handler queues records for another one.
type handler struct {
	*lines
	next slog.Handler
}

// Enabled does not ask the next handler, whose Enabled may block like its Handle.
func (h handler) Enabled(_ context.Context, level slog.Level) bool {
	return level >= slog.LevelInfo || h.debug.Load()
}

func (h handler) Handle(ctx context.Context, r slog.Record) error {
	if h.queue.Len() >= linesMax {
		h.drop(r.Time)
		return nil
	}
	r = r.Clone()
	h.queue.Add(func() {
		pass(ctx, h.next, r)
		h.askLevel()
	})
	return nil
}

func (h handler) WithAttrs(as []slog.Attr) slog.Handler {
	return handler{h.lines, h.next.WithAttrs(as)}
}

func (h handler) WithGroup(name string) slog.Handler {
	return handler{h.lines, h.next.WithGroup(name)}
}

func pass(ctx context.Context, to slog.Handler, r slog.Record) {
	if to.Enabled(ctx, r.Level) {
		_ = to.Handle(ctx, r) // as slog.Logger does
	}
}
