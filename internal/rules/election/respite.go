package election

// Thousands of terms may be lost together. Their jobs return quickly, but their lines done take a while. An application
// that ends itself knows better than its steward which jobs still run. So the steward leaves the decision to it,
// as long as it is certain to make one.

const (
	// respitePauses divides the TTL into the longest pause between two lines of an application that is not frozen.
	// The promises leave that much time for one that ends itself; see Steward.promise.
	respitePauses = 70
	// respiteTerms divides the TTL into the time that each lost term may take, up to half a TTL for all.
	respiteTerms = 1000
)

// Respite is the time during which a steward does not kill an application whose jobs seem to be overdue.
type Respite struct {
	TTL, Grace Time
	// EndsItself is the application's value of EndsItselfVariable.
	EndsItself string

	busy, excused Time
}

// Stopping records that line.
func (r *Respite) Stopping(now Time) {
	r.Released(now)
	if r.EndsItself == EndsByTimer { // so it may even be frozen
		r.excused = min(max(r.excused, now+r.Grace)+r.TTL/respiteTerms, now+r.Grace+r.TTL/2)
	}
}

// Released records the line done of a lost term.
func (r *Respite) Released(now Time) {
	if r.EndsItself != "" {
		r.busy = now + r.TTL/respitePauses
	}
}

// Until returns when the respite ends, unless more lines come.
func (r *Respite) Until() Time { return max(r.busy, r.excused) }
