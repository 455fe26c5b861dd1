package election

import "veche/internal/rules/drift"

// A restored or recovered cluster may lack the key of a master whose term is still valid. That term ends
// within a TTL of the old cluster's end. So a candidate enters no queue until the new cluster has served
// for a TTL on every clock.

// waitOut records that the cluster has replaced another one, and has served for at least age.
func (s *Steward) waitOut(now, age Time) {
	opens := now + drift.Wait(s.cfg.TTL) - age
	if opens > now && s.opens <= now {
		s.notify(Notice{Kind: Postponed})
	}
	s.opens = max(s.opens, opens)
}

// Opens returns when candidates may enter their queues in a cluster that has replaced another one.
func (s *Steward) Opens() Time { return s.opens }

// mayEnter reports whether an entry need not wait for the terms of an earlier cluster.
func (s *Steward) mayEnter(now Time, e *entry) bool {
	return e.role != candidate || s.due(now, s.opens)
}
