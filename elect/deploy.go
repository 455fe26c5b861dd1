package elect

import (
	"time"

	"veche/internal/rules/election"
)

// Deployed reports whether an orchestrator may give this process traffic and replace the next one. It is meant
// for a readiness probe, and does not wait. Once true it stays so, also without a cluster or a steward, and after Close.
//
// It becomes true when this candidate can take a vote, or there is no cluster to protect. That takes at most
// 31 seconds. With Store, Endpoints or Local it is true at once.
func (s *Steward) Deployed() bool {
	due := s.deployBy.Load()
	return due != nil && !time.Now().Before(*due)
}

// deployWithin makes Deployed true after a time at the latest. Only the goroutine of run calls it.
func (s *Steward) deployWithin(d time.Duration) {
	if old, due := s.deployBy.Load(), time.Now().Add(d); old == nil || due.Before(*old) {
		s.deployBy.Store(&due)
	}
}

// deployWord returns what the next process is told of the deploy.
func (s *Steward) deployWord() string {
	if s.Deployed() {
		return election.DeployPassed
	}
	return election.DeployWaiting
}
