package steward

import (
	"log/slog"
	"strings"
	"testing"
	"time"
)

// Goal: each record is one line whatever its text, and goes to the fallback only once the application has died.
func TestLogLines_LogEachRecordOnce(t *testing.T) {
	var pipe, stderr strings.Builder
	lines := NewLogLines(&pipe)
	log := lines.Logger(slog.New(slog.NewTextHandler(&stderr, nil))).With("candidate", "a")
	log.Debug("hidden")
	log.Warn("one line", "master", "b\nvalid 1 9", "empty", "", "took", 700*time.Microsecond)
	lines.abandon()
	log.Info("routine")
	log.Warn("last")
	if want := "log warn one%20line candidate a master b%0Avalid%201%209 empty % took 700us\n"; pipe.String() != want {
		t.Errorf("the application got %q, want %q", &pipe, want)
	}
	if got := stderr.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, "msg=last candidate=a") {
		t.Errorf("the fallback got %q", got)
	}
}
