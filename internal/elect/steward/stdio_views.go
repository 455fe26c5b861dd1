package steward

import (
	"bytes"
	"context"
	"fmt"
	"strconv"

	"veche/internal/elect/backend"
	"veche/internal/rules/election"
)

// view is a queue that the application observes, or a key that it follows.
type view struct {
	cancel context.CancelFunc
	line   []byte // the latest; nil before the first
}

// observe makes the application receive the states of a subject, beginning with the present one. It
// does not use the watches of the rules, which need no evidence that they are current and pay for none.
func (s *stdio) observe(subject backend.Subject) {
	if v := s.views[subject]; v != nil {
		s.out.state(subject, v.line)
		return
	}
	ctx, cancel := context.WithCancel(s.ctx)
	v := &view{cancel: cancel}
	s.views[subject] = v
	go func() {
		s.failUnlessEnded(ctx, s.observer.Observe(ctx, subject, func(state backend.View, current bool) {
			s.post(func() {
				if ctx.Err() != nil {
					return
				}
				// a request to preempt changes no member
				if line := s.viewLine(subject, state, current); !subject.Queue || !bytes.Equal(line, v.line) {
					v.line = line
					s.out.state(subject, line)
				}
			})
		}))
	}()
}

func (s *stdio) unobserve(subject backend.Subject) {
	if v := s.views[subject]; v != nil {
		v.cancel()
		delete(s.views, subject)
	}
}

// viewLine returns the line for a state. If that is too long, it ends the view and returns a refusal.
func (s *stdio) viewLine(subject backend.Subject, v backend.View, current bool) []byte {
	words, verb := []string{"value", subject.Name}, "follow"
	if subject.Queue {
		words[0], verb = "members", "observe"
	}
	if !current {
		return election.AppendLine(nil, "stale", verb, subject.Name)
	}
	for _, k := range v.Keys {
		if subject.Queue {
			words = append(words, strconv.FormatInt(k.Token, 10))
		}
		words = append(words, k.Value)
	}
	line := election.AppendLine(nil, words...)
	if len(line) > election.LineMax {
		s.unobserve(subject)
		return election.AppendLine(nil, "error", fmt.Sprintf("the state needs a line of %d bytes; the limit is %d", len(line), election.LineMax), verb, subject.Name)
	}
	return line
}
