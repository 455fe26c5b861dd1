package replica

import (
	"slices"

	"veche/raft"
)

// change passes changes of the members to the core, which reports the outcome now or when
// they are committed.
func (l *Loop) change(g *Group, r *Request, changes []raft.Change, now raft.Time, out *Effects) {
	if len(g.changes) >= changesMax {
		end(r, ErrOverloaded, out)
		return
	}
	if r.Term != 0 && r.Term != g.Core().Term() {
		end(r, &RefusedError{Reason: raft.ReasonStaleTerm}, out)
		return
	}
	g.changeTag++
	*r = Request{Waiter: r.Waiter, state: requestAccepted, change: g.changeTag}
	g.changes = append(g.changes, r)
	l.step(g, now, raft.Input{Kind: raft.InputChange, Tag: r.change, Changes: changes}, out)
}

// changed handles the core's outcome of a change. It reports whether a change with that tag
// was pending.
func (g *Group) changed(o *raft.Outcome, out *Effects) bool {
	k := slices.IndexFunc(g.changes, func(r *Request) bool { return r.change == o.Tag })
	if k < 0 {
		return false
	}
	r := g.changes[k]
	g.changes = slices.Delete(g.changes, k, k+1)
	res := Result{Index: o.Index, Term: g.term}
	switch o.Kind {
	case raft.Committed:
	case raft.Rejected:
		res = Result{Err: &RefusedError{Reason: o.Reason, Leader: o.Leader}}
	default: // the leader that appended it was deposed, or a snapshot covers it
		res = Result{Err: ErrUnknown}
	}
	r.state = requestEnded
	out.Done = append(out.Done, Completion{Request: r, Result: res})
	return true
}
