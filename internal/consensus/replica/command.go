package replica

import (
	"slices"

	"veche/raft"
)

// This file takes the commands of this member's clients from one requestState to the
// next, until their entries are committed; see Group.handEntry for that.

// place is a leader in its term.
type place struct {
	leader raft.NodeID
	term   raft.Term
}

// accept stamps a command and adds it to the window.
func (g *Group) accept(r *Request, out *Effects) {
	s := stamp{member: g.self, boot: g.stamped, seq: g.window.next, level: g.levelOf(r.Command)}
	switch size := len(r.Command) + stampBytesMax; {
	case g.heldAt(r, out):
		return
	case s.level > g.cfg.Raft.Level:
		end(r, g.ownLevelRefusal(s.level), out)
		return
	case size > g.cfg.Raft.MaxCommandBytes:
		end(r, ErrTooLarge, out)
		return
	case g.window.full(size):
		end(r, ErrOverloaded, out)
		return
	}
	*r = Request{Command: r.Command, Waiter: r.Waiter, state: requestAccepted, seq: s.seq, boot: s.boot, level: s.level}
	var room [stampBytesMax]byte
	head := s.append(room[:0])
	r.data = append(append(make([]byte, 0, len(head)+len(r.Command)), head...), r.Command...)
	r.Command = nil
	g.window.add(r)
}

// heldAt ends a request if the state machine waits before an entry (see HeldError and ErrNoRoom), and
// reports whether it does.
func (g *Group) heldAt(r *Request, out *Effects) bool {
	if g.room.out {
		end(r, ErrNoRoom, out)
		return true
	}
	i := g.core.Held()
	if i != 0 {
		end(r, &HeldError{i}, out)
	}
	return i != 0
}

// dueCommands returns the commands to send now, in order: the new ones, or all if the leader
// or the term has changed, or if some may be lost.
func (g *Group) dueCommands(now raft.Time, out *Effects) []*Request {
	w := &g.window
	clear(g.due)
	g.due = g.due[:0]
	if w.count == 0 {
		g.paused, g.retryAt, g.doubt = false, raft.Never, doubt{}
	}
	if g.leader == 0 || w.count == 0 {
		return nil
	}
	switch here := (place{g.leader, g.term}); {
	case here != g.sentTo:
		g.sentTo, g.retry = here, g.core.AnswerTimeout()
		g.sendAll()
	case now >= g.retryAt && g.mayBeUnderWay():
		g.askAboutBatches(now, out)
	case now >= g.retryAt:
		g.retry = min(2*g.retry, retryMax)
		g.sendAll()
	case g.paused:
		return nil
	}
	for g.sentNext = max(g.sentNext, w.low); g.sentNext < w.next && !g.awaitsFloor(); g.sentNext++ {
		if r := w.at(g.sentNext); r != nil {
			if err := g.levelRefusal(r, false); err != nil {
				g.fail(r, err, out)
				continue
			}
			g.due = append(g.due, r)
			g.noteSent(r, now)
		}
	}
	return g.due
}

// sendAll makes all commands due.
func (g *Group) sendAll() {
	g.sentNext, g.sentFirst, g.paused, g.retryAt = g.window.low, true, false, raft.Never
	g.doubt = doubt{}
}

// sendAllSoon makes all commands due in this turn, however large they are.
func (g *Group) sendAllSoon(now raft.Time) { g.retryAt, g.doubt.waited = now, retryMax }

// pause makes all commands due at a time, and none before, so that they keep their order.
func (g *Group) pause(until raft.Time) { g.paused, g.retryAt = true, min(g.retryAt, until) }

// noteSent marks a command that is about to be sent as proposed or forwarded.
func (g *Group) noteSent(r *Request, now raft.Time) {
	if r.state != requestAccepted {
		g.resent++
	}
	r.attempt = max(1, r.attempt+1) // 0 is for changes
	r.copies++
	if g.leader == g.self {
		r.state = requestProposed // the core always reports the outcome
		return
	}
	r.state = requestForwarded
	g.retryAt = min(g.retryAt, now+raft.Time(g.retry))
}

// proposalsOf returns the input of this member's core for the commands.
func (g *Group) proposalsOf(due []*Request) []raft.Proposal {
	clear(g.proposed)
	g.proposed = g.proposed[:0]
	for _, r := range due {
		g.proposed = append(g.proposed, raft.Proposal{Tag: r.tag(), Kind: raft.EntryCommand, Data: r.data})
	}
	return g.proposed
}

// proposedAs returns the command whose latest attempt is the proposal with that tag, or nil.
func (g *Group) proposedAs(tag uint64) *Request {
	r := g.window.at(tag & (1<<attemptShift - 1))
	if r == nil || r.tag() != tag {
		return nil
	}
	return r
}

// refused notes that the latest attempt of r failed. The command is sent again if there is,
// or will be, another leader. It is also if the leader is overloaded, and an earlier copy may
// be in a log; otherwise it ends.
func (g *Group) refused(r *Request, why raft.Reason, now raft.Time, out *Effects) {
	r.state, r.reason = requestRefused, why
	if err := g.levelRefusal(r, why == raft.ReasonLevel); err != nil {
		g.fail(r, err, out)
		return
	}
	switch err := refusal(why); {
	case err == ErrNoLeader: // a heartbeat will name the next one
		g.pause(now + raft.Time(g.cfg.Raft.Heartbeat))
	case err == ErrOverloaded && r.copies > 0:
		g.pause(now + raft.Time(g.retry))
	default:
		g.fail(r, err, out)
	}
}

// refusal returns the error that a client gets for a reason.
func refusal(why raft.Reason) error {
	switch why {
	case raft.ReasonOverloaded:
		return ErrOverloaded
	case raft.ReasonLogFull:
		return ErrLogFull
	case raft.ReasonTooLarge:
		return ErrTooLarge
	}
	return ErrNoLeader
}

// fail ends a command whose entry is not committed here: with ErrUnknown if a copy may be
// in a log, and with err if not.
func (g *Group) fail(r *Request, err error, out *Effects) {
	g.window.remove(r.seq)
	if r.copies > 0 {
		err = ErrUnknown
	}
	end(r, err, out)
}

// cancel ends a pending request.
func (g *Group) cancel(r *Request, out *Effects) {
	switch {
	case r.change != 0: // the core has it
		g.changes = slices.DeleteFunc(g.changes, func(o *Request) bool { return o == r })
		end(r, ErrUnknown, out)
	case r.seq == 0:
		g.reads.forget()
		end(r, g.absence(ErrUnknown), out)
	default:
		g.fail(r, g.absence(refusal(r.reason)), out)
	}
}

// absence returns why there is no leader, or err if there is one.
func (g *Group) absence(err error) error {
	switch {
	case g.leader != 0:
		return err
	case g.standing == raft.Fresh:
		return ErrFresh
	}
	return ErrNoLeader
}
