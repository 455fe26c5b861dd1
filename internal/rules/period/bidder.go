package period

import (
	"slices"
	"strings"

	"veche/internal/rules/termhistory"
)

// Start is what a start knows before it has looked at the key.
type Start struct {
	Name, Nonce string
	Bids        []Bid // in their order; a further one claims the next period early
	// Patient is set if it may wait for longer than a period, and so runs even if the next one is claimed.
	// It could not tell then whether its own claim had been taken, so none takes that.
	Patient bool
	// LateBefore, unless it is empty, is a date. To find a claim from before it shows that this line starts more than
	// once in a period. It marks that claim, so that the next period is not claimed early.
	LateBefore string
	// Reads is after how many reads without an answer a claimant counts as silent. An outage of the service, or
	// a pause of this start, thus adds nothing to its silence.
	Reads int
}

// An Action is what a start does next.
type Action int

// The first three actions have a result for the Bidder. The others are verdicts.
const (
	Amend   Action = iota // write Step.Amendment, and call Saw with the value that the key then has
	Read                  // pause, read the key, and call Saw
	Inspect               // call Inspected with the result of Step.Runner.Over
	Won                   // the period is that of Step.Claim
	Yield                 // another start has the period, and is alive or done
	Failed                // the run of the period has failed
	Silent                // another start has the period, and does not answer
)

// A Step is an Action with its operands.
type Step struct {
	Action    Action
	Amendment Amendment // a verdict may have one too, which is written if that is possible
	Runner    Runner
	Claim     Claim
	Found     string // the value on which a verdict rests
}

// inspectEvery is after how many looks at one claim its term is inspected again.
const inspectEvery = 4

// A Bidder takes a Start to its verdict.
type Bidder struct {
	*Start
	last    reading // the latest value
	looks   int     // at the claim of last
	hasRead bool    // the latest step was Read
}

// Asks reports whether the start waits for a sign of life.
func (b *Bidder) Asks() bool { return b.last.isOpen() }

// Begin returns the first step.
func (b *Bidder) Begin() Step { return Step{Action: Amend, Amendment: b.claim(b.Bids[0]).first()} }

// Saw returns the step that follows a value of the key. That is "" if the key does not exist.
func (b *Bidder) Saw(found string) Step {
	r, before, deleted := read(found), b.last, found == "" && b.hasRead
	b.last, b.hasRead = r, false
	if deleted {
		return b.Begin()
	}
	for _, bid := range b.Bids {
		if own := b.claim(bid); r.text == own.text {
			return Step{Action: Won, Claim: own}
		}
	}
	for k, bid := range b.Bids {
		if Prefix < found && found < bid.Limit && (k == 0 || !r.isMarked()) {
			return Step{Action: Amend, Amendment: b.claim(bid).first()}
		}
	}
	switch {
	case r.text != before.text:
		if b.looks > b.Reads/inspectEvery && found >= b.Bids[len(b.Bids)-1].End && before.isOpen() {
			return Step{Action: Silent, Found: before.value()} // a later period has replaced it, and the outcome with it
		}
		b.looks = 0
	case r.isOpen() && (r.state != before.state || before.question != "" && r.question != before.question):
		return b.verdict(Yield) // only the claimant changes an open state, or removes a question
	}
	if runner, running := r.runner(); running && b.looks%inspectEvery == 0 {
		return Step{Action: Inspect, Runner: runner}
	}
	return b.await()
}

// Inspected returns the step that follows Inspect. A success is recorded before its term is released, so a claim that
// still runs after its term has none.
func (b *Bidder) Inspected(over bool) Step {
	if !over {
		return b.await()
	}
	r := b.last
	value := r.text + failed + "no result, as when its machine or container is killed"
	if r.isMarked() {
		value += late
	}
	return Step{Action: Amend, Amendment: replacingAll(r.text+r.state, value)}
}

// await returns the step for the claim of another start that is not known to be alive, or to have lost its term.
func (b *Bidder) await() Step {
	r := b.last
	switch b.looks++; {
	case strings.Contains(r.state, failed):
		return b.verdict(Failed)
	case !r.isOpen():
		return b.verdict(Yield)
	case r.question == "": // with the nonce, a start that misses its answer sees the next question differ
		return Step{Action: Amend, Amendment: replacing(r.value(), r.value()+askedBy+b.Nonce+"?")}
	case b.looks <= b.Reads:
		b.hasRead = true
		return Step{Action: Read}
	}
	for _, bid := range b.Bids {
		if r.state == waits+open && bid.Begin <= r.text && r.text < bid.End {
			return Step{Action: Amend, Amendment: replacing(r.value(), b.claim(bid).waiting())}
		}
	}
	return b.verdict(Silent)
}

func (b *Bidder) verdict(a Action) Step {
	step := Step{Action: a, Found: b.last.value()}
	if Prefix < step.Found && step.Found < b.LateBefore && !b.last.isOpen() && !b.last.isMarked() {
		step.Amendment = replacing(step.Found, step.Found+late)
	}
	return step
}

func (s *Start) claim(b Bid) Claim {
	return Claim{bid: b, name: s.Name, text: b.At + " by " + s.Name + " (" + s.Nonce + ")", patient: s.Patient}
}

// Over reports whether the term has ended, given the history and whether its lease has. Each may be the only one to
// tell: etcd has no history, and a store keeps an expired lease until a candidate waits behind it.
func (r Runner) Over(terms []termhistory.Term, expired bool) bool {
	return expired || slices.ContainsFunc(terms, func(t termhistory.Term) bool {
		return t.Token == r.Token && t.Reason != ""
	})
}
