package testbed

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
)

// A timeline has the lines of all processes, and what the test has done to them.
type timeline struct {
	began time.Time

	mu   sync.Mutex // guards: text
	text strings.Builder
}

func (t *timeline) add(who, line string) {
	if strings.HasPrefix(line, "time=") {
		_, line, _ = strings.Cut(line, " ")
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	fmt.Fprintf(&t.text, "%9.4f %-5s %.1000s\n", time.Since(t.began).Seconds(), who, line)
}

func (t *timeline) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.text.String()
}

// An output collects the lines of one process, and copies them to the time line.
type output struct {
	history *timeline
	name    string

	mu     sync.Mutex // guards: the rest
	lines  []string
	read   int // how many of them next has passed
	closed bool
}

// Write takes whole lines.
func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.closed {
		for line := range strings.SplitSeq(strings.TrimSuffix(string(p), "\n"), "\n") {
			o.lines = append(o.lines, line)
			o.history.add(o.name, line)
		}
	}
	return len(p), nil
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return strings.Join(o.lines, "\n")
}

// next returns the next line with all parts, or "" if there is none yet.
func (o *output) next(parts []string) string {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, line := range o.lines[o.read:] {
		if o.read++; hasAll(line, parts) {
			return line
		}
	}
	return ""
}

// close drops all further lines.
func (o *output) close() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.closed = true
}

func hasAll(text string, parts []string) bool {
	return !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(text, part) })
}
