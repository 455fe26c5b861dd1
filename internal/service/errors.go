package service

import (
	"context"
	"errors"
	"slices"

	"veche/host"
	"veche/internal/state/store"
	"veche/internal/state/values"
)

// Errors of requests, beside those of host and store.
var (
	ErrCanceled = errors.New("the client has canceled the request")
	ErrTimeout  = errors.New("the request has timed out")
	// ErrNoLeaderInTime is host.ErrNoLeader for a read that has no time left to be repeated.
	ErrNoLeaderInTime = errors.New("there was no leader before the deadline")
	ErrBusy           = errors.New("the deadline passed while the state machine was busy; a write may still succeed")
	ErrPanic          = errors.New("the request hit a bug; the server's log has the details")
	// ErrResultDropped is returned for a write that has succeeded.
	ErrResultDropped = errors.New("there is no memory for the result of the write")
	// ErrClaimLost is returned if the key of a claim was deleted.
	ErrClaimLost = errors.New("the key in the queue was deleted")
)

// Errors of changes of the membership, and of transfers of leadership.
var (
	ErrFollower         = errors.New("this member does not lead")
	ErrMemberExists     = errors.New("a member has or had that id")
	ErrMemberNotFound   = errors.New("there is no such member")
	ErrPeerExists       = errors.New("another member has that peer address")
	ErrTooManyLearners  = errors.New("the cluster has too many learners")
	ErrNotLearner       = errors.New("the member is not a learner")
	ErrLearnerNotReady  = errors.New("the learner has not caught up")
	ErrUnhealthy        = errors.New("too few voters answer")
	ErrNotEnoughStarted = errors.New("too few voters have been started")
	ErrBadTransferee    = errors.New("only a voter can lead")
	ErrConnectionLost   = errors.New("the leader did not answer, and may have transferred its leadership")
	ErrJointLevel       = errors.New("a member's program is too old for several changes at a time; upgrade it, or change one member after the other")
	// ErrNoReply is returned if the outcome of a request is unknown because no answer
	// arrived.
	ErrNoReply = errors.New("the leader did not answer")
)

// An InvalidError says what is wrong with a request.
type InvalidError string

func (e InvalidError) Error() string { return string(e) }

// A RefusedError says why the state of the cluster does not allow a request.
type RefusedError string

func (e RefusedError) Error() string { return string(e) }

// temporary reports whether a request may succeed if it is repeated.
func temporary(err error) bool {
	_, held := errors.AsType[*host.HeldError](err)
	_, damaged := errors.AsType[*values.DamageError](err)
	_, away := errors.AsType[*AwayError](err)
	return held || away || damaged || slices.ContainsFunc(temporaryErrors, func(e error) bool { return errors.Is(err, e) })
}

var temporaryErrors = []error{
	ErrTimeout, context.DeadlineExceeded, store.ErrNoSpace,
	host.ErrNoLeader, host.ErrOverloaded, host.ErrStopped, host.ErrRemoved, host.ErrUnknown, host.ErrLogFull, host.ErrFresh, host.ErrNoRoom,
	host.ErrDeleted,
}
