package service

import (
	"context"
	"time"
)

// patient marks the context of a request to which RequestTimeout and LeaderWait do not apply.
type patient struct{ context.Context }

// Patient returns a context with which a request waits until ctx ends, also for a leader. ZooKeeper's clients set their
// own limits. That does not hold for a context that is derived from the result.
func Patient(ctx context.Context) context.Context { return patient{ctx} }

// Within returns a Patient context that ends after a limit. It costs less than context.WithTimeout for requests that end in time.
func (s *Service) Within(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := s.timers.WithTimeout(ctx, limit)
	return Patient(ctx), cancel
}

// LeaderlessFor returns for how long this member has known no leader, or 0 if it knows one.
func (s *Service) LeaderlessFor() time.Duration {
	if !s.leaderless() {
		return 0
	}
	lasted, _ := s.noteOutage()
	return lasted
}
