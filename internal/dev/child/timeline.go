package child

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"
)

// A Timeline has the lines of several processes, and what the test has done to them.
type Timeline struct {
	Began time.Time

	t    testing.TB
	mu   sync.Mutex // guards: text
	text strings.Builder
}

// NewTimeline returns an empty time line, which a failed test prints at its end.
func NewTimeline(t testing.TB) *Timeline {
	h := &Timeline{Began: time.Now(), t: t}
	t.Cleanup(h.Report)
	return h
}

// Add adds a line. Any goroutine may call it.
func (h *Timeline) Add(who, line string) {
	if strings.HasPrefix(line, "time=") {
		_, line, _ = strings.Cut(line, " ")
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	fmt.Fprintf(&h.text, "%9.4f %-5s %.1000s\n", time.Since(h.Began).Seconds(), who, line)
}

// Lines returns an output whose lines also appear here.
func (h *Timeline) Lines(name string) *Lines {
	return NewLines(h.t, name, func(line string) { h.Add(name, line) })
}

// Report prints the lines that it has not printed yet, if the test has failed.
func (h *Timeline) Report() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.t.Failed() && h.text.Len() > 0 {
		h.t.Logf("the time line:\n%s", &h.text)
		h.text.Reset()
	}
}

// String returns the lines that Report would print.
func (h *Timeline) String() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.text.String()
}
