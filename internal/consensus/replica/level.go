package replica

import (
	"strconv"
	"strings"

	"veche/raft"
)

// levelError refuses a command that some members cannot read. It wraps ErrLevel.
type levelError struct {
	level   raft.Level
	members []raft.Member
}

func (e *levelError) Error() string {
	names := make([]string, len(e.members))
	for k, m := range e.members {
		if names[k] = m.Name; m.Name == "" {
			names[k] = m.ID.String()
		}
		if m.Level == 0 {
			names[k] += " (level unknown: start it or remove it)"
		} else {
			names[k] += " (level " + strconv.Itoa(int(m.Level)) + ")"
		}
	}
	return "the request needs feature level " + strconv.Itoa(int(e.level)) + " on every member; upgrade " + strings.Join(names, ", ")
}

func (e *levelError) Unwrap() error { return ErrLevel }

// levelOf returns the level for the stamp of a command, or 0 if every release reads it.
func (g *Group) levelOf(command []byte) raft.Level {
	if g.cfg.Raft.Needs == nil {
		return 0
	}
	if level := g.cfg.Raft.Needs(command); level >= raft.LevelFloor {
		return level
	}
	return 0
}

// levelRefusal returns the error for a command whose level some members lack, or nil if it
// is to be sent. The leader has the latest reports, so it decides, and refused tells whether
// it has. Only a leader that is itself too old is not asked, since it may not answer.
func (g *Group) levelRefusal(r *Request, refused bool) error {
	if g.config.Allows(r.level) {
		return nil
	}
	config := g.core.Status().Config
	leader, _ := config.Member(g.leader)
	oldLeader := g.leader != g.self && leader.Level != 0 && leader.Level < r.level
	if below := config.Below(r.level); len(below) > 0 && !config.Allows(r.level) && (refused || oldLeader) {
		return &levelError{r.level, below}
	}
	return nil
}

// awaitsFloor reports whether the last forwarded command needs a higher floor. The leader may
// put it off, so later commands wait in order not to overtake it.
func (g *Group) awaitsFloor() bool {
	r := g.window.at(g.sentNext - 1)
	return r != nil && g.leader != g.self && !g.config.Allows(r.level)
}

// ownLevelRefusal returns the error for a command whose level this program lacks.
func (g *Group) ownLevelRefusal(level raft.Level) error {
	self, _ := g.config.Member(g.self)
	self.ID, self.Level = g.self, g.cfg.Raft.Level
	return &levelError{level, []raft.Member{self}}
}

// haltError is the error of an entry at which a state machine has halted.
type haltError struct {
	index raft.Index
	cause error
}

func (e *haltError) Error() string {
	return "entry " + strconv.FormatUint(uint64(e.index), 10) + ": " + e.cause.Error()
}

func (e *haltError) Unwrap() error { return e.cause }
