package election

import "slices"

// The oldest key stays the master. So a preferred candidate gets ahead only if the others make way:
//
//  1. It asks to preempt, by writing its key again. That proves that it lives.
//  2. Less preferred candidates that wait before it see that request, and queue again.
//  3. Once it is second, it asks again. The master sees that, and stops its own term.
//
// A steward never defers its reaction to such a request, and never writes another's key. One that is lost or ignored
// therefore costs only time, and is repeated after ever longer pauses.

// ground is why a candidate may ask to preempt.
type ground uint8

const (
	noGround   ground = iota
	byPriority        // it outranks a candidate that can make way for it
	// all before it spread and have its priority, so it may ask to preempt if it has fewer terms; see spread.go
	byLoad
)

// groundAt returns the ground of the candidate at a place. A master does not give way while another
// candidate is between them, since that one would be elected.
func groundAt(queue []Candidate, at int) ground {
	own := RankOf(queue[at].Key)
	level := own.Spread && at > 0
	for place, c := range queue[:at] {
		r := RankOf(c.Key)
		if r.Ranked && r.Priority < own.Priority && (place > 0 || at == 1) {
			return byPriority
		}
		level = level && r == own
	}
	if level {
		return byLoad
	}
	return noGround
}

// standing is where the key of a ranked entry is, and its requests to preempt.
type standing struct {
	place  int    // in the queue that was seen last; 0 also if the key is not in it
	ground ground // of the own key
	asked  ground // of the second key, if that has asked to preempt since the last step

	preempting  bool // a request to preempt is under way
	far         bool // the latest one was made from beyond the second place
	pause, next Time // until it may ask again
}

// hear records a queue in which the own key is at a place, or -1, and makes way for those that have asked to preempt.
func (e *entry) hear(queue []Candidate, at int) {
	k, before := &e.key, e.queue
	if len(before) < 2 || len(queue) < 2 || before[1].Token != queue[1].Token {
		k.asked = noGround
	}
	k.hearMove(before, queue)
	e.queue, k.place, k.ground = queue, max(at, 0), noGround
	if at < 0 || !e.rank.Ranked {
		return
	}
	k.ground = groundAt(queue, at)
	for i := at + 1; i < len(queue); i++ {
		if !hasAskedToPreempt(before, queue[i]) {
			continue
		}
		switch g := groundAt(queue, i); {
		case at == 0 && i == 1:
			k.asked = g
		case at > 0 && (g == byLoad || (g == byPriority && RankOf(queue[i].Key).Priority > e.rank.Priority)):
			k.spent = max(k.spent, queue[at].Token)
		}
	}
}

// hasAskedToPreempt reports whether a key was written again since an earlier state of its queue.
func hasAskedToPreempt(before []Candidate, c Candidate) bool {
	return c.Version > 1 && !slices.ContainsFunc(before, func(b Candidate) bool { return b.Token == c.Token && b.Version == c.Version })
}

// A yield is a term that was stopped for a preferred candidate.
type yield struct {
	election string
	at       Time
	priority int64 // of that candidate; -1 if it was preferred for its load
}

// givesWay reports whether a master stops its term for the second candidate. It does so only a few times,
// so that a candidate that keeps crashing cannot keep ending its terms. Its mended version, with a higher priority, still takes over.
func (s *Steward) givesWay(now Time, e *entry) bool {
	if e.key.asked == noGround || !e.leads() || s.cfg.Firm {
		return false
	}
	if e.key.asked == byLoad && s.board == nil && !s.loads().uneven(share{s.sets[e.name], s.lease.id}, e.queue[1].Lease) {
		return false
	}
	s.yields = slices.DeleteFunc(s.yields, func(y yield) bool { return now >= y.at+YieldsPeriod })
	all, alike, priority := 0, 0, RankOf(e.queue[1].Key).Priority
	if e.key.asked == byLoad {
		priority = -1
	}
	for _, y := range s.yields {
		if y.election != e.name {
			continue
		}
		if all++; priority >= 0 && y.priority >= priority {
			alike++
		}
	}
	if all >= YieldsMax || alike >= YieldsAlikeMax {
		s.notify(Notice{Kind: Stayed, Election: e.name, Token: e.term.token})
		return false
	}
	s.yields = append(s.yields, yield{e.name, now, priority})
	return true
}

// waits reports whether an entry's key is known to be in its queue, and is meant to stay there.
func (e *entry) waits() bool {
	token := e.key.token()
	return e.role == candidate && e.term == nil && token == e.key.seen.Token && token > e.key.spent
}

// stepPreemptRequests asks to preempt wherever this steward is preferred. That depends on all entries, and can wait a
// little.
func (s *Steward) stepPreemptRequests(now Time) {
	if s.claim.entry == nil && !s.due(now, s.preemptRequestsAt) {
		return
	}
	s.preemptRequestsAt = now + restAfterWalk(s.entries.len())
	spreads := false
	for _, e := range s.entries.all() {
		switch k := &e.key; {
		case k.ground == byLoad:
			spreads = true
		case k.ground == byPriority:
			s.preempt(now, e)
		case k.seen.Token != 0:
			k.pause, k.next = 0, 0
		}
	}
	if s.board == nil {
		s.stepSpread(now, spreads)
	}
}

// preempt sends a request to preempt if one is due. It vouches for the application too, so that must have just asked.
func (s *Steward) preempt(now Time, e *entry) {
	k := &e.key
	switch {
	case k.preempting || !e.waits() || s.ending(now) || (!s.cfg.Command && now > s.asked+2*s.cfg.AskEvery()):
		return
	case k.far && k.place == 1:
	case s.due(now, k.next):
		k.pause = max(s.cfg.TTL/2, min(2*k.pause, preemptPauseMax))
	default:
		return
	}
	k.preempting, k.far, k.next = true, k.place > 1, now+k.pause
	s.request(Request{Kind: Preempt, Lease: s.lease.id, Election: e.name, Value: e.value, Rank: e.rank,
		Token: k.seen.Token})
}
