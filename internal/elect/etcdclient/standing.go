package etcdclient

import "time"

// slowerMax is how many times as long as another endpoint the current one may take.
const slowerMax = 4

// timeoutsMax is how many times the least timeout a slow endpoint gets. A term must outlast two such waits in a row.
const timeoutsMax = 3

// A standing is how an endpoint has done lately. It decides when a client moves to another one.
//
// A client that moves reads and watches all its subjects anew. If all servers are slow, and clients moved
// to whichever happened to answer first, that work would keep the servers slow.
type standing struct {
	answered time.Time // the latest answer
	awaited  time.Time // the first attempt since then; zero if there was none
	failed   bool      // an attempt has failed since then

	takes time.Duration // the longest of its recent answers; each new one counts the older ones for less
}

func (s *standing) answers(began, now time.Time) {
	*s = standing{answered: now, takes: max(now.Sub(began), s.takes/4*3)}
}

// timeout returns how long to wait for the endpoint before another one is asked too. If it has been slow, the
// others are likely to be so as well, and asking all would multiply their load.
func (s *standing) timeout(least time.Duration) time.Duration {
	return min(max(2*s.takes, least), timeoutsMax*least)
}

func (s *standing) asked(now time.Time) {
	if s.awaited.IsZero() {
		s.awaited = now
	}
}

// yields reports whether to leave the endpoint for one that answers now to an attempt that began at a time.
func (s *standing) yields(began, now time.Time, timeout time.Duration) bool {
	if s.awaited.IsZero() || !s.answered.Before(began) {
		return false
	}
	return s.failed || now.Sub(s.awaited) > 2*timeout+slowerMax*now.Sub(began)
}
