package voter

import (
	"context"
	"log/slog"
	"slices"
	"strings"
)

// A candidate's log is about masters. Its voter elects a leader and has terms too, and a reader would take those for
// the master's. So the lines on the routine of Raft and of a server have the level debug there.

// routineTexts are parts of those lines.
var routineTexts = []string{
	" stands for election in term ", " LEADS term ", " is a follower in term ", " follows ",
	" begins to hand over to ", " knows that the configuration in entry ",
	" lists it as a member: it founds no other",
	"memory budget", "disk budget", "this leader has limited the size", "renewed outside the log from now on",
}

func isRoutine(r slog.Record) bool {
	has := func(text string) bool { return strings.Contains(r.Message, text) }
	return r.Level == slog.LevelInfo && slices.ContainsFunc(routineTexts, has)
}

// Lower returns a logger that logs the chosen lines at the level debug.
func Lower(log *slog.Logger, chosen func(slog.Record) bool) *slog.Logger {
	return slog.New(lowering{log.Handler(), chosen})
}

type lowering struct {
	slog.Handler
	chosen func(slog.Record) bool
}

// Handle implements slog.Handler.
func (h lowering) Handle(ctx context.Context, r slog.Record) error {
	if h.chosen(r) {
		r.Level = slog.LevelDebug
	}
	if !h.Enabled(ctx, r.Level) {
		return nil
	}
	return h.Handler.Handle(ctx, r)
}

// WithAttrs implements slog.Handler.
func (h lowering) WithAttrs(attrs []slog.Attr) slog.Handler {
	return lowering{h.Handler.WithAttrs(attrs), h.chosen}
}
