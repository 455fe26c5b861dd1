package witness

import (
	"cmp"
	"slices"

	"veche/internal/rules/founding/diskless"
	"veche/internal/rules/founding/roster"
)

// parting is what a last voter that leaves has learnt from the list of pods.
type parting struct {
	since      Time // of its first survey, or 0
	stays      bool // its pod is not being deleted, and so starts its container again
	successors bool // a pod is starting that is to replace its own
}

// Expects implements diskless.Source. A last voter also waits until it has recorded that it is the last.
func (n *Node) Expects(now Time) bool {
	p := &n.parting
	switch {
	case p.successors:
		return true
	case now-n.readAt > 2*lookEvery:
		return false // the witness does not answer
	case n.unrecorded(now), p.since == 0:
		return true
	}
	return !p.stays && now-p.since < creationMax
}

// noteSuccessors records the survey of a last voter that leaves.
func (n *Node) noteSuccessors(now Time, s *roster.Survey, replies []Reply) {
	own := &n.parting
	own.since = cmp.Or(own.since, now)
	n.pace.quiet = now + min(max(now-own.since, surveyEveryMin), surveyAfter)
	if s.Unlisted {
		return
	}
	own.stays = slices.ContainsFunc(s.Pods, func(p roster.Pod) bool { return p.InstanceID == s.Self && !p.Leaving })
	own.successors = !own.stays && slices.ContainsFunc(s.Pods, func(p roster.Pod) bool {
		switch r := replyAt(replies, p.Addr); {
		case !p.Marked, p.Ended, p.Leaving, n.PeerTable.Unreached[p.Addr] != "":
			return false
		case slices.Contains(s.Foreign, p.Addr), r.Distrusted, r.Status.DesiredRole != diskless.Stay, r.Status.Unhealthy:
			return false
		}
		return p.Machine != "" || now-own.since < schedulingMax // later it may be waiting for this pod's room
	})
}
