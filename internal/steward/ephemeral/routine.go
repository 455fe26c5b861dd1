package ephemeral

import (
	"context"
	"log/slog"
	"slices"
	"strings"

	"veche/host"
	"veche/transport"
)

// routine is the log of a seat's server. It lowers the lines about what each deploy does: a member starts, is removed, or
// takes another one's address. It also lowers advice that suits only lasting servers, since the candidate has its own.
type routine struct{ slog.Handler }

// routineTexts are parts of those messages.
var routineTexts = []string{
	"knows that the configuration in entry", "memory budget", "disk budget", "peer connected", "peer not reached",
	"renewed outside the log from now on", "this server knows no leader", "stopped without transferring leadership",
}

// Handle implements slog.Handler.
func (h routine) Handle(ctx context.Context, r slog.Record) error {
	if slices.ContainsFunc(routineTexts, func(text string) bool { return strings.Contains(r.Message, text) }) {
		r.Level = slog.LevelDebug
	}
	r.Attrs(func(a slog.Attr) bool {
		if text := a.Value.String(); a.Key == "err" && strings.HasPrefix(text, host.ErrRemoved.Error()) || a.Key == "reason" && (text == transport.RefusedReceiver.String() || text == transport.RefusedCluster.String()) {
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
