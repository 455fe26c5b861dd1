package witness

import "veche/internal/rules/founding/diskless"

// CoveredUntil returns until when the member of the present Seat may serve.
func (n *Node) CoveredUntil() Time {
	until := n.cover.Until(n.own.Timeout)
	if n.taken {
		return min(until, n.readSent) // the other election has a master, so the cluster stops, and writes nothing
	}
	return until
}

// Inherit records the cover in the answer to a Status that was made at the time asked.
func (n *Node) Inherit(asked Time, c *Status) {
	if p := c.Pod; p != nil && p.RenewalAge != nil && p.Epoch == n.known.Epoch {
		n.cover.Heard(asked, *p.RenewalAge)
	}
}

// renewalAge returns PodStatus.RenewalAge for an answer that was held for some time.
func (n *Node) renewalAge(now, held Time) *Time {
	if n.cover.Renewed == 0 {
		return nil
	}
	return new(n.cover.Age(now, held))
}

// Held corrects an answer that was held for some time, so that the other candidate loses little cover.
func (n *Node) Held(now, held Time, answer *Status) {
	if answer.Pod != nil {
		answer.Pod.RenewalAge = n.renewalAge(now, held)
	}
}

// lags reports whether the candidate of a Status has missed more than a second or two of cover.
func (n *Node) lags(now Time, p *diskless.PodStatus) bool {
	own := n.renewalAge(now, 0)
	switch {
	case own == nil:
		return false
	case p.RenewalAge == nil:
		return true
	}
	return *p.RenewalAge-*own > renewEvery+lateAfter
}
