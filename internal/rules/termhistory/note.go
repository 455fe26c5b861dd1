package termhistory

import (
	"strconv"

	"veche/internal/rules/election"
	"veche/internal/state/store"
)

// A steward uses etcd's requests. These keys of their metadata concern the history, and other servers ignore them.
const (
	// EntersHeader has a byte for each key that a transaction enters: 1 for a candidate, and 0 for a group's member.
	EntersHeader = "veche-enters"
	// EndsHeader has the Note of a transaction that deletes a key, or of a revocation.
	EndsHeader = "veche-ends"
	// QueryHeader adds a Query to a LeaseTimeToLive. The answer then has that header too, and its keys are the keys and
	// values of the records in turn.
	QueryHeader = "veche-terms"
)

// A Note tells the history what a command does not show. It travels as the value of a comparison of numbers, which
// every release replicates and ignores.
type Note struct {
	Date   int64  // when a server has received it, in Unix milliseconds
	Reason Reason // empty if a candidate enters
	Detail string
	Ended  int64 // when the job has ended, by the same clock; 0 if that is not known
}

// Received returns a steward's note by the clock of a server, which is now. The steward has dated it by its own clock,
// so the note only says how long ago the job has ended.
//
// But the request may have waited out an outage in the socket of a frozen server. Its master has then stalled. So if
// such a note is older than heldMillis, the steward's date counts.
func (n Note) Received(now int64) Note {
	if held := n.Reason == Stalled && now-n.Date > heldMillis; n.Ended != 0 && !held {
		n.Ended += now - n.Date
	}
	n.Date = now
	return n
}

// heldMillis is more than the clocks of well-kept machines differ.
const heldMillis = 1000

// ending returns the Until and the Dated of a term whose key is deleted at a date, which may be 0.
func (n Note) ending(t Term, deleted int64) (until int64, dated bool) {
	until = deleted
	if n.Ended != 0 && n.Ended < deleted-handOverMillis {
		until = n.Ended
	}
	if until == 0 {
		return 0, false
	}
	return max(until, t.Since), n.Ended != 0 // another member's clock may have dated its beginning
}

// handOverMillis is the time from the end of a job to the deletion of its key that counts as none. It hides the
// differences between the members' clocks, and is half of the shortest TTL.
const handOverMillis = 250

// String returns a note in ASCII.
func (n Note) String() string {
	words := []string{Prefix, strconv.FormatInt(n.Date, 10), string(n.Reason), OneLine(n.Detail)}
	if n.Ended != 0 { // earlier releases ignore a further word
		words = append(words, strconv.FormatInt(max(0, n.Date-n.Ended), 10))
	}
	return line(words...)
}

// ParseNote is the reverse of Note.String. The reason of a later release becomes Unknown.
func ParseNote(text []byte) (Note, bool) {
	words, err := election.Words(text)
	if err != nil || len(words) < 4 || words[0] != Prefix {
		return Note{}, false
	}
	n := Note{Reason: Reason(words[2]), Detail: OneLine(words[3])}
	if n.Reason != "" && phrases[n.Reason] == "" {
		n.Reason = Unknown
	}
	n.Date, err = strconv.ParseInt(words[1], 10, 64)
	if len(words) > 4 {
		if ago, err := strconv.ParseInt(words[4], 10, 64); err == nil && ago >= 0 && ago < n.Date {
			n.Ended = n.Date - ago
		}
	}
	return n, err == nil
}

// carrier returns the comparison that can have a transaction's note, or nil.
func carrier(t *store.Txn) *store.Compare {
	if t == nil || len(t.Compares) != 1 || t.Compares[0].Target == store.CompareValue {
		return nil
	}
	return &t.Compares[0]
}

// parts returns the transactions of a batch, or else the transaction itself. Some may be nil.
func parts(t *store.Txn) []*store.Txn {
	if len(t.Compares) > 0 {
		return []*store.Txn{t}
	}
	all := make([]*store.Txn, len(t.Then))
	for i, op := range t.Then {
		all[i] = op.Txn
	}
	return all
}

// Attach puts a note into the parts of a steward's transaction for which marks has a 1.
func (n Note) Attach(t *store.Txn, marks string) {
	text := []byte(n.String())
	for i, part := range parts(t) {
		if c := carrier(part); c != nil && i < len(marks) && marks[i] == '1' {
			c.Value = text
		}
	}
}

// OfLease returns a transaction that only says why a lease was revoked, since a revocation has no room for a note.
func (n Note) OfLease(id store.Lease) *store.Txn {
	c := store.Compare{Key: []byte(Prefix), Target: store.CompareLease, Number: int64(id), Value: []byte(n.String())}
	return &store.Txn{Compares: []store.Compare{c}}
}
