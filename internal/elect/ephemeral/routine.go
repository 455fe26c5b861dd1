package ephemeral

import (
	"log/slog"
	"slices"
	"strings"

	"veche/host"
	"veche/transport"
)

// routineTexts are parts of the lines for isRoutine.
var routineTexts = []string{
	"peer connected", "peer not reached", "this server knows no leader", "stopped without transferring leadership",
}

// isRoutine reports whether a line of a seat's server is about what each deploy does: a member is removed, or takes
// another one's address. It also covers advice that suits only lasting servers, since the candidate has its own.
func isRoutine(r slog.Record) bool {
	has := func(text string) bool { return strings.Contains(r.Message, text) }
	is := slices.ContainsFunc(routineTexts, has) || r.Level == slog.LevelInfo && has(" hears ")
	r.Attrs(func(a slog.Attr) bool {
		switch text := a.Value.String(); a.Key {
		case "err":
			is = is || strings.HasPrefix(text, host.ErrRemoved.Error())
		case "reason":
			is = is || text == transport.RefusedReceiver.String() || text == transport.RefusedCluster.String()
		}
		return !is
	})
	return is
}
