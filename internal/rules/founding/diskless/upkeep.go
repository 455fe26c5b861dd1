package diskless

import (
	"cmp"
	"slices"

	"veche/raft"
)

// A sitter is a member, as its leader sees it.
type sitter struct {
	id          raft.NodeID
	votes       bool
	caughtUp    bool // a learner that may be promoted
	silent      bool
	overdue     bool // a learner that cannot be starting any more, or a voter that has wanted to leave for successorMax
	desiredRole DesiredRole
	place       Place
	placed      bool // it has told this leader its Place
}

// urgency orders the members by how soon they are to be removed. It is 0 for one that stays.
func (s sitter) urgency() int {
	if s.silent {
		return int(Leave) + 1
	}
	return int(s.desiredRole)
}

// upkeep returns the next change that brings a cluster to size voters which stay, or nil. A voter is replaced by
// one change, once its successor has caught up as a learner. Only if mayShrink is it removed without a successor.
// A silent learner may be dead or on a slow disk. So it stays while a voter is needed, and a further one is added.
// Safety does not rest on this rule, since Raft makes every change safe.
func upkeep(members []sitter, spares []raft.Member, size int, mayShrink bool) []raft.Change {
	var voters, learners, late, useless []sitter
	staying := 0
	for _, s := range members {
		switch {
		case s.votes:
			voters, staying = append(voters, s), staying+rank(s.urgency() == 0)
		case s.urgency() == 0:
			learners = append(learners, s)
		case s.desiredRole == Stay && !s.overdue:
			late = append(late, s)
		default:
			useless = append(useless, s)
		}
	}
	slices.SortStableFunc(voters, func(a, b sitter) int { return cmp.Compare(b.urgency(), a.urgency()) })
	if len(voters) == 1 && staying+len(learners)+len(late)+len(spares) < min(size, 3) {
		size = 1 // of two voters, the loss of either would be fatal
	}
	need := max(size-staying, 0)
	ready := slices.DeleteFunc(slices.Clone(learners), func(s sitter) bool { return !s.caughtUp })
	ready = ready[:min(need, len(ready))]
	surplus := voters[:max(0, len(voters)+len(ready)-size)]
	leaves := slices.ContainsFunc(voters, func(s sitter) bool { return s.desiredRole == Leave })
	hurries := slices.ContainsFunc(voters, func(s sitter) bool { return s.overdue })

	switch {
	case len(useless) > 0:
		return changes(raft.ChangeRemove, useless)
	case len(ready) > 0 || len(surplus) > 0:
		return append(changes(raft.ChangePromote, ready), changes(raft.ChangeRemove, surplus)...)
	case need > len(learners) && len(spares) > 0:
		var add []raft.Change
		for _, m := range spares[:min(need-len(learners), len(spares))] {
			add = append(add, raft.Change{Kind: raft.ChangeAddLearner, Member: m})
		}
		return add
	case need == 0 && len(learners)+len(late) > 0 && mayShrink: // a new leader may yet learn that a vote is moving
		return changes(raft.ChangeRemove, append(learners, late...))
	case len(learners) > 0 && !hurries || !mayShrink:
		return nil
	case leaves && len(voters) > 1, voters[0].silent && len(voters) > 3: // of three, a silent one does no harm, and may return
		return changes(raft.ChangeRemove, voters[:1])
	}
	return nil
}

func changes(kind raft.ChangeKind, members []sitter) (all []raft.Change) {
	for _, s := range members {
		all = append(all, raft.Change{Kind: kind, Member: raft.Member{ID: s.id}})
	}
	return all
}

// sizeAmong returns how many of some candidates are to vote.
func (p Policy) sizeAmong(candidates int) int {
	if candidates == 2 && p.Pairs {
		return 2
	}
	return p.Size
}
