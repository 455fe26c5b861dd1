package steward

import (
	"cmp"
	"context"
)

// ready answers the line of that name: the steward is ready if it is fit, a majority answers it, and its candidate is ready too.
func (s *stdio) ready(n string) {
	answer := func(ready bool, why string) {
		s.post(func() {
			if ready {
				s.out.line("ready", n)
			} else {
				s.out.line("unready", n, why)
			}
		})
	}
	if !s.fit {
		s.out.line("unready", n, "the health check of --check has not succeeded")
		return
	}
	readiness, voter := s.readiness, s.leader
	go func() {
		if readiness != nil {
			if ready, why := readiness(); !ready {
				answer(false, why)
				return
			}
		}
		ctx, cancel := context.WithTimeout(s.ctx, min(s.cfg.TTL, attemptTime))
		defer cancel()
		if err := s.client.Confirm(ctx); err != nil {
			silent := "the cluster has no quorum, or is out of reach: "
			if s.cfg.Store != nil {
				silent = "the database does not answer: "
			}
			answer(false, cmp.Or(missingFounders(voter), s.client.Trouble(), silent+err.Error()))
			return
		}
		if s.returner != nil {
			if why := s.returner.Unready(ctx); why != "" {
				answer(false, why)
				return
			}
		}
		why := s.client.Barred(ctx, s.cfg.leaseTTL())
		answer(why == "", why)
	}()
}

// missingFounders returns a sentence about the founders that a voter in this process waits for, or "".
func missingFounders(voter Leader) string {
	if founder, ok := voter.(interface{ MissingFounders() string }); ok {
		return founder.MissingFounders()
	}
	return ""
}

// setFit records the result of the health check.
func (l *loop) setFit(fit bool) {
	l.fit = fit
	if l.rules.SetFit(fit); l.candidate != nil {
		l.candidate.SetFit(fit)
	}
}
