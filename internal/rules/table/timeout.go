package table

import "veche/internal/rules/election"

const (
	second = 1000 * election.Millisecond

	// A new connection may take a fifth of the TTL, from timeoutMin to loginMax.
	timeoutMin, loginMax = second, 3 * second
	// An open one may be silent for a seventh of the TTL, from silenceShort to silenceLong, or for twice a recent
	// answer. It never has more than two fifths of the TTL, or less than timeoutMin.
	silenceShort, silenceLong = 6 * second, 20 * second
	// The database may only be slow. So after timeoutsMax attempts that ran out of time, one may take a TTL, up to
	// timeoutLong.
	timeoutsMax, timeoutLong = 3, 10 * second
)

// A Timeout decides when a connection counts as dead.
//
// A term needs two answers within three quarters of the TTL. Behind a busy pooler, a new connection would only go to
// the end of the queue. But one may be dropped without notice, so the wait leaves time for a renewal over another.
type Timeout struct {
	TTL Time

	took     Time   // the slowest recent answer
	timeouts [3]int // for each Kind, the attempts in a row that have run out of time
}

// A Kind is one of three classes of requests. One kind may hang while the others are answered.
type Kind uint8

// Limits returns how long a new connection may take, and for how long the server may then be silent.
func (p *Timeout) Limits(k Kind) (login, silence Time) {
	login = max(min(p.TTL/5, loginMax), timeoutMin, min(2*p.took, timeoutLong))
	silence = max(min(p.TTL/5*2, max(silenceShort, min(p.TTL/7, silenceLong), 2*p.took)), timeoutMin)
	if p.timeouts[k] == timeoutsMax {
		login = max(login, loginMax, min(p.TTL, timeoutLong))
	} else if p.took <= silence {
		return login, silence
	}
	return login, max(login, silence) // no term outlasts such answers, but other requests are still of use
}

// Overdue returns after how long an attempt gives way to the resignation of a steward that stops. Its connection may
// have been dropped without notice, and the steward would exit before the silence has lasted long enough.
func (p *Timeout) Overdue() Time { return max(min(p.TTL/5, loginMax), timeoutMin, 2*p.took) }

// Ended records an attempt.
func (p *Timeout) Ended(k Kind, took Time, answered bool) {
	if answered {
		p.took, p.timeouts[k] = max(took, p.took/4*3), 0
	} else if login, silence := p.Limits(k); took >= min(login, silence) {
		p.timeouts[k] = (p.timeouts[k] + 1) % (timeoutsMax + 1)
	}
}
