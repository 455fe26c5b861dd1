package replica

import (
	"errors"

	"veche/raft"
)

// An Annex may find that its data are damaged. It then asks the other members for a copy, with messages that the
// Loop only passes on: Effects.Values has those that have arrived, and Inbox.Mended takes those to be sent. The answer
// to a message for the member itself has no Value. Its entries are the commands in the log, which may have a copy too.
//
// A state machine that needs damaged data for a command changes nothing, and returns a *Blockage. The Applier
// then waits before that entry, with all requests still pending. If no copy comes soon, the member pauses: it
// refuses requests, and transfers leadership. It resumes with a copy, or with a snapshot (mend_leap.go).

// A Blockage is the value of a command that a state machine could not apply yet.
type Blockage struct {
	// GiveUp means that the member is to pause instead of waiting.
	GiveUp bool
}

func (*Blockage) Error() string { return "the entry needs a value that is damaged" }

// ErrBlocked is returned by Applier.Apply for a batch that it has applied only in part. The same batch must be
// applied again, after a Mending has asked for that.
var ErrBlocked = errors.New("the batch waits for a damaged value")

// A Repairer repairs an Annex. It belongs to one goroutine, which need not be the Loop's or the Applier's.
type Repairer interface {
	Mend(MendInput) Mending
}

// MendInput is what a Repairer acts on.
type MendInput struct {
	Now      raft.Time
	Status   *raft.Status
	Received []raft.Message // from Effects.Values
	// View calls a function while no entry is being applied.
	View func(func())
}

// A Mending is what is to be done for a Repairer.
type Mending struct {
	Send     []raft.Message // for Inbox.Mended; they have only To and Value
	Commands [][]byte       // to be proposed; the Repairer repeats them if they have no effect
	Skip     raft.Index     // if not 0, an entry that no member can apply; see SkipBlocked
	Retry    bool           // a blocked batch is to be applied again
	Snapshot bool           // the log and the latest snapshot are to be scrubbed
	Notes    []MendNote
	Wake     raft.Time // when to call Mend again, if nothing happens before
}

// A MendNote is a line for the log.
type MendNote struct {
	Grave   bool // the operator has to act
	Text    string
	Details []any // pairs of a name and a value
}

// SkipBlocked returns the change for Mending.Skip.
func SkipBlocked(i raft.Index) []raft.Change {
	return []raft.Change{{Kind: raft.ChangeSkip, Index: i, Blocked: true}}
}

// Mended notes the messages of a Mending.
func (b *Inbox) Mended(group raft.GroupID, send []raft.Message) {
	for _, m := range send {
		m.Group, m.Kind = group, raft.KindValue
		b.mended = append(b.mended, m)
	}
}

// SnapshotDamaged notes that the latest snapshot file cannot be read. The group replaces it.
func (b *Inbox) SnapshotDamaged(group raft.GroupID) { b.damaged = append(b.damaged, group) }

func (l *Loop) deliverMended(out *Effects) {
	for _, m := range l.mended {
		switch g := l.group(m.Group); {
		case g == nil:
		case m.To == g.self:
			g.loading.mend = true
		case g.cfg.Raft.Level >= raft.LevelRoom:
			g.send(m.To, m, out)
		}
	}
	for _, id := range l.damaged {
		if g := l.group(id); g != nil {
			g.trigger.want()
		}
	}
}

// commandsIn returns the commands among some entries, without their stamps.
func commandsIn(entries []raft.Entry) (commands []raft.Entry) {
	for _, e := range entries {
		if _, command, err := splitStamp(e.Data); e.Kind == raft.EntryCommand && err == nil {
			commands = append(commands, raft.Entry{Data: command})
		}
	}
	return commands
}

// receiveValue passes on a message for the Repairer, if a member has sent it.
func (g *Group) receiveValue(m *raft.Message, out *Effects) {
	if g.cfg.Annex == nil || m.From == g.self || !g.member(m.From) {
		g.ignored++
		return
	}
	out.Values = append(out.Values, *m)
}
