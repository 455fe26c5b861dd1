package ephemeral

import (
	"context"
	"log/slog"
	"strings"

	"veche/host"
	"veche/transport"
)

// routine is the log of a seat's server. It lowers the alarms about what each deploy does: a member is removed, or another one has its address.
type routine struct{ slog.Handler }

// Handle implements slog.Handler.
func (h routine) Handle(ctx context.Context, r slog.Record) error {
	r.Attrs(func(a slog.Attr) bool {
		if text := a.Value.String(); a.Key == "err" && strings.HasPrefix(text, host.ErrRemoved.Error()) || a.Key == "reason" && text == transport.RefusedReceiver.String() {
			r.Level = slog.LevelDebug
		}
		return true
	})
	if !h.Enabled(ctx, r.Level) {
		return nil
	}
	return h.Handler.Handle(ctx, r)
}

// WithAttrs implements slog.Handler.
func (h routine) WithAttrs(attrs []slog.Attr) slog.Handler {
	return routine{h.Handler.WithAttrs(attrs)}
}
