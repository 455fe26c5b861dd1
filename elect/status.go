package elect

import "context"

// Status is the health of a Steward, and the part of this process in its elections.
type Status struct {
	// Ready reports whether this process can take part in elections. If it cannot, Reason says why.
	Ready  bool
	Reason string
	// Elections has the elections for which Lead is running, by name.
	Elections map[string]Election
}

// Election is the part of this process in an election.
type Election struct {
	// Master reports whether a job has a valid term. Token is that of the term, or else 0.
	Master bool
	Token  uint64
	// Waiting is how many calls of Lead wait for a term.
	Waiting int
}

// Status returns the result of [Steward.Ready], and the elections as they are after that call. It also
// answers if the steward or the cluster is down, after Close, and when ctx ends.
func (s *Steward) Status(ctx context.Context) Status {
	status := Status{Ready: true, Elections: map[string]Election{}}
	if err := s.Ready(ctx); err != nil {
		status.Ready, status.Reason = false, err.Error()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, e := range s.entries {
		if e.verb != "campaign" {
			continue
		}
		part := Election{Waiting: len(s.waiting[name])}
		switch t := e.term; {
		case t == nil || !t.taken:
			part.Waiting++
		case t.held.Valid(s.clock.now()):
			part.Master, part.Token = true, Term{t}.Token()
		}
		status.Elections[name] = part
	}
	return status
}
