package steward

import (
	"os"

	"veche/internal/rules/election"
)

// endsItself reports whether the application ends its own process when a job is overdue.
func endsItself() bool { return os.Getenv(election.EndsItselfVariable) != "" }

// checkKillOverdue warns if nothing could end the application.
func (s *stdio) checkKillOverdue() {
	if err := s.app.Killable(); err != nil && !endsItself() {
		s.cfg.Log.Warn("--kill-overdue cannot kill this application, so an overdue job will run beside the next master; "+
			"upgrade its package, or run it as the steward's user and below an init process, as with docker run --init", "why", err)
	}
}

// endApplication carries out --kill-overdue, and records the term if the application's death is to be expected.
func (s *stdio) endApplication(n election.Notice) {
	switch err := s.app.Kill(); {
	case err == nil:
		s.cfg.LogLines.abandon()
	case endsItself():
		_ = s.app.Continue() // otherwise it ends when something else continues it
		s.cfg.Log.Error("waiting for the application to end itself, since its job has not ended in time", "election", n.Election)
	default:
		s.cfg.Log.Error("the application cannot be killed, and its job may run beside the next master", "election", n.Election, "why", err)
		return
	}
	s.overdue[termID{n.Election, n.Token}] = true
}

// applicationDied ends all terms.
func (s *stdio) applicationDied() {
	s.cfg.LogLines.abandon()
	for t := range s.overdue {
		s.cfg.Log.Error("the application was killed, since its job has not ended in time", "election", t.election)
	}
	clear(s.overdue)
	s.rules.Died()
	s.close()
}
