package steward

import (
	"context"
	"time"
)

// releaseTime is how long a release that has just been made may take to show, besides a round trip.
// A package returns from a lock before its key is deleted, so the next process may still find that key.
const releaseTime = 20 * time.Millisecond

// catchUpMax is how long the answer busy waits for a fresh view of the queue.
const catchUpMax = time.Second

// An attempt is a line try that has no answer yet.
type attempt struct {
	n      string
	behind bool // another key was seen before its own
}

// try carries out the line of that name.
func (s *stdio) try(m message) {
	if s.cfg.Standby {
		s.out.line("busy", m.n)
		return
	}
	s.tries[m.election] = &attempt{n: m.n}
	s.answerTry(m.election)
}

// answerTry tells the application if it would have to wait in a queue, and has asked for that.
func (s *stdio) answerTry(name string) {
	a := s.tries[name]
	if a == nil || a.behind || !s.rules.Behind(name) {
		return
	}
	a.behind = true
	time.AfterFunc(releaseTime+time.Duration(s.history.roundTrip), func() {
		ctx, cancel := context.WithTimeout(s.ctx, catchUpMax)
		defer cancel()
		s.client.CatchUp(ctx)
		s.post(func() {
			if a.behind = false; s.tries[name] == a && s.rules.Behind(name) {
				delete(s.tries, name)
				s.out.line("busy", a.n)
			}
		})
	})
}
