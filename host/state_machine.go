package host

import (
	"io"

	"veche/internal/consensus/replica"
	"veche/raft"
)

// Entry is a committed command.
type Entry struct {
	Index raft.Index // grows from one command to the next, with gaps
	Term  raft.Term  // in which a leader appended it
	Data  []byte     // must not be changed; who keeps a part of it keeps all of it in memory
	// Asked means that the proposer waits on this member. Otherwise the value that Apply
	// returns is discarded, and an expensive one need not be computed.
	Asked bool
}

// StateMachine is what a group replicates: any state that only commands change. Every
// member applies the same commands in the same order, and must reach the same state:
//
// Determinism. The effect and the value of Apply may depend only on the state and the
// command, not on a clock, a random number, the order of a map, a local file, or the build.
// If a command needs a time or a random number, its proposer must put it into the command.
// An invalid command must change nothing, on every member: Apply reports it in the value it
// returns, and never panics.
//
// Concurrency. Apply, Snapshot and Restore are called one at a time, and never while a
// reader runs; see Host.Read and Host.View, whose readers may run in parallel. Only the
// function that Snapshot returned runs concurrently with all of these, in another
// goroutine.
//
// Exactly once. A command that was sent again, because a leader crashed with it, reaches
// Apply once. After a restart the machine begins empty, gets the latest snapshot, and then
// the commands after it again; so it must keep nothing outside of itself.
type StateMachine interface {
	// Apply applies a committed command, and returns the value that its proposer gets in
	// Result.Value.
	Apply(Entry) any
	// Snapshot captures the current state. It must be quick, since nothing is applied
	// meanwhile: use copy-on-write, or copy a small state. The function it returns writes
	// the captured state, at most once, while Apply continues. It must return an error from
	// w unchanged; the Host uses one to stop it. Machines with the same state must write
	// the same bytes.
	Snapshot() func(w io.Writer) error
	// Digest returns a checksum of the whole state, which the members compare: equal for
	// equal states, however they came about, and different for different ones as far as 64
	// bits allow. It is called after every command, so Apply must keep it up to date and
	// Restore must compute it again. A machine without a digest returns 0; then only the
	// logs are compared. A version of the program that computes the digest differently must
	// return 0 until all members run it.
	Digest() uint64
	// Restore replaces the whole state with what a snapshot's function wrote, which r
	// returns up to its end. An error, from r or from the machine itself, stops this
	// server, since half a state must not be served. Restore is called before the first
	// Apply after a start, and again if this member has fallen so far behind that the
	// leader sends a snapshot instead of entries.
	Restore(r io.Reader) error
}

// Tidier is a StateMachine that puts off some of its work, such as freeing memory.
type Tidier interface {
	StateMachine
	// Tidy does a part of the work, and reports whether there is more. It is called when no
	// command waits, and never while another method or a reader runs; so it must be quick. It
	// must change nothing that the other methods return or write, since the members are not
	// equally far with it.
	Tidy() bool
}

// Leveler is a StateMachine with commands that earlier releases of Veche cannot apply.
type Leveler interface {
	StateMachine
	// CommandLevel returns the feature level that a program needs to apply a command. Until
	// all members have it, the command is refused with an ErrLevel that names them. It is
	// called concurrently with the other methods, and must depend on the command alone.
	CommandLevel(command []byte) raft.Level
}

// Halter is a StateMachine that may meet a command which other members can apply and it
// cannot, such as one of a later version of the program.
type Halter interface {
	StateMachine
	// Halted is called after each Apply. An error stops the Host before it applies another
	// command or saves a snapshot, so that the next start meets the same command again.
	Halted() error
}

// machine is a StateMachine as package replica calls it.
type machine struct{ StateMachine }

func (m machine) Apply(e replica.Entry) any { return m.StateMachine.Apply(Entry(e)) }

// FirstCommand returns the data of an entry with a command, stamped as the first one of a
// member's boot. It is for logs that are written before their Host runs.
func FirstCommand(member raft.NodeID, boot raft.Boot, command []byte) []byte {
	return replica.FirstCommand(member, boot, command)
}

// Command returns the command in the data of a command entry. It fails if no Host of this
// version wrote the entry.
func Command(data []byte) ([]byte, error) { return replica.Command(data) }
