package table

// A Precedence keeps a lease alive while the database is slow. A client has one connection, so a request between two
// renewals takes the time of a third answer, which the lease lacks. With a TTL of 15 s, and 5 s for each answer:
//
//	0 s      a renewal is sent
//	5 s      it is answered; a poll waits, and the next renewal joins its transaction
//	10 s     both are answered
//	11.25 s  the job would have been told to end
type Precedence struct {
	TTL Time

	took     Time // by the latest renewal, unless other requests have had a turn since
	failures int  // of renewals in a row
	slow     bool // the latest renewal has taken more than a thirtieth of the TTL
}

// Renewed records an attempt that had a grant or a renewal.
func (p *Precedence) Renewed(took Time, answered bool) {
	if answered {
		p.took, p.failures, p.slow = took, 0, took > p.TTL/30
	} else {
		p.took, p.failures = max(p.took, took), p.failures+1
	}
}

// Passed records any other attempt.
func (p *Precedence) Passed() { p.took = 0 }

// Next returns for how long other requests wait for a renewal, and whether it then shares a transaction with one.
//
// A master renews ten times in a TTL. If a renewal has taken a third of that time, it would soon have every other turn,
// so it shares one. If it has taken all of that time, the next one is due already. After a failure it goes alone, since
// the other request may have been the cause. After two, the others get their turns, or none would get one.
func (p *Precedence) Next() (wait Time, shares bool) {
	if p.took <= p.TTL/10 || p.failures > 1 {
		return 0, p.slow && p.failures == 0
	}
	return p.took / 10, p.failures == 0
}
