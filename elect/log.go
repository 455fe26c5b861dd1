package elect

import (
	"context"
	"log/slog"
)

// log passes a line of the steward's log to Config.Logger. It does not wait.
func (s *Steward) log(word, message string, pairs []string) {
	level := slog.LevelWarn
	_ = level.UnmarshalText([]byte(word)) // an unknown one stays a warning
	var attrs []slog.Attr
	for ; len(pairs) >= 2; pairs = pairs[2:] {
		attrs = append(attrs, slog.String(pairs[0], pairs[1]))
	}
	s.relayed.LogAttrs(context.Background(), level, message, attrs...)
}
