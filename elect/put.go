package elect

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"veche/internal/rules/election"
)

// PutIn writes a key for the job of term t: the write takes effect before any later term begins, or
// never. In the latter case the error is ErrDeposed. If the steward ends, or ctx does, before the
// outcome is known, the error is ErrUnknown; in the second case it is also that of ctx.
func (s *Steward) PutIn(ctx context.Context, t Term, key, value string) error {
	if t.t == nil || t.t.link.steward != s {
		return errors.New("elect: the term is not one of this steward; use the Steward whose call gave you the Term")
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := checkKey(key, value); err != nil {
		return err
	}
	return s.exchange(ctx, t, "put", t.t.held.Election, strconv.FormatInt(t.t.held.Token, 10), key, value)
}

// exchange sends a numbered line to the steward of a term, and waits for the answer.
func (s *Steward) exchange(ctx context.Context, t Term, verb string, args ...string) error {
	l, answer := t.t.link, make(chan error, 1)
	s.mu.Lock()
	if l.lost || t.t.entry.term != t.t {
		s.mu.Unlock()
		return ErrDeposed
	}
	l.lastPut++
	n := strconv.FormatInt(l.lastPut, 10)
	l.puts[n] = answer
	l.send(append([]string{verb, n}, args...)...)
	s.mu.Unlock()
	select {
	case err := <-answer:
		return err
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", ErrUnknown, ctx.Err())
	}
}

// checkKey returns an error unless a key and its value fit into a line, even if every byte is escaped.
func checkKey(key, value string) error {
	const limit = election.LineMax/3 - 2*election.NameMax
	switch size := len(key) + len(value); {
	case key == "":
		return errors.New("elect: the key is empty")
	case size > limit:
		return fmt.Errorf("elect: key and value have %d bytes; the limit is %d", size, limit)
	}
	return nil
}

func (l *link) answer(n string, outcome error) {
	if c, ok := l.puts[n]; ok {
		c <- outcome
		delete(l.puts, n)
	}
}
