package replica

import (
	"encoding/binary"
	"errors"

	"veche/raft"
)

// stamp identifies a command: the member that accepted it, the boot of that member's
// process, and its sequence number within the boot, from 1.
//
// In an entry the stamp precedes the command:
//
//	version 1 byte · member · boot · sequence   (unsigned varints)
//
// In version 2 a byte with the feature level of the command follows the version. A leader
// below raft.LevelFloor, which would not raise the floor, appends no such command.
type stamp struct {
	member raft.NodeID
	boot   raft.Boot
	seq    uint64
	level  raft.Level // 0 in version 1
}

// The first byte of every command entry.
const (
	stampVersion      = 1
	stampLevelVersion = 2
)

// stampBytesMax is the size of the longest stamp. The level fits, since a sequence number has
// only attemptShift bits.
const stampBytesMax = 1 + 3*binary.MaxVarintLen64

var (
	errStampVersion = errors.New("a command in the log was written by a newer version of this program; update this server")
	errStamp        = errors.New("a command in the log has no readable stamp")
)

// append appends the encoded stamp to b.
func (s stamp) append(b []byte) []byte {
	if s.level == 0 {
		b = append(b, stampVersion)
	} else {
		b = append(b, stampLevelVersion, byte(s.level))
	}
	b = binary.AppendUvarint(b, uint64(s.member))
	b = binary.AppendUvarint(b, uint64(s.boot))
	return binary.AppendUvarint(b, s.seq)
}

// FirstCommand returns the data of an entry with a command, stamped as the first one of a
// member's boot. It is for logs that are written before their Host runs.
func FirstCommand(member raft.NodeID, boot raft.Boot, command []byte) []byte {
	return NthCommand(member, boot, 1, command)
}

// NthCommand is FirstCommand for the command with the sequence number n.
func NthCommand(member raft.NodeID, boot raft.Boot, n uint64, command []byte) []byte {
	return append(stamp{member: member, boot: boot, seq: n}.append(nil), command...)
}

// splitStamp splits the data of an entry into stamp and command. The command is a part of
// data.
func splitStamp(data []byte) (s stamp, command []byte, err error) {
	if len(data) == 0 {
		return stamp{}, nil, errStamp
	}
	r := reader{b: data[1:]}
	if s.level = stampLevel(data); s.level != 0 {
		r.b = data[2:]
	} else if data[0] != stampVersion {
		return stamp{}, nil, errStampVersion
	}
	s.member = raft.NodeID(r.uvarint())
	s.boot = raft.Boot(r.uvarint())
	s.seq = r.uvarint()
	if r.bad || s.member == 0 || s.boot == 0 || s.seq == 0 {
		return stamp{}, nil, errStamp
	}
	return s, r.b, nil
}

// stampLevel returns the level in the stamp of an entry's data, or 0.
func stampLevel(data []byte) raft.Level {
	if len(data) < 2 || data[0] != stampLevelVersion || raft.Level(data[1]) < raft.LevelFloor {
		return 0
	}
	return raft.Level(data[1])
}

// reader reads varints from b. bad is set, and stays set, once one is missing or malformed.
type reader struct {
	b   []byte
	bad bool
}

func (r *reader) uvarint() uint64 {
	v, n := binary.Uvarint(r.b)
	if n <= 0 {
		r.bad = true
		return 0
	}
	r.b = r.b[n:]
	return v
}

// Command returns the command in the data of a command entry. It fails if no Host of this
// version wrote the entry.
func Command(data []byte) ([]byte, error) {
	_, command, err := splitStamp(data)
	return command, err
}
