package host

import (
	"errors"

	"veche/internal/consensus/replica"
	"veche/raft"
)

// Errors of requests. After ErrUnknown, and after the request's own context has ended, a
// command may or may not be applied; after the others it was not, and will not be.
var (
	ErrNoLeader   = replica.ErrNoLeader   // no majority of the members answers
	ErrOverloaded = replica.ErrOverloaded // too many commands wait for a majority
	ErrLogFull    = replica.ErrLogFull    // no newer snapshot could be saved, so the log cannot be cut
	ErrOvertaken  = replica.ErrOvertaken  // a later command of this member was applied first; submit it again
	ErrTooLarge   = replica.ErrTooLarge   // the command is longer than Config.Raft.MaxCommandBytes
	ErrUnknown    = replica.ErrUnknown    // read the data before trying again
	ErrStopped    = replica.ErrStopped    // the Host has stopped; it may also wrap Host.Err
	ErrFresh      = replica.ErrFresh      // the disk was empty at startup, and the cluster is not founded yet
	ErrNoRoom     = replica.ErrNoRoom     // a member of the service has paused, since the store is too large for it
	ErrSkipped    = replica.ErrSkipped    // the command crashed the servers that applied it
)

// ErrDeleted refuses a command or a change, which was not applied. The Host still serves reads and Backup.
var ErrDeleted = errors.New("this member takes no writes, since files of its data directory were deleted or replaced; take a backup before you stop it")

// Errors that stop a Host, as Host.Err returns them.
var (
	ErrRemoved  = replica.ErrRemoved // from the cluster
	ErrOutvoted = errors.New("its data differ from the majority's")
	ErrSpoiled  = errors.New("it must restart from an older snapshot, or from the leader's")
)

// Errors that stop a Host whose data directory cannot take part. The server has made no
// promises based on that directory.
var (
	ErrOtherDisk = errors.New("the cluster knows this server with another data directory")
	ErrNotMember = errors.New("the cluster was founded without this server")
)

// The reasons why a change of the members, or another request that only the leader carries
// out, is refused: a RefusedError wraps one of these, or ErrNoLeader, ErrOverloaded,
// ErrLogFull or ErrRemoved. Nothing was changed.
var (
	ErrNotLeader     = replica.ErrNotLeader     // ask the leader
	ErrNotReady      = replica.ErrNotReady      // the leader cannot do it yet; try again
	ErrChangePending = replica.ErrChangePending // another change of the members is under way
	ErrBadChange     = replica.ErrBadChange     // the configuration does not allow the change
	ErrNewcomer      = replica.ErrNewcomer      // add the members as learners first
	ErrNotCaughtUp   = replica.ErrNotCaughtUp   // the learner's log is too far behind to vote
	ErrTooFewHealthy = replica.ErrTooFewHealthy // too few voters of the new configuration answer
	ErrLevel         = replica.ErrLevel         // a member's program is too old for the change, or for the command; see Leveler
	ErrNotHeld       = replica.ErrNotHeld       // the leader does not wait before that entry
	ErrRefused       = replica.ErrRefused       // for any other reason
)

var errBusy = errors.New("the state machine is busy")

// HeldError is the error of requests while a server waits before a committed entry that
// crashed it each time it was applied. Such a server still votes, and forwards the commands
// of others. A change of kind raft.ChangeSkip makes the cluster skip the entry.
type HeldError struct{ Index raft.Index }

// Error says which entry it is and what to do.
func (e *HeldError) Error() string { return (*replica.HeldError)(e).Error() }

// RefusedError is a definite refusal: nothing was done.
type RefusedError struct {
	Reason raft.Reason
	Leader raft.NodeID // the leader as far as this server knows, or 0
	// Name is the leader's name, or empty if it is unknown.
	Name string
}

// Error says why, what to do, and which member leads.
func (e *RefusedError) Error() string { return (*replica.RefusedError)(e).Error() }

// Unwrap returns the error of this package for the reason.
func (e *RefusedError) Unwrap() error { return (*replica.RefusedError)(e).Unwrap() }

// public returns the error of this package for one of package replica.
func public(err error) error {
	switch e := err.(type) {
	case *replica.HeldError:
		return (*HeldError)(e)
	case *replica.RefusedError:
		return (*RefusedError)(e)
	}
	return err
}
