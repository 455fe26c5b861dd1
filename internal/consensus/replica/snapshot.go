package replica

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"

	"veche/raft"
	"veche/wal"
)

// snapshotVersion is the first byte of every snapshot.
const snapshotVersion = 3

// Errors of snapshots that cannot be used.
var (
	errSnapshotNewer   = errors.New("the snapshot was written by a newer version of this program; update this server")
	errSnapshotOlder   = errors.New("the snapshot was written by an early build, whose snapshots this version cannot read; start with an empty data directory, or continue with that build")
	errSnapshot        = errors.New("the snapshot is damaged")
	errSnapshotBase    = errors.New("the snapshot does not match the index and term in the log")
	errSnapshotMissing = errors.New("the log begins after a snapshot whose file is missing")
)

// captureAt captures the state for a snapshot at base. A snapshot is
//
//	version 1 byte · index · term · digest of the log · session table · the state machine's bytes
func (a *Applier) captureAt(base raft.Base) *Capture {
	if a.captured = base.Index; a.annex != nil {
		return &Capture{Group: a.group, Base: base, Write: a.withHead(a.annex.Checkpoint(a.floor))}
	}
	return &Capture{Group: a.group, Base: base, Write: a.capture()}
}

func (a *Applier) capture() func(io.Writer) error { return a.withHead(a.machine.Snapshot()) }

func (a *Applier) withHead(state func(io.Writer) error) func(io.Writer) error {
	head := a.head()
	return func(w io.Writer) error {
		if _, err := w.Write(head); err != nil {
			return Abandon(state, err)
		}
		return state(w)
	}
}

// Backup captures the state for another cluster. It leaves out the sessions, since no
// command of this cluster reaches that one.
func (a *Applier) Backup() *Capture {
	b := Applier{group: a.group, machine: a.machine, index: a.index, term: a.term}
	return b.captureAt(raft.Base{Index: a.index, Term: a.term, Config: raft.Configuration{Floor: a.floor}})
}

// Restore restores a state machine from the output of a Capture returned by Applier.Backup. It
// reads in to its end.
func Restore(sm StateMachine, base raft.Base, in io.Reader) error {
	a := Applier{machine: sm}
	return a.restore(&base, in)
}

// Head returns what precedes the state machine's bytes in a snapshot at base, for a state that
// comes from no log.
func Head(base raft.Base) []byte {
	a := Applier{index: base.Index, term: base.Term}
	return a.head()
}

func (a *Applier) head() []byte {
	b := []byte{snapshotVersion}
	b = binary.AppendUvarint(b, uint64(a.index))
	b = binary.AppendUvarint(b, uint64(a.term))
	b = binary.AppendUvarint(b, a.log)
	return a.sessions.append(b)
}

// restore replaces the state, the sessions and the digests with those of a snapshot that
// was captured at base. It reads the snapshot to its end, where the reader verifies the
// checksum.
func (a *Applier) restore(base *raft.Base, snapshot io.Reader) error {
	if snapshot == nil {
		return errSnapshotMissing
	}
	in := bufio.NewReaderSize(snapshot, snapshotPiece)
	head, err := readHead(in)
	if err != nil {
		return err
	}
	if head.index != base.Index || head.term != base.Term {
		return errSnapshotBase
	}
	if err := a.machine.Restore(in); err != nil {
		return err
	}
	if _, err := io.Copy(io.Discard, in); err != nil {
		return err
	}
	a.index, a.term, a.log, a.sessions = head.index, head.term, head.log, head.sessions
	a.past, a.floor, a.captured = past{}, base.Config.Floor, base.Index
	a.past.add(a.index, sums{a.log, a.machine.Digest()})
	a.reach(false)
	return nil
}

// snapshotHead is the part of a snapshot before the state machine's bytes.
type snapshotHead struct {
	index    raft.Index
	term     raft.Term
	log      uint64
	sessions sessions
}

func readHead(in *bufio.Reader) (h snapshotHead, err error) {
	s := scanner{in: in}
	version := s.byte()
	switch {
	case s.err == nil && version > snapshotVersion:
		s.err = errSnapshotNewer
	case s.err == nil && version < snapshotVersion:
		s.err = errSnapshotOlder
	}
	h.index, h.term, h.log = raft.Index(s.uvarint()), raft.Term(s.uvarint()), s.uvarint()
	if s.err == nil && (h.index == 0 || h.term == 0) {
		s.err = errSnapshot
	}
	if s.err != nil {
		return snapshotHead{}, s.err
	}
	h.sessions, err = readSessions(&s)
	return h, err
}

// scanner reads varints from a stream. After the first error it returns zeros.
type scanner struct {
	in  *bufio.Reader
	err error
}

func (s *scanner) byte() byte {
	if s.err != nil {
		return 0
	}
	b, err := s.in.ReadByte()
	switch {
	case err == io.EOF:
		s.err = errSnapshot
	case err != nil:
		s.err = err
	}
	return b
}

func (s *scanner) bool() bool {
	v := s.byte()
	if s.err == nil && v > 1 {
		s.err = errSnapshot
	}
	return v == 1
}

func (s *scanner) uvarint() uint64 {
	var b [binary.MaxVarintLen64]byte
	for n := range b {
		if b[n] = s.byte(); b[n] < 0x80 {
			if v, size := binary.Uvarint(b[:n+1]); size > 0 {
				return v
			}
			break
		}
	}
	if s.err == nil {
		s.err = errSnapshot // more than 64 bits
	}
	return 0
}

// Hash returns a hash of the applied index, the session table and the state: equal on all
// members that have applied the same entries. It costs as much as writing a snapshot.
func (a *Applier) Hash() uint64 {
	h := digest(14695981039346656037) // FNV-1a
	_ = a.capture()(&h)               // writing to a digest never fails
	return uint64(h)
}

// digest hashes what is written to it.
type digest uint64

func (d *digest) Write(b []byte) (int, error) {
	h := *d
	for _, c := range b {
		h = (h ^ digest(c)) * 1099511628211
	}
	*d = h
	return len(b), nil
}

// Capture is a captured state, to be saved as a snapshot. Write writes it, in any
// goroutine, and may be called once. After it was saved with Base, call Loop.Snapshotted.
type Capture struct {
	Group raft.GroupID
	Base  raft.Base
	Write func(w io.Writer) error
}

// Save saves the captured state durably as a snapshot file. After an error there is no such
// file. In both cases call Loop.Snapshotted.
func (c *Capture) Save(log *wal.Log) error {
	f, err := log.CreateSnapshot(c.Group, c.Base)
	if err != nil {
		return Abandon(c.Write, err)
	}
	if err := c.Write(f); err != nil {
		f.Abort()
		return err
	}
	return f.Commit()
}
