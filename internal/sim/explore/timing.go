package explore

import "veche/raft"

// In a scope with Timing, voters promise while their timeouts move and they restart with other
// settings. Each server is held to what it has told: until a promise ends on its own clock, it
// votes in no later term, not even for itself. A restart takes no time, which is the worst case.

// slowTimeout is the timeout of a leader that has measured long delays.
const slowTimeout = 4 * raft.DefaultElectionMin

// settings are those of a server's process.
type settings uint8

const (
	adaptive   settings = iota // as at the first start
	shortFixed                 // a third of the default timeout
	noPromises
	allSettings
)

// settingsShift is the position of the settings in the argument of inCrash.
const settingsShift = 8

func (k settings) String() string {
	return [...]string{"", ", and restart it with a short timeout", ", and restart it without leases"}[k]
}

func (k settings) set(c *raft.Config) {
	c.LeaseReads = k != noPromises
	switch k {
	case adaptive:
		c.TimeoutLimit = slowTimeout
	case shortFixed:
		c.ElectionMin, c.ElectionMax, c.Heartbeat = raft.DefaultElectionMin/3, raft.DefaultElectionMax/3, raft.DefaultHeartbeat/3
	}
}

// debt is what a server has promised, in all its processes.
type debt struct {
	term  raft.Term
	until raft.Time
}

// checkPromise records the promise in a message of s, or checks its vote against earlier ones.
// In a reply, Sent is when the request arrived.
func (s *server) checkPromise(m *raft.Message) {
	if p := m.AppendReply.Promise + m.HeartbeatReply.Promise; p > 0 {
		s.owes = debt{m.Term, max(s.owes.until, m.AppendReply.Sent+m.HeartbeatReply.Sent+raft.Time(p))}
	}
	votes := m.VoteReply.Granted && !m.VoteReply.Pre || m.Kind == raft.KindRequestVote && !m.RequestVote.Pre
	if votes && m.Term > s.owes.term && s.clock < s.owes.until {
		s.breaks("promises: a server votes before its promise has ended")
	}
}
