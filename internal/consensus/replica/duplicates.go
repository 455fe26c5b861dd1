package replica

import (
	"cmp"
	"encoding/binary"
	"errors"
	"slices"

	"veche/raft"
)

// sessions records which commands were applied, so that a repeated one is dropped. It is a
// part of the replicated state: every member has the same table at the same index.
//
// The table has a bounded number of rows because they follow the configurations in the log.
// Before the first configuration is applied, the first command of a member creates its row.
// From then on there is a row for each member of the latest configuration, and for each
// member that this configuration removed, since the log may still have commands of it; the
// next configuration drops those. A command without a row is not applied.
//
// No command is applied twice: an id is never used again, so a member whose row was dropped
// never gets another one, and all its commands are refused. And all members decide alike,
// whether they applied the log from its first entry or began with a snapshot: the rows
// depend only on applied entries, and the snapshot contains them. raft.Config.Initial could
// not replace them, since founders and later members are started with different lists.
type sessions struct {
	rows  []session // in increasing order of member
	fixed bool      // a configuration was applied: commands create no rows
}

// session is the last command of a member that was applied. Boot and seq are 0 until there
// is one.
type session struct {
	member raft.NodeID
	left   bool // the latest configuration removed the member
	boot   raft.Boot
	seq    uint64
}

var errSessions = errors.New("the session table in the snapshot is damaged")

// record records the command with this stamp, and reports whether it is to be applied. It
// returns false if that command, or a later one of the same member, was applied before, and
// if the sender is not a member. So the commands of a member are applied in order.
func (t *sessions) record(s stamp) bool {
	row := t.row(s.member)
	if row == nil || row.boot != 0 && (before(uint64(s.boot), uint64(row.boot)) || s.boot == row.boot && s.seq <= row.seq) {
		return false
	}
	row.boot, row.seq = s.boot, s.seq
	return true
}

// before reports whether a is earlier than b in a sequence that may wrap around: every
// number is followed by 2⁶³ later ones, so a forged number cannot be the last.
func before(a, b uint64) bool { return int64(a-b) < 0 }

// of returns a copy of the member's row, or an empty row if there is none.
func (t *sessions) of(id raft.NodeID) session {
	for _, r := range t.rows {
		if r.member == id {
			return r
		}
	}
	return session{}
}

// row returns the member's row. Before a configuration was applied it creates a missing
// one; otherwise it returns nil.
func (t *sessions) row(id raft.NodeID) *session {
	k, found := t.find(id)
	if !found {
		if t.fixed || len(t.rows) == sessionsMax {
			return nil
		}
		t.rows = slices.Insert(t.rows, k, session{member: id})
	}
	return &t.rows[k]
}

func (t *sessions) find(id raft.NodeID) (at int, found bool) {
	return slices.BinarySearchFunc(t.rows, id, func(r session, id raft.NodeID) int { return cmp.Compare(r.member, id) })
}

// follow updates the rows to a configuration that is being applied.
func (t *sessions) follow(c *raft.Configuration) {
	t.fixed = true
	t.rows = slices.DeleteFunc(t.rows, func(r session) bool { return r.left })
	for k := range t.rows {
		_, member := c.Member(t.rows[k].member)
		t.rows[k].left = !member
	}
	for k := range c.Members {
		if at, found := t.find(c.Members[k].ID); !found {
			t.rows = slices.Insert(t.rows, at, session{member: c.Members[k].ID})
		}
	}
}

// append appends the encoded table to b: whether it is fixed, the number of rows, and each
// row.
func (t *sessions) append(b []byte) []byte {
	b = appendBool(b, t.fixed)
	b = binary.AppendUvarint(b, uint64(len(t.rows)))
	for _, r := range t.rows {
		b = appendBool(binary.AppendUvarint(b, uint64(r.member)), r.left)
		b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(r.boot)), r.seq)
	}
	return b
}

func appendBool(b []byte, v bool) []byte {
	if v {
		return append(b, 1)
	}
	return append(b, 0)
}

// readSessions reads a table from s. It fails if the bytes are not a valid table. Memory
// grows only with what is read.
func readSessions(s *scanner) (sessions, error) {
	t := sessions{fixed: s.bool()}
	n := s.uvarint()
	if s.err == nil && n > 2*sessionsMax {
		s.err = errSessions
	}
	for k := uint64(0); k < n && s.err == nil; k++ {
		row := session{member: raft.NodeID(s.uvarint()), left: s.bool(), boot: raft.Boot(s.uvarint()), seq: s.uvarint()}
		unordered := len(t.rows) > 0 && t.rows[len(t.rows)-1].member >= row.member
		if s.err == nil && (unordered || row.member == 0 || (row.boot == 0) != (row.seq == 0)) {
			s.err = errSessions
		}
		t.rows = append(t.rows, row)
	}
	if s.err != nil {
		return sessions{}, s.err
	}
	return t, nil
}
