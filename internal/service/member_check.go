package service

import (
	"slices"

	"veche/internal/service/api"
	"veche/internal/sys/endpoint"
	"veche/raft"
)

// checkChanges returns the error for changes that the configuration does not allow.
// The core decides in the end. asked is the request that the changes come from.
func checkChanges(c *raft.Configuration, changes []raft.Change, asked *api.ChangeRequest) error {
	learners := len(c.Learners)
	for k := range changes {
		ch := &changes[k]
		now, known := c.Member(ch.Member.ID)
		switch ch.Kind {
		case raft.ChangeAddLearner, raft.ChangeAddVoter:
			if known || wasRemoved(c, ch.Member.ID) {
				return ErrMemberExists
			}
			if learners++; learners > LearnersMax {
				return ErrTooManyLearners
			}
		case raft.ChangePromote:
			switch {
			case !known:
				return ErrMemberNotFound
			case !slices.Contains(c.Learners, now.ID):
				return ErrNotLearner
			}
		case raft.ChangeSkip:
			continue // only the core knows which entry it waits for
		default:
			if !known {
				return ErrMemberNotFound
			}
		}
		if err := checkUnique(c, &ch.Member, raft.NodeID(asked.Changes[k].Replaces)); err != nil {
			return err
		}
	}
	if voters, _ := votersAfter(c, changes); len(voters) == 0 {
		return ErrNotEnoughStarted
	}
	return nil
}

// checkUnique refuses an address or a name that another member has, unless m replaces
// that one: a server that lost its disk comes back as a new member with the same name
// and address.
func checkUnique(c *raft.Configuration, m *raft.Member, replaced raft.NodeID) error {
	for k := range c.Members {
		o := &c.Members[k]
		switch {
		case o.ID == m.ID, o.ID == replaced:
		case endpoint.Overlap(o.PeerAddr, m.PeerAddr):
			return ErrPeerExists
		case m.Name != "" && o.Name == m.Name:
			return RefusedError("another member is named " + api.CleanName(m.Name) + "; choose another name, or remove that member first")
		}
	}
	return nil
}

// renames reports whether changes give another name to a member that has started. Its certificate
// would then be that of a stranger, or of the member that has its name next.
func renames(c *raft.Configuration, changes []raft.Change) bool {
	return slices.ContainsFunc(changes, func(ch raft.Change) bool {
		now, _ := c.Member(ch.Member.ID)
		return ch.Kind == raft.ChangeUpdate && now.Incarnation != 0 && now.Name != "" && ch.Member.Name != "" && ch.Member.Name != now.Name
	})
}

// allApplied reports whether all changes are in effect in a configuration.
func allApplied(c *raft.Configuration, changes []raft.Change) bool {
	for k := range changes {
		if !applied(c, &changes[k]) {
			return false
		}
	}
	return true
}

func applied(c *raft.Configuration, ch *raft.Change) bool {
	m, known := c.Member(ch.Member.ID)
	want := &ch.Member
	same := func(now, wanted string) bool { return wanted == "" || now == wanted }
	switch ch.Kind {
	case raft.ChangeSkip:
		return slices.Contains(c.Skipped, ch.Index)
	case raft.ChangeAddLearner, raft.ChangeAddVoter:
		return known && m.PeerAddr == want.PeerAddr
	case raft.ChangePromote:
		return known && slices.Contains(c.Voters, m.ID)
	case raft.ChangeDemote:
		return known && !slices.Contains(c.Voters, m.ID) && !slices.Contains(c.Outgoing, m.ID)
	case raft.ChangeRemove:
		return !known && wasRemoved(c, want.ID)
	case raft.ChangeUpdate:
		return known && same(m.Name, want.Name) && same(m.PeerAddr, want.PeerAddr) &&
			same(m.ClientAddr, want.ClientAddr) && m.Priority == want.Priority
	}
	return false
}

// wasRemoved reports whether id belongs to a removed member.
func wasRemoved(c *raft.Configuration, id raft.NodeID) bool { return slices.Contains(c.Removed, id) }

// votersAfter returns the voters after changes, and how many of them have ever been
// started.
func votersAfter(c *raft.Configuration, changes []raft.Change) (voters []raft.NodeID, started int) {
	voters = slices.Clone(c.Voters)
	for k := range changes {
		id := changes[k].Member.ID
		switch changes[k].Kind {
		case raft.ChangePromote:
			voters = append(voters, id)
		case raft.ChangeDemote, raft.ChangeRemove:
			voters = slices.DeleteFunc(voters, func(v raft.NodeID) bool { return v == id })
		}
	}
	for _, id := range voters {
		if m, ok := c.Member(id); ok && m.Incarnation != 0 {
			started++
		}
	}
	return voters, started
}

// needsPaused reports whether a majority of the voters after changes would need a member that lacks room. Such a
// member answers the leader, so the core takes it for healthy.
func needsPaused(c *raft.Configuration, changes []raft.Change, space SpaceReport) bool {
	voters, _ := votersAfter(c, changes)
	if len(space.Lacking) == 0 || slices.Equal(voters, c.Voters) || slices.ContainsFunc(changes, func(ch raft.Change) bool { return ch.Force }) {
		return false
	}
	works := func(id raft.NodeID) bool { return !slices.Contains(space.Lacking, id) && !space.Rooms[id].Silent }
	return !(&raft.Configuration{Voters: voters}).Majority(works)
}

// promotes reports whether a change makes a learner a voter.
func promotes(changes []raft.Change) bool {
	return slices.ContainsFunc(changes, func(ch raft.Change) bool { return ch.Kind == raft.ChangePromote })
}

// enoughStarted reports whether a majority of the voters after changes has ever been
// started.
func enoughStarted(c *raft.Configuration, changes []raft.Change) bool {
	voters, started := votersAfter(c, changes)
	return started >= len(voters)/2+1
}

// keepPriorities sets the priority of updates that leave it unchanged, since the core
// records the priority of every update.
func keepPriorities(c *raft.Configuration, q *api.ChangeRequest, changes []raft.Change) {
	for k := range changes {
		if changes[k].Kind != raft.ChangeUpdate || q.Changes[k].Priority != nil {
			continue
		}
		if m, ok := c.Member(changes[k].Member.ID); ok {
			changes[k].Member.Priority = m.Priority
		}
	}
}
