package period

import (
	"strconv"
	"strings"
)

// A Bid is an attempt to claim one period. Its fields are dates, with their Prefix.
type Bid struct {
	At         string // of the claim
	Begin, End string // of the period of At
	Limit      string // it replaces only a claim from before this
	Back       string // just before Limit
}

// A Claim is that of this start.
type Claim struct {
	bid        Bid
	name, text string
	patient    bool

	Begun bool // the command was started
}

// End returns the date at which its period ends, without the Prefix.
func (c Claim) End() string { return strings.TrimPrefix(c.bid.End, Prefix) }

// first makes the claim.
func (c Claim) first() Amendment { return Amendment{c.waiting(), Prefix, c.bid.Limit} }

func (c Claim) waiting() string {
	if c.patient {
		return c.text + stays + open
	}
	return c.text + waits + open
}

// Answer returns the answer to a question in a value, and reports whether there is one for this claim.
func (c Claim) Answer(found string) (Amendment, bool) {
	r := read(found)
	if r.text != c.text || r.question == "" {
		return Amendment{}, false
	}
	return replacing(found, r.text+r.state), true
}

// Replaced reports whether a value shows that the command can no longer begin.
func (c Claim) Replaced(found string) bool {
	return !c.Begun && !c.patient && found != "" && !strings.HasPrefix(found, c.text)
}

// Running adds the term. It replaces only the waiting state, and so no outcome and no claim of another start.
func (c Claim) Running(r Runner) Amendment {
	state := runs + strconv.FormatInt(r.Token, 10) + leased + strconv.FormatInt(r.Lease, 16)
	return replacingAll(c.waiting(), c.text+state+open)
}

// MayBegin reports whether the command may begin, given the value after Running.
func (c Claim) MayBegin(found string) bool {
	r := read(found)
	_, running := r.runner()
	return c.patient || r.text == c.text && running
}

// Done adds the outcome of a success.
func (c Claim) Done() Amendment { return replacingAll(c.text, c.text+done) }

// Failed adds the outcome of a failure, such as an exit code. If the command has not begun, it dates the claim back
// instead, which frees the period for a start of any release.
func (c Claim) Failed(outcome string) Amendment {
	if !c.Begun {
		return replacingAll(c.text, c.bid.Back+" by "+c.name+", which has not begun the next run")
	}
	return replacingAll(c.text, c.text+failed+outcome)
}
