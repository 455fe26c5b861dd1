package elect

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// call runs the job of a term, unless that has ended already, and records why the job has ended.
func (s *Steward) call(t *term, job func(context.Context, Term) error) (called bool, err error) {
	ctx, ending := jobContext{t.ctx, t}, []string{"failed", "the job panicked"}
	if ctx.Err() != nil {
		t.returned.Store(true)
		return false, nil
	}
	s.take(t)
	defer func() {
		t.returned.Store(true) // at once, since thousands of jobs may be waiting for the lock
		t.explain(ending...)
	}()
	err = job(ctx, Term{t})
	switch {
	case t.ctx.Err() != nil:
		ending = []string{"stopped"}
	case err != nil:
		ending = []string{"failed", "the job returned " + kindOf(err)}
	default:
		ending = []string{"finished"}
	}
	return true, err
}

// kindOf describes an error without its text, which may hold secrets.
func kindOf(err error) string {
	for ; err != nil; err = errors.Unwrap(err) {
		if kind := fmt.Sprintf("%T", err); !strings.HasPrefix(kind, "*fmt.") && !strings.HasPrefix(kind, "*errors.") {
			return kind
		}
	}
	return "an error"
}

// explain records the first reason for the end of a job. Only the steward knows why a term was lost.
func (t *term) explain(ending ...string) {
	t.link.steward.mu.Lock()
	defer t.link.steward.mu.Unlock()
	if t.ending == nil && t.kept.Err() == nil {
		t.ending = ending
	}
}

// done sends that line.
func (l *link) done(name string, token int64, ending ...string) {
	l.send(append([]string{"done", name, strconv.FormatInt(token, 10)}, ending...)...)
}
