package child

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// Timeout is how long a test waits for a line or an exit. It only ends a hang.
const Timeout = 2 * time.Minute

// Lines collects what a process writes. It also works in virtual time.
type Lines struct {
	t    testing.TB
	name string
	tee  func(line string)

	mu      sync.Mutex // guards: the rest
	all     []string
	read    int // how many of them Next has returned
	closed  bool
	changed chan struct{} // closed at the next change, if a reader waits
}

// NewLines returns an empty output. Messages call its writer by the name, and tee gets each line.
func NewLines(t testing.TB, name string, tee func(line string)) *Lines {
	return &Lines{t: t, name: name, tee: tee}
}

// Write takes whole lines.
func (l *Lines) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.closed {
		for line := range strings.SplitSeq(strings.TrimSuffix(string(p), "\n"), "\n") {
			l.all = append(l.all, line)
			l.tee(line)
		}
		l.wake()
	}
	return len(p), nil
}

// End drops all further lines.
func (l *Lines) End() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	l.wake()
}

// String returns all lines so far, whether they were read or not.
func (l *Lines) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Join(append(slices.Clip(l.all), ""), "\n")
}

// Next returns the next unread line. It reports false at the end of the output, and when late fires.
// Any goroutine may call it.
func (l *Lines) Next(late <-chan time.Time) (line string, ok bool) {
	for {
		line, ok, changed := l.take()
		if changed == nil {
			return line, ok
		}
		select {
		case <-changed:
		case <-late:
			return "", false
		}
	}
}

// Await reads up to the next line that has all parts, and returns that line. Without one it ends the test.
func (l *Lines) Await(parts ...string) string {
	l.t.Helper()
	for late := time.After(Timeout); ; {
		if line, ok := l.Next(late); !ok {
			l.t.Fatalf("%s has written no further line with %q", l.name, parts)
		} else if HasAll(line, parts...) {
			return line
		}
	}
}

// Expect ends the test unless the next line is want.
func (l *Lines) Expect(want string) {
	l.t.Helper()
	if got := l.Await(); got != want {
		l.t.Fatalf("%s has written %.200q, want %.200q", l.name, got, want)
	}
}

// AwaitEnd reads to the end of the output, which comes when the descendants of a process have closed it too.
func (l *Lines) AwaitEnd() {
	l.t.Helper()
	for late, more := time.After(Timeout), true; more; {
		_, more = l.Next(late)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.closed {
		l.t.Errorf("the output of %s does not end", l.name)
	}
}

// HasAll reports whether a text has all parts.
func HasAll(text string, parts ...string) bool {
	return !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(text, part) })
}

// take returns the next line, or else a channel to wait for if more may come.
func (l *Lines) take() (line string, ok bool, changed <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.read < len(l.all) {
		l.read++
		return l.all[l.read-1], true, nil
	}
	if !l.closed && l.changed == nil {
		l.changed = make(chan struct{})
	}
	return "", false, l.changed
}

func (l *Lines) wake() {
	if l.changed != nil {
		close(l.changed)
		l.changed = nil
	}
}
