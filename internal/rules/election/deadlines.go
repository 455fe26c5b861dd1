package election

import "slices"

// Reason is why a term gets no more promises. The values are the words of a stop line.
type Reason string

// The reasons of a stop.
const (
	Withdrawn Reason = "withdrawn" // the application has left the queue
	Stopping  Reason = "stopping"  // the application's deadline is near
	Silent    Reason = "silent"    // the application has not asked for half the TTL, and its promise has run out
	Unfit     Reason = "unfit"     // the health check fails
	Lapsed    Reason = "lapsed"    // the lease was not renewed in time
	Closed    Reason = "closed"    // the pipe is closed
	Yielded   Reason = "yielded"   // a preferred candidate is next
	Deleted   Reason = "deleted"   // the key or the lease is gone, so a successor may already run
)

// Phase is how far a term has come in the application.
type Phase uint8

// The phases of a term, in their order. A term may skip Running.
const (
	Pending Phase = iota // elected, without a promise that outlasts the grace
	Running              // the job runs, and promises extend the deadline
	Ending               // the job is to end; the deadline is never extended
)

// Held is a term as the application knows it.
type Held struct {
	Election string
	Token    int64
	Phase    Phase
	Deadline Time // on the application's clock; 0 unless a job has started
	done     bool
}

// Valid reports whether the job may act.
func (t *Held) Valid(now Time) bool { return now < t.Deadline }

func (t *Held) isDone() bool { return t.done }

// Deadlines is the application's half of the protocol, for the life of one steward. Callers pass
// readings of one clock that never go back, and are positive.
type Deadlines struct {
	Grace Time // from the steward's hello

	terms    []*Held          // oldest first; up to half of them may be done
	byName   map[string]*Held // those that are not
	pending  []*Held          // those that may be in that phase
	extended Time             // the deadline of the latest promise that all terms have got
	served   []*Held          // see Extended
	wake     Time             // no grace begins before it
	asked    []Time           // when the unanswered asks were sent; the last one has the number last
	last     uint64
}

// Ask returns the number of an ask. now must be read before the ask is sent.
func (h *Deadlines) Ask(now Time) uint64 {
	h.asked = append(h.asked[max(0, len(h.asked)+1-asksMax):], now)
	h.last++
	return h.last
}

// Elected records a new term.
func (h *Deadlines) Elected(election string, token int64) *Held {
	t := &Held{Election: election, Token: token}
	if h.byName == nil {
		h.byName = map[string]*Held{}
	}
	h.terms, h.pending, h.byName[election] = append(h.terms, t), append(h.pending, t), t
	return t
}

// Promised applies the answer to ask n, and returns the terms whose jobs are to start. Extended then
// returns those whose deadlines may have moved.
//
// Each election is followed by an ask. So with many terms, a promise that adds very little serves only the new ones.
func (h *Deadlines) Promised(now Time, n uint64, ms int64) (started []*Held) {
	h.served = nil
	if n > h.last || h.last-n >= uint64(len(h.asked)) {
		return nil // never asked, or answered before
	}
	at := len(h.asked) - 1 - int(h.last-n)
	deadline := h.asked[at] + Time(min(max(ms, 0), promiseMax))*Millisecond
	h.asked, h.served, h.pending = h.asked[at+1:], h.pending, nil
	if len(h.terms) <= few || deadline-h.extended > (deadline-now)/gainParts {
		h.served, h.extended = h.terms, deadline
	}
	for _, t := range h.served {
		switch {
		case t.Phase == Pending && now < deadline-h.Grace:
			t.Phase, t.Deadline = Running, deadline
			started, h.wake = append(started, t), min(h.wake, deadline-h.Grace)
		case t.Phase == Pending:
			h.pending = append(h.pending, t)
		case t.Phase == Running && now < t.Deadline-h.Grace:
			t.Deadline = max(t.Deadline, deadline)
		}
	}
	return started
}

// Extended returns the terms to which the latest promise was applied. Done must not be called while they are in use.
func (h *Deadlines) Extended() []*Held { return h.served }

// Expire returns the terms whose jobs are to end since the deadline is near, and when to call it
// again. The caller sends stopping for each.
func (h *Deadlines) Expire(now Time) (ending []*Held, wake Time) {
	if len(h.terms) > few && now < h.wake {
		return nil, h.wake
	}
	wake = Never
	for _, t := range h.terms {
		switch {
		case t.Phase != Running:
		case now >= t.Deadline-h.Grace:
			t.Phase = Ending
			ending = append(ending, t)
		default:
			wake = min(wake, t.Deadline-h.Grace)
		}
	}
	h.wake = wake
	return ending, wake
}

// Stop applies a stop line, and returns the term, or nil if it is done.
func (h *Deadlines) Stop(now Time, election string, token int64, why Reason) *Held {
	t := h.byName[election]
	if t == nil || t.Token != token {
		return nil
	}
	t.Phase = Ending
	if why == Deleted {
		t.Deadline = min(t.Deadline, now)
	}
	return t
}

// Lost ends all terms since the steward has ended, and returns them. They keep their deadlines.
func (h *Deadlines) Lost() []*Held {
	for _, t := range h.terms {
		t.Phase = Ending
	}
	return slices.DeleteFunc(slices.Clone(h.terms), (*Held).isDone)
}

// Done makes a term invalid and forgets it. The caller sends done afterwards.
func (h *Deadlines) Done(t *Held) {
	if t.Phase, t.Deadline, t.done = Ending, 0, true; h.byName[t.Election] == t {
		delete(h.byName, t.Election)
	}
	if len(h.terms) > 2*len(h.byName) {
		h.terms = slices.DeleteFunc(h.terms, (*Held).isDone)
	}
}
