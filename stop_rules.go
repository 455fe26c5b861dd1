package veche

import (
	"cmp"
	"context"
	"slices"
	"time"

	"veche/host"
	verdicts "veche/internal/consensus/progress"
	"veche/raft"
)

// These rules decide whether a job is stopped, and how long the next one waits for it. They read no clock.

// timeToReturn returns how much longer a job may run before it counts as hung. ended is when a planned stop or the
// lease first ended its term, or nil. So one job never holds up the next for longer than jobEndMax, whatever follows.
func timeToReturn(ended *time.Time, now time.Time) time.Duration {
	if ended == nil {
		return jobEndMax
	}
	return max(0, jobEndMax-now.Sub(*ended))
}

// closeWaits reports whether Close waits for the job. err is that of its context when it is called, and own tells
// whether that context comes from the job. A context that is cancelled already is usually that of a signal, which
// asks for the stop, and not for haste.
func closeWaits(err error, own bool) bool {
	return !own && (err == nil || err == context.Canceled)
}

// deposes reports whether a leader gives up leadership to carry out q.
func (q *request) deposes(leader raft.NodeID) bool {
	return !q.newer && q.Add == nil && q.Give != leader && (q.Remove == 0 || q.Remove == leader)
}

// transferRefusal returns why the leader of s cannot hand over to a member, or to any if that is 0. Otherwise it
// returns "".
func transferRefusal(s *host.Status, to raft.NodeID) string {
	switch {
	case len(s.Config.Members) == 1:
		return "the only member can neither hand over nor be removed"
	case to != 0 && !slices.Contains(s.Config.Voters, to):
		return cmp.Or(nameOf(s.Config, to), "the successor") + " does not vote, so it cannot lead"
	case slices.Equal(s.Config.Voters, []raft.NodeID{s.Self}):
		return "no other member votes, so none can take over"
	}
	return verdicts.KeepsLeader(&s.Verdict, &s.Config, to)
}

// hasStored reports whether the leader of s knows that a member has the entry at index on an intact disk.
func hasStored(s *host.Status, id raft.NodeID, index raft.Index) bool {
	return slices.ContainsFunc(s.Peers, func(p raft.PeerStatus) bool {
		return p.ID == id && p.Match >= index && !p.Uncounted
	})
}
