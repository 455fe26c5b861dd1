package daemon

import (
	"context"
	"log/slog"
	"regexp"
	"strings"
	"sync/atomic"

	"veche/host"
)

// comebackLog is the log of a listed voter. It lowers the lines that each return of a voter causes.
// The voter says by itself what it does then, and ends with an error if it cannot return.
// It also lowers the host's general advice for an outage, while the voter has better.
type comebackLog struct {
	slog.Handler
	advised *atomic.Bool
}

// comebackErrors matches the errors in those lines. A member that was replaced is known only by its id.
var comebackErrors = regexp.MustCompile(strings.Join([]string{
	regexp.QuoteMeta(host.ErrOtherDisk.Error()), regexp.QuoteMeta(host.ErrRemoved.Error()),
	regexp.QuoteMeta(host.ErrNotMember.Error()),
	"expected while one (of the two )?replaces the other", "asked for member [0-9a-f]{12,16} at an address",
}, "|"))

// Handle implements slog.Handler.
func (h comebackLog) Handle(ctx context.Context, r slog.Record) error {
	r.Attrs(func(a slog.Attr) bool {
		if a.Key == "err" && comebackErrors.MatchString(a.Value.String()) {
			r.Level = slog.LevelDebug
		}
		return true
	})
	if h.advised.Load() && strings.HasPrefix(r.Message, "this server knows no leader") {
		r.Level = slog.LevelDebug
	}
	if !h.Enabled(ctx, r.Level) {
		return nil
	}
	return h.Handler.Handle(ctx, r)
}

// WithAttrs implements slog.Handler.
func (h comebackLog) WithAttrs(attrs []slog.Attr) slog.Handler {
	return comebackLog{h.Handler.WithAttrs(attrs), h.advised}
}
