package period

import (
	"strconv"
	"strings"
)

// Prefix begins each claim, and each date of a Bid.
const Prefix = "at "

// The parts of a claim's state.
const (
	waits   = ", waiting"           // its command begins only if the claim is still there
	stays   = ", waiting patiently" // its command begins in any case
	runs    = ", running with token "
	leased  = " and lease "
	done    = ", done"
	failed  = ", failed with "
	open    = ", unless killed" // ends a state without an outcome, whose claimant answers questions
	askedBy = ", asked by "
	late    = ", and asked for late in its period" // see Start.LateBefore
)

// An Amendment is a value for the key. It creates the key, or replaces a value that sorts between From and To.
// It may arrive late, or twice.
type Amendment struct{ Value, From, To string }

// replacing returns the Amendment that replaces just one value.
func replacing(old, value string) Amendment { return Amendment{value, below(old), old + " "} }

// replacingAll returns the Amendment that replaces the values with a beginning.
func replacingAll(beginning, value string) Amendment {
	return Amendment{value, below(beginning), beginning + "~"}
}

// below returns a text that sorts before a value, with no claim between the two.
func below(value string) string {
	last := len(value) - 1
	return value[:last] + string([]byte{value[last] - 1, '~'})
}

// A reading is a value of the key, in its parts.
type reading struct {
	text     string // up to the nonce, which tells the claims apart
	state    string
	question string // "" unless it waits for an answer
}

func read(value string) reading {
	end := strings.LastIndexByte(value, ')') + 1 // no state has one
	state, _, _ := strings.Cut(value[end:], askedBy)
	return reading{value[:end], state, value[end+len(state):]}
}

func (r reading) value() string { return r.text + r.state + r.question }

func (r reading) isOpen() bool { return strings.HasSuffix(r.state, open) }

func (r reading) isMarked() bool { return strings.HasSuffix(r.state, late) }

// A Runner is the term in which a claim says that its command runs.
type Runner struct{ Token, Lease int64 }

// runner returns the Runner of a claim, and reports whether it has one.
func (r reading) runner() (Runner, bool) {
	numbers, running := strings.CutPrefix(r.state, runs)
	numbers, _, _ = strings.Cut(numbers, ",")
	first, second, _ := strings.Cut(numbers, leased)
	token, _ := strconv.ParseInt(first, 10, 64)
	lease, err := strconv.ParseInt(second, 16, 64)
	return Runner{token, lease}, running && err == nil
}
