package steward

import (
	"context"
	"errors"
	"fmt"
	"time"

	"veche/internal/elect/backend"
)

// putsMax is how many puts and gets may be under way, and putMax how long each may take.
const putsMax, putMax = 4096, time.Minute

// unknownAfter delays the answer unknown, since an application may repeat the put at once.
const unknownAfter = 20 * time.Millisecond

// put carries out the line of that name.
func (s *stdio) put(m message) error {
	candidate, held := s.rules.KeyOf(m.election, m.token)
	if !held {
		s.out.line("deposed", m.n)
		return nil
	}
	return s.answerLater(func(ctx context.Context) []string {
		written, err := s.client.PutIf(ctx, candidate, m.token, m.key, m.value)
		if err == nil && !written {
			return []string{"deposed", m.n}
		}
		return answerWrite(m, err)
	})
}

// delete carries out the line of that name.
func (s *stdio) delete(m message) error {
	return s.answerLater(func(ctx context.Context) []string { return answerWrite(m, s.client.Delete(ctx, m.key)) })
}

// answerWrite returns the line that answers a put or a delete.
func answerWrite(m message, err error) []string {
	switch {
	case err == nil:
		return []string{"ok", m.n}
	case isRefusal(err):
		return []string{"error", err.Error(), m.verb, m.n}
	}
	time.Sleep(unknownAfter)
	return []string{"unknown", m.n}
}

func isRefusal(err error) bool {
	_, is := errors.AsType[backend.Refusal](err)
	return is
}

// get carries out the line of that name.
func (s *stdio) get(m message) error {
	return s.answerLater(func(ctx context.Context) []string {
		switch value, exists, err := s.client.Get(ctx, m.key); {
		case isRefusal(err):
			return []string{"error", err.Error(), "get", m.n}
		case err != nil:
			return []string{"unknown", m.n}
		case exists:
			return []string{"got", m.n, value}
		}
		return []string{"got", m.n}
	})
}

// answerLater calls request beside the loop, and writes the line that it returns.
func (s *stdio) answerLater(request func(context.Context) []string) error {
	if s.puts == putsMax {
		return fmt.Errorf("%d puts are under way", putsMax)
	}
	s.puts++
	go func() {
		ctx, cancel := context.WithTimeout(s.ctx, putMax)
		defer cancel()
		answer := request(ctx)
		s.post(func() { s.puts--; s.out.line(answer...) })
	}()
	return nil
}
