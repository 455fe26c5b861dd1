package witness

import (
	"cmp"
	"slices"

	"veche/internal/rules/founding/diskless"
	"veche/internal/rules/founding/roster"
	"veche/raft"
)

// pledges reports whether the candidate gives up its Seat. That loses the stored values, so it must allow a founding.
// Safety does not rest on this rule.
func (n *Node) pledges(now Time, s *roster.Survey, others []Reply) bool {
	replies := append(slices.Clone(others), Reply{Status: n.Status(now)})
	var willing []raft.NodeID
	hasFounder := false
	for _, r := range replies {
		if p := r.Status.Pod; p != nil {
			hasFounder = hasFounder || p.Reads && r.Status.Fit()
			if p.Willing {
				willing = append(willing, p.ID)
			}
		}
	}
	switch {
	case n.Seat != nil && s.Obstacle().Cause == roster.None:
		return true // the others' ends have already ended the cluster
	case n.mayElect(now, replies), !n.willing(now), !hasFounder:
		return false
	case now-n.survey.asked > 2*answerMax:
		return false // this process has paused, so the others may have answered in vain
	}
	return s.Without(willing).Obstacle().Cause == roster.None
}

// mayElect reports whether a majority has answered, and is to be given time to elect a leader.
func (n *Node) mayElect(now Time, replies []Reply) bool {
	if !diskless.HasMajority(replies, func(_, c *Status) bool { return !c.Unhealthy }) {
		n.survey.met = 0
		return false
	}
	n.survey.met = cmp.Or(n.survey.met, now)
	return now-n.survey.met < diskless.Timeout || diskless.HasMajority(replies, agrees)
}

// agrees reports whether a healthy member has the same voters as another one, in a cluster that has served.
func agrees(own, c *Status) bool {
	return own.IsMember() && !c.Unhealthy && slices.Equal(c.Voters, own.Voters) && slices.Equal(c.Outgoing, own.Outgoing)
}

// willing reports whether the candidate may give up its cluster. A term can outlast any shorter time without a leader.
func (n *Node) willing(now Time) bool {
	return n.Seat != nil && n.reads(now) && now >= n.pledgeAt()
}

func (n *Node) pledgeAt() Time { return n.ledAt + 1000*Time(n.wants) }
