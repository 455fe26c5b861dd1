package steward

import "time"

// tellLoss tells the application that another steward's term is over, and then whether that steward was lost.
// A lost master may still hold what the next job needs. Every waiting candidate is told, since a job that cannot
// start passes the term on.
func (s *stdio) tellLoss(name string, lease int64) {
	s.out.line("vacant", name)
	s.history.lookUp(lease, func(ttl time.Duration) {
		if ttl > 0 {
			s.out.line("released", name)
		} else {
			s.out.line("lost", name)
		}
	})
}
