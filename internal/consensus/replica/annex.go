package replica

import (
	"bufio"
	"io"

	"veche/raft"
	"veche/wal"
)

// An Annex holds a part of a state machine's data on disk, beside the snapshot files. These refer to it, so that a
// snapshot does not rewrite all data.
//
// A member that has received such a file requests what its own Annex lacks as if that followed the
// end of the file. Only when all that is durable does the file become a snapshot.
type Annex interface {
	// Checkpoint replaces StateMachine.Snapshot for the files of this member. Its function makes
	// durable what it refers to. floor is that of the configuration.
	Checkpoint(floor raft.Level) func(io.Writer) error
	// Due is called after entries were applied, and reports once that a snapshot is worth its cost.
	Due(floor raft.Level) bool

	// Lacking reads the state in a received file. It returns nil if that does not refer to an Annex. It
	// is called by the Keeper, like Lend. Its error is an Overflow if the disk is too full to restore the state.
	Lacking(state io.Reader, own Outgoing) (Borrower, error)
	// Lend keeps all that the existing files refer to, until the Lender is released or has kept it for too long.
	Lend() Lender
}

// Outgoing is the state of a member that a received file will replace. It may have data that are damaged on the
// sender. An Annex must save those before its Borrower finishes.
type Outgoing struct {
	// View calls a function while no entry is being applied.
	View func(func())
	// Commands returns those in the log. The state machine has applied all earlier ones.
	Commands func() []raft.Entry
}

// An Overflow is how many bytes a restore would move from a file to an Annex that has no room for them.
type Overflow int64

func (o Overflow) Error() string { return errUnfitting.Error() }

// A Borrower receives what an Annex lacks, as a stream of bytes.
type Borrower interface {
	// Size returns the length of the stream, and Request what a Lender needs to read a part of it. The
	// Loop calls them in parallel with the other methods.
	Size() uint64
	Request(offset uint64, length uint32) []byte
	// Write verifies and stores the next bytes.
	Write(data []byte) error
	// Finish makes the whole stream durable.
	Finish() error
	// Partial reports whether the Annex lacks more than this stream. Then Lacking is called again after Finish.
	Partial() bool
}

// A Lender reads from an Annex for peers.
type Lender interface {
	// Read returns length bytes for a Borrower's request.
	Read(request []byte, length int) ([]byte, error)
	Release()
}

// StateIn returns the state machine's bytes in a snapshot file or a backup.
func StateIn(file io.Reader) (io.Reader, error) {
	in := bufio.NewReaderSize(file, snapshotPiece)
	_, err := readHead(in)
	return in, err
}

// lacking returns what an Annex lacks for a file that has arrived completely, or nil.
func lacking(a Annex, r *wal.SnapshotReceiver, own Outgoing) (Borrower, error) {
	file, err := r.Open()
	if err != nil {
		return nil, err
	}
	defer file.Close()
	state, err := StateIn(file)
	if err != nil {
		return nil, nil //nolint:nilerr // restoring it reports the error
	}
	return a.Lacking(state, own)
}
