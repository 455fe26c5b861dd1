package elect

import (
	"log/slog"
	"regexp"
	"strings"
	"testing"
	"time"
)

// Goal: a row of failures is an error that is repeated at a modest rate, and a long life ends the row.
// Method: report 35 lives of two seconds and one of an hour, with times that the test chooses.
func TestFailures_RepeatTheErrorModestly(t *testing.T) {
	var out strings.Builder
	var f failures
	log, now := slog.New(slog.NewTextHandler(&out, nil)), time.Now()
	for range 35 {
		now = now.Add(2 * time.Second)
		f.report(log, now.Add(-2*time.Second), now, errEnded)
	}
	f.report(log, now, now.Add(time.Hour), errEnded)
	got := strings.Join(regexp.MustCompile(`WARN|ERROR`).FindAllString(out.String(), -1), " ")
	if want := "WARN WARN ERROR ERROR ERROR WARN"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
