package format2

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
	"slices"

	"veche/raft"
)

// Hosted reports whether package host has written a group, rather than a program that
// drives package raft itself. snapshot is nil if there is none; nothing of it is consumed.
func Hosted(r *raft.Restored, snapshot *bufio.Reader) bool {
	if snapshot != nil {
		want := snapshotFront(1, &r.Snapshot)
		got, _ := snapshot.Peek(len(want)) // the next read fails likewise
		return bytes.Equal(got, want)
	}
	return !slices.ContainsFunc(r.Entries, func(e raft.Entry) bool {
		_, _, ok := splitStamp(e.Data)
		return e.Kind == raft.EntryCommand && !ok
	})
}

// ConvertHosted converts the entries of a group for which Hosted is true. It reads snapshot
// up to the state machine's bytes, and returns what precedes them in format 3.
//
// Release 0ad6395 applied a member's commands in any order, and also after its removal;
// today's applier would drop those. So repeats are found here, by the old rules, and become
// no-ops, and all other commands get stamps that the applier accepts. The log is cut at the
// snapshot, since it is not known which commands before that were repeats.
func ConvertHosted(r *raft.Restored, snapshot *bufio.Reader) (head []byte, err error) {
	applied, config := sessions{}, r.Snapshot.Config
	if snapshot != nil {
		if _, err := snapshot.Discard(len(snapshotFront(1, &r.Snapshot))); err != nil {
			return nil, err
		}
		if err := applied.read(snapshot); err != nil {
			return nil, err
		}
		head, r.Cut = snapshotHead(&r.Snapshot), r.Snapshot
	}
	var entries []raft.Entry
	for _, e := range r.Entries {
		if e.Index <= r.Snapshot.Index {
			continue
		}
		switch s, command, ok := splitStamp(e.Data); {
		case e.Kind == raft.EntryConfig:
			if err := raft.DecodeConfiguration(e.Data, &config); err != nil {
				return nil, err
			}
		case e.Kind == raft.EntryCommand && !ok:
			return nil, ErrMalformed
		case e.Kind == raft.EntryCommand && applied.admit(s):
			if _, member := config.Member(s.member); !member && len(config.Members) > 0 {
				s.member = config.Members[0].ID
			}
			e.Data = append(appendNumbers([]byte{1}, uint64(s.member), uint64(Boot), uint64(e.Index)), command...)
		default:
			e.Kind, e.Data = raft.EntryNoop, []byte(Noop)
		}
		entries = append(entries, e)
	}
	r.Entries = entries
	return head, nil
}

// snapshotFront returns what a snapshot of package host begins with.
func snapshotFront(version byte, at *raft.Base) []byte {
	return appendNumbers([]byte{version}, uint64(at.Index), uint64(at.Term))
}

// snapshotHead returns a head of format 3 with an empty session for each member. No command
// of the old release is sent again, since all its processes have ended.
func snapshotHead(at *raft.Base) []byte {
	const fixed = 1
	b := appendNumbers(snapshotFront(3, at), LogDigest, fixed, uint64(len(at.Config.Members)))
	for _, m := range at.Config.Members {
		b = appendNumbers(b, uint64(m.ID), 0, 0, 0) // left, boot, sequence
	}
	return b
}

func appendNumbers(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

// stamp identifies a command. Its sender had given up all commands before low.
type stamp struct {
	member         raft.NodeID
	boot, seq, low uint64
}

func splitStamp(data []byte) (s stamp, command []byte, ok bool) {
	d := decoder{b: data}
	d.require(d.byte() == 1) // the version
	s = stamp{member: raft.NodeID(d.number()), boot: d.number(), seq: d.number(), low: d.number()}
	s.seq += s.low
	ok = d.require(s.member != 0 && s.boot != 0 && s.low != 0 && s.seq >= s.low)
	return s, d.b, ok
}

// sessions are the commands that were applied, of the latest boot of each member.
type sessions map[raft.NodeID]*session

type session struct {
	boot, low uint64
	applied   map[uint64]bool
}

// admit reports whether the release applied the command with this stamp, and records it.
func (t sessions) admit(s stamp) bool {
	row := t[s.member]
	switch {
	case row == nil || s.boot > row.boot:
		row = &session{boot: s.boot, applied: map[uint64]bool{}}
		t[s.member] = row
	case s.boot < row.boot:
		return false
	}
	if row.low = max(row.low, s.low); s.seq < row.low || row.applied[s.seq] {
		return false
	}
	row.applied[s.seq] = true
	return true
}

// read adds the table of a snapshot.
func (t sessions) read(in io.ByteReader) (err error) {
	number := func() (n uint64) {
		if err == nil {
			n, err = binary.ReadUvarint(in)
		}
		return n
	}
	for rows := number(); rows > 0 && err == nil; rows-- {
		member := raft.NodeID(number())
		row := &session{boot: number(), low: number(), applied: map[uint64]bool{}}
		t[member] = row
		for n, seq := number(), row.low; n > 0 && err == nil; n, seq = n-1, seq+1 {
			seq += number()
			row.applied[seq] = true
		}
	}
	if err == io.EOF {
		return ErrMalformed
	}
	return err
}
