package steward

import (
	"io"
	"sync"
	"time"

	"veche/internal/elect/backend"
	"veche/internal/rules/election"
)

const (
	// unreadMax is how many bytes of answers an application may leave unread. States do not count.
	unreadMax = 64 << 20
	// flushMax is how long the last lines may take.
	flushMax = 200 * time.Millisecond
)

// output writes lines without making its caller wait.
type output struct {
	wake   chan struct{}
	ended  chan struct{}
	broken func() // called if the application does not read

	mu     sync.Mutex // guards: lines, states, order
	lines  []byte
	states map[backend.Subject][]byte // the latest line of each subject in order
	order  []backend.Subject
}

func newOutput(w io.Writer, broken func()) *output {
	o := &output{
		wake: make(chan struct{}, 1), ended: make(chan struct{}), broken: broken, states: map[backend.Subject][]byte{},
	}
	go func() {
		defer close(o.ended)
		for range o.wake {
			for text := o.take(); text != nil; text = o.take() {
				_, _ = w.Write(text) // a closed pipe is noticed at the input
			}
		}
	}()
	return o
}

// take returns what to write next, or nil. States come last, so that they delay no promise for long.
func (o *output) take() (text []byte) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for text, o.lines = o.lines, nil; text == nil && len(o.order) > 0; o.order = o.order[1:] {
		text = o.states[o.order[0]]
		delete(o.states, o.order[0])
	}
	return text
}

func (o *output) change(f func()) {
	o.mu.Lock()
	f()
	o.mu.Unlock()
	select {
	case o.wake <- struct{}{}:
	default:
	}
}

// line writes a line. After one is dropped, no promise may follow, so the steward is closed.
func (o *output) line(words ...string) {
	full := false
	o.change(func() {
		if full = len(o.lines) > unreadMax; !full {
			o.lines = election.AppendLine(o.lines, words...)
		}
	})
	if full {
		o.broken()
	}
}

// state writes the line of a subject, in place of one that is still waiting. nil only drops that.
func (o *output) state(s backend.Subject, line []byte) {
	o.change(func() {
		if _, waiting := o.states[s]; !waiting {
			o.order = append(o.order, s)
		}
		o.states[s] = line
	})
}

// close writes what is left, unless that takes long.
func (o *output) close() {
	close(o.wake)
	select {
	case <-o.ended:
	case <-time.After(flushMax):
	}
}
