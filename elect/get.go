package elect

import (
	"context"
	"strconv"
	"time"
)

// errNoAnswer means that the cluster has not answered an inquiry.
const errNoAnswer UnreadyError = "the cluster has not answered"

// An inquiry is a line get or history that waits for its answer.
type inquiry struct {
	words  []string // set before answer gets nil
	answer chan error
}

// Get returns the present value of a key, and whether it exists. It sees every write that had succeeded before the
// call, so a new master reads its predecessor's state with it. It waits for at most 10 seconds.
//
// If the steward or the cluster is down, the error is an UnreadyError. Otherwise it is a StewardError, ErrClosed,
// or that of ctx.
func (s *Steward) Get(ctx context.Context, key string) (value string, exists bool, err error) {
	if err := checkKey(key, ""); err != nil {
		return "", false, err
	}
	words, err := s.inquire(ctx, "get", key)
	if len(words) == 0 {
		return "", false, err
	}
	return words[0], true, nil
}

// inquire sends a numbered line, and returns the words of its answer.
func (s *Steward) inquire(ctx context.Context, verb string, args ...string) ([]string, error) {
	q := &inquiry{answer: make(chan error, 1)}
	if err := s.sendInquiry(q, verb, args); err != nil {
		return nil, err
	}
	select {
	case err := <-q.answer:
		return q.words, err
	case <-time.After(inquiryMax):
		return nil, errNoAnswer
	case <-s.closing.Done():
		return nil, ErrClosed
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// sendInquiry sends the line. The steward's answer or its end removes the inquiry from the link.
func (s *Steward) sendInquiry(q *inquiry, verb string, args []string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.link
	switch {
	case s.closing.Err() != nil:
		return ErrClosed
	case l.lost:
		return s.down
	}
	l.lastPut++
	n := strconv.FormatInt(l.lastPut, 10)
	l.inquiries[n] = q
	l.send(append([]string{verb, n}, args...)...)
	return nil
}

// answerInquiry passes on the words of an answer, or an error.
func (l *link) answerInquiry(n string, words []string, err error) {
	if q := l.inquiries[n]; q != nil {
		q.words = words
		q.answer <- err
		delete(l.inquiries, n)
	}
}
