package steward

import (
	"context"
	"strconv"

	"veche/internal/rules/termhistory"
)

// noteReason records the reason in a line done. Any other word is ignored, since the term must be released anyway.
func (s *stdio) noteReason(m message) {
	switch reason := termhistory.Reason(m.reason); reason {
	case termhistory.Stopped, termhistory.Finished, termhistory.Failed, termhistory.Declined:
		s.history.tell(m.election, m.token, reason, m.detail)
	}
}

// tellTerms carries out the line history.
func (s *stdio) tellTerms(m message) error {
	return s.answerLater(m, func(ctx context.Context) []string {
		terms, err := s.client.Terms(ctx, termhistory.Query{Election: m.election})
		if isRefusal(err) {
			return []string{"error", err.Error(), "history", m.n}
		} else if err != nil {
			return []string{"unknown", m.n}
		}
		words, number := []string{"terms", m.n}, func(n int64) string { return strconv.FormatInt(n, 10) }
		for _, t := range terms {
			words = append(words, t.Election, t.Master, number(t.Token), number(t.Since), number(t.Until))
			words = append(words, string(t.Reason), t.Why())
		}
		return words
	})
}
