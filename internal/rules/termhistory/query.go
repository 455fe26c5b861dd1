package termhistory

import (
	"slices"
	"strconv"

	"veche/internal/rules/election"
)

// A Query selects terms.
type Query struct {
	Election string // all if it is empty
	Present  bool   // only terms that last
	// Before, unless it is 0, selects the last BeforeMax terms of the election before that token. Only such a query
	// shows candidates that have declined.
	Before int64
}

// BeforeMax is how far a new master looks back for its predecessor.
const BeforeMax = 8

// Select returns the answer to a query from terms of its elections, in the order of Bound.
func (q Query) Select(terms []Term) []Term {
	terms, _ = Bound(terms)
	return slices.DeleteFunc(terms, func(t Term) bool {
		return q.Present && t.Reason != "" || q.Before == 0 && t.Reason == Declined
	})
}

// String returns a query in ASCII.
func (q Query) String() string {
	return line(q.Election, strconv.FormatBool(q.Present), strconv.FormatInt(q.Before, 10))
}

// ParseQuery is the reverse of Query.String.
func ParseQuery(text string) (Query, bool) {
	words, err := election.Words([]byte(text))
	if err != nil || len(words) < 3 {
		return Query{}, false
	}
	before, err := strconv.ParseInt(words[2], 10, 64)
	return Query{words[0], words[1] == "true", before}, err == nil && before >= 0
}

func line(words ...string) string {
	b := election.AppendLine(nil, words...)
	return string(b[:len(b)-1])
}

// Predecessor returns the term that a new master has taken over, given the answer to its query with Before. seen is the
// token that it last saw at the head of the queue, or 0. An answer that ends before that token has a gap.
func Predecessor(before []Term, seen int64) (Term, bool) {
	at := slices.IndexFunc(before, func(t Term) bool { return t.Reason != Declined })
	if at < 0 || before[0].Token < seen {
		return Term{}, false
	}
	return before[at], true
}

// LastSuccess returns the latest date by which a command is known to have succeeded, or 0. If the end of its term has
// no date, the beginning counts.
func LastSuccess(terms []Term) (date int64) {
	for _, t := range terms {
		if t.Succeeded() {
			date = max(date, t.Since, t.Until)
		}
	}
	return date
}
