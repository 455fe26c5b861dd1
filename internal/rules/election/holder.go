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
}

// Valid reports whether the job may act.
func (t *Held) Valid(now Time) bool { return now < t.Deadline }

// Holder is the application's half of the protocol, for the life of one steward. Callers pass
// readings of one clock that never go back, and are positive.
type Holder struct {
	Grace Time // from the steward's hello

	terms []*Held
	asked []Time // when the unanswered asks were sent; the last one has the number last
	last  uint64
}

// Ask returns the number of an ask. now must be read before the ask is sent.
func (h *Holder) Ask(now Time) uint64 {
	h.asked = append(h.asked[max(0, len(h.asked)+1-asksMax):], now)
	h.last++
	return h.last
}

// Elected records a new term.
func (h *Holder) Elected(election string, token int64) *Held {
	t := &Held{Election: election, Token: token}
	h.terms = append(h.terms, t)
	return t
}

// Promised applies the answer to ask n, and returns the terms whose jobs are to start.
func (h *Holder) Promised(now Time, n uint64, ms int64) (started []*Held) {
	if n > h.last || h.last-n >= uint64(len(h.asked)) {
		return nil // never asked, or answered before
	}
	at := len(h.asked) - 1 - int(h.last-n)
	deadline := h.asked[at] + Time(min(max(ms, 0), promiseMax))*Millisecond
	h.asked = h.asked[at+1:]
	for _, t := range h.terms {
		switch {
		case t.Phase == Pending && now < deadline-h.Grace:
			t.Phase, t.Deadline = Running, deadline
			started = append(started, t)
		case t.Phase == Running && now < t.Deadline-h.Grace:
			t.Deadline = max(t.Deadline, deadline)
		}
	}
	return started
}

// Expire returns the terms whose jobs are to end since the deadline is near, and when to call it
// again. The caller sends stopping for each.
func (h *Holder) Expire(now Time) (ending []*Held, wake Time) {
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
	return ending, wake
}

// Stop applies a stop line, and returns the term, or nil if it is done.
func (h *Holder) Stop(now Time, election string, token int64, why Reason) *Held {
	at := slices.IndexFunc(h.terms, func(t *Held) bool { return t.Token == token && t.Election == election })
	if at < 0 {
		return nil
	}
	t := h.terms[at]
	t.Phase = Ending
	if why == Deleted {
		t.Deadline = min(t.Deadline, now)
	}
	return t
}

// Lost ends all terms since the steward has ended, and returns them. They keep their deadlines.
func (h *Holder) Lost() []*Held {
	for _, t := range h.terms {
		t.Phase = Ending
	}
	return slices.Clone(h.terms)
}

// Done makes a term invalid and forgets it. The caller sends done afterwards.
func (h *Holder) Done(t *Held) {
	t.Phase, t.Deadline = Ending, 0
	h.terms = slices.DeleteFunc(h.terms, func(other *Held) bool { return other == t })
}
