package termhistory

import (
	"cmp"
	"slices"
	"strings"
	"unicode/utf8"
)

// A Reason says in one word why a term has ended. It is empty while the term lasts.
type Reason string

// The reasons. phrases explains them.
const (
	Stopped  Reason = "stopped"
	Finished Reason = "finished"
	Yielded  Reason = "yielded"
	Declined Reason = "declined"
	Failed   Reason = "failed"
	Unfit    Reason = "unfit"
	Stalled  Reason = "stalled"
	Died     Reason = "died"
	Lost     Reason = "lost"
	Deleted  Reason = "deleted"
	Unknown  Reason = "unknown"
)

var phrases = map[Reason]string{
	Stopped:  "it was stopped in good order",
	Finished: "the job ended by itself",
	Yielded:  "it gave way to a preferred candidate",
	Declined: "it left the queue before it began a term",
	Failed:   "the job failed",
	Unfit:    "the health check failed",
	Stalled:  "it was paused, or could not renew its lease in time",
	Died:     "its process died",
	Lost:     "its lease expired: its machine was lost or cut off, or its steward was killed or frozen",
	Deleted:  "another client deleted its key or revoked its lease",
	Unknown:  "it released the term without giving a reason; see its log",
}

// Reasons returns those with which a master's term can end.
func Reasons() []Reason {
	return []Reason{Stopped, Finished, Yielded, Failed, Unfit, Stalled, Died, Lost, Deleted, Unknown}
}

// Unplanned reports whether an operator should hear of a term that has ended so.
func (r Reason) Unplanned() bool {
	return slices.Contains([]Reason{Failed, Unfit, Stalled, Died, Lost, Deleted}, r)
}

// A Term begins when a candidate's key becomes the oldest of its queue. It ends with its job if that date is known,
// and otherwise when the key is deleted.
type Term struct {
	Election, Master string
	Token, Lease     int64
	Since, Until     int64 // in Unix milliseconds; 0 if unknown, or if the term lasts
	Reason           Reason
	Detail           string // takes the place of the reason's phrase, unless it is empty
	Ended            int64  // the revision that has deleted the key
	TTL              int64  // of the lease, in milliseconds
	Dated            bool   // Until is the end of the job, or its last sign of life
}

// EndedEarlier reports whether the job has ended at an unknown time before Until. That may be long, since no lease
// expires during an outage.
func (t Term) EndedEarlier() bool {
	return !t.Dated && t.Until != 0 && (t.Reason == Lost || t.Reason == Stalled)
}

// Success is the detail of a term whose command has done its work. It is stored, and earlier releases write it too.
const Success = "the command ended with code 0"

// Succeeded reports whether the term's command has done its work.
func (t Term) Succeeded() bool { return t.Detail == Success }

// Why returns the cause of a term's end for people.
func (t Term) Why() string { return cmp.Or(t.Detail, phrases[t.Reason]) }

// TextMax is how many bytes of a master's value and of a detail are kept. A record then stays in memory.
const TextMax = 80

// SilentParts says when a lost candidate has had no term: if its lease expires within that part of a TTL after its turn
// has come. It was then silent long before, as when it was on the machine of the master ahead of it.
const SilentParts = 3

// Cut shortens a text to TextMax bytes, and marks the cut.
func Cut(text string) string {
	if len(text) <= TextMax {
		return text
	}
	n := TextMax - len("…")
	for n > TextMax/2 && !utf8.RuneStart(text[n]) {
		n--
	}
	return text[:n] + "…"
}

// OneLine returns a detail as it is kept.
func OneLine(detail string) string { return Cut(strings.Join(strings.Fields(detail), " ")) }
