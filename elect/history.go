package elect

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"veche/internal/rules/election"
)

// TermRecord tells who was the master of an election, when, and why that ended.
type TermRecord struct {
	Election string
	Master   string // the candidate's value
	Token    uint64

	Since, Until time.Time // zero if unknown; Until is also zero while the term lasts

	// Reason is empty while the term lasts, and then a word such as stopped, finished, failed, died or lost.
	Reason string
	// Detail is a phrase for people.
	Detail string
}

// errNoAnswer means that the cluster has not told its history.
const errNoAnswer UnreadyError = "the cluster has not answered"

// An inquiry is a line history that waits for its answer.
type inquiry struct {
	terms  []TermRecord // set before answer gets nil
	answer chan error
}

// History returns the present and the last terms of an election, newest first. With the name "", it returns
// those of all elections. It waits for at most 10 seconds.
//
// The error is a StewardError if no history is kept, as with etcd. If the steward or the cluster is down, it is an
// UnreadyError. Otherwise it is ErrClosed, or that of ctx.
func (s *Steward) History(ctx context.Context, name string) ([]TermRecord, error) {
	if err := election.Check(name, ""); name != "" && err != nil {
		return nil, fmt.Errorf("elect: %w", err)
	}
	q := &inquiry{answer: make(chan error, 1)}
	if err := s.inquire(q, name); err != nil {
		return nil, err
	}
	select {
	case err := <-q.answer:
		return q.terms, err
	case <-time.After(historyMax):
		return nil, errNoAnswer
	case <-s.closing.Done():
		return nil, ErrClosed
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// inquire sends the line history. The steward's answer or its end removes the inquiry from the link.
func (s *Steward) inquire(q *inquiry, name string) error {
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
	line := []string{"history", strconv.FormatInt(l.lastPut, 10)}
	if name != "" {
		line = append(line, name)
	}
	l.inquiries[line[1]] = q
	l.send(line...)
	return nil
}

// answerInquiry passes on the words of a line terms, or an error.
func (l *link) answerInquiry(n string, words []string, err error) {
	const wordsPerTerm = 7
	q := l.inquiries[n]
	if q == nil {
		return
	}
	for w := words; len(w) >= wordsPerTerm; w = w[wordsPerTerm:] {
		q.terms = append(q.terms, TermRecord{w[0], w[1], uint64(number(w[2])), date(w[3]), date(w[4]), w[5], w[6]})
	}
	q.answer <- err
	delete(l.inquiries, n)
}

func date(unixMillis string) time.Time {
	if ms := number(unixMillis); ms > 0 {
		return time.UnixMilli(ms)
	}
	return time.Time{}
}
