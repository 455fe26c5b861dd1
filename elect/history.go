package elect

import (
	"context"
	"fmt"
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

// History returns the present and the last terms of an election, newest first. With the name "", it returns
// those of all elections. It waits for at most 10 seconds.
//
// The error is a StewardError if no history is kept, as with etcd. If the steward or the cluster is down, it is an
// UnreadyError. Otherwise it is ErrClosed, or that of ctx.
func (s *Steward) History(ctx context.Context, name string) ([]TermRecord, error) {
	if err := election.Check(name, ""); name != "" && err != nil {
		return nil, fmt.Errorf("elect: %w", err)
	}
	var args []string
	if name != "" {
		args = append(args, name)
	}
	words, err := s.inquire(ctx, "history", args...)
	const wordsPerTerm = 7
	var terms []TermRecord
	for w := words; len(w) >= wordsPerTerm; w = w[wordsPerTerm:] {
		terms = append(terms, TermRecord{w[0], w[1], uint64(number(w[2])), date(w[3]), date(w[4]), w[5], w[6]})
	}
	return terms, err
}

func date(unixMillis string) time.Time {
	if ms := number(unixMillis); ms > 0 {
		return time.UnixMilli(ms)
	}
	return time.Time{}
}
