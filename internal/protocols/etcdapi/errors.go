package etcdapi

import (
	"context"
	"errors"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"golang.org/x/crypto/bcrypt"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"veche/host"
	"veche/internal/service"
	"veche/internal/service/auth"
	"veche/internal/service/listen"
	"veche/internal/service/watch"
	"veche/internal/state/store"
)

// clientErrors maps the errors of service, host and store to those of etcd's API, which clients
// distinguish by their texts.
var clientErrors = []struct{ from, to error }{
	{service.ErrResultDropped, errAnswerDropped},
	{store.ErrKeyEmpty, rpctypes.ErrGRPCEmptyKey},
	{store.ErrKeyNotFound, rpctypes.ErrGRPCKeyNotFound},
	{store.ErrValueProvided, rpctypes.ErrGRPCValueProvided},
	{store.ErrLeaseProvided, rpctypes.ErrGRPCLeaseProvided},
	{store.ErrLeaseNotFound, rpctypes.ErrGRPCLeaseNotFound},
	{store.ErrLeaseExists, rpctypes.ErrGRPCLeaseExist},
	{store.ErrLeaseTTL, rpctypes.ErrGRPCLeaseTTLTooLarge},
	{store.ErrTooManyOps, rpctypes.ErrGRPCTooManyOps},
	{store.ErrDuplicateKey, rpctypes.ErrGRPCDuplicateKey},
	{store.ErrInvalidSortOption, rpctypes.ErrGRPCInvalidSortOption},
	{store.ErrCompacted, rpctypes.ErrGRPCCompacted},
	{store.ErrFutureRevision, rpctypes.ErrGRPCFutureRev},
	{store.ErrNoSpace, rpctypes.ErrGRPCNoSpace},
	{store.ErrUserEmpty, rpctypes.ErrGRPCUserEmpty},
	{store.ErrUserExists, rpctypes.ErrGRPCUserAlreadyExist},
	{store.ErrUserNotFound, rpctypes.ErrGRPCUserNotFound},
	{store.ErrRoleEmpty, rpctypes.ErrGRPCRoleEmpty},
	{store.ErrRoleExists, rpctypes.ErrGRPCRoleAlreadyExist},
	{store.ErrRoleNotFound, rpctypes.ErrGRPCRoleNotFound},
	{store.ErrRoleNotGranted, rpctypes.ErrGRPCRoleNotGranted},
	{store.ErrPermissionNotGranted, rpctypes.ErrGRPCPermissionNotGranted},
	{store.ErrRootUserMissing, rpctypes.ErrGRPCRootUserNotExist},
	{store.ErrRootRoleMissing, rpctypes.ErrGRPCRootRoleNotExist},
	{store.ErrAuthManagement, rpctypes.ErrGRPCInvalidAuthMgmt},
	{store.ErrPermissionDenied, rpctypes.ErrGRPCPermissionDenied},
	{store.ErrInvalidToken, rpctypes.ErrGRPCInvalidAuthToken},
	{auth.ErrNotEnabled, rpctypes.ErrGRPCAuthNotEnabled},
	{auth.ErrLoginFailed, rpctypes.ErrGRPCAuthFailed},
	// etcd passes these three on without a code.
	{auth.ErrNoPassword, status.Error(codes.Unknown, "auth: authentication failed, password was given for no password user")},
	{auth.ErrVerifyOnly, status.Error(codes.Unknown, "auth: token signing attempted with verify-only key")},
	{bcrypt.ErrPasswordTooLong, status.Error(codes.Unknown, bcrypt.ErrPasswordTooLong.Error())},
	// With this code etcd's clients log in again and resume their watches.
	{watch.ErrLoginEnded, status.Error(codes.Unavailable, rpctypes.ErrorDesc(rpctypes.ErrGRPCInvalidAuthToken))},
	{auth.ErrUnverified, status.Error(codes.Unavailable, "veche: "+auth.ErrUnverified.Error())},
	{auth.ErrTooManyLogins, status.Error(codes.ResourceExhausted, "veche: "+auth.ErrTooManyLogins.Error())},
	{store.ErrAuthFull, status.Error(codes.ResourceExhausted, "veche: "+store.ErrAuthFull.Error())},
	{host.ErrNoLeader, rpctypes.ErrGRPCNoLeader},
	{watch.ErrWatchers, tooMany(listen.LimitWatchers)},
	{host.ErrOverloaded, rpctypes.ErrGRPCRequestTooManyRequests},
	{host.ErrTooLarge, rpctypes.ErrGRPCRequestTooLarge},
	{host.ErrStopped, rpctypes.ErrGRPCStopped},
	{host.ErrRemoved, rpctypes.ErrGRPCStopped},
	// The outcome is unknown: etcd's clients do not repeat a write after this error.
	{host.ErrUnknown, rpctypes.ErrGRPCTimeoutDueToLeaderFail},
	{store.ErrTxnCost, status.Error(codes.InvalidArgument, "veche: "+store.ErrTxnCost.Error())},
	// etcd has no error for these. Its "database space exceeded" would ask operators to
	// compact and disarm, which does not help here.
	{host.ErrLogFull, status.Error(codes.ResourceExhausted, "veche: "+host.ErrLogFull.Error())},
	{host.ErrNoRoom, referral{host.ErrNoRoom}},
	{host.ErrDeleted, status.Error(codes.Unavailable, "veche: "+host.ErrDeleted.Error())},
	{host.ErrFresh, status.Error(codes.Unavailable, "veche: "+host.ErrFresh.Error())},
	{host.ErrSkipped, status.Error(codes.Aborted, "veche: "+host.ErrSkipped.Error())},
	{service.ErrCanceled, rpctypes.ErrGRPCCanceled},
	{service.ErrTimeout, rpctypes.ErrGRPCTimeout},
	{service.ErrFollower, rpctypes.ErrGRPCNotLeader},
	{service.ErrMemberExists, rpctypes.ErrGRPCMemberExist},
	{service.ErrMemberNotFound, rpctypes.ErrGRPCMemberNotFound},
	{service.ErrPeerExists, rpctypes.ErrGRPCPeerURLExist},
	{service.ErrTooManyLearners, rpctypes.ErrGRPCTooManyLearners},
	{service.ErrNotLearner, rpctypes.ErrGRPCMemberNotLearner},
	{service.ErrLearnerNotReady, rpctypes.ErrGRPCLearnerNotReady},
	{service.ErrUnhealthy, rpctypes.ErrGRPCUnhealthy},
	{service.ErrNotEnoughStarted, rpctypes.ErrGRPCMemberNotEnoughStarted},
	{service.ErrBadTransferee, rpctypes.ErrGRPCBadLeaderTransferee},
	{service.ErrConnectionLost, rpctypes.ErrGRPCTimeoutDueToConnectionLost},
	{service.ErrJointLevel, ErrLevel},
	// etcd lets such a read time out. This has the same code, and tells the cause.
	{service.ErrNoLeaderInTime, status.Error(codes.DeadlineExceeded, "veche: "+service.ErrNoLeaderInTime.Error())},
	{service.ErrBusy, status.Error(codes.DeadlineExceeded, "veche: "+service.ErrBusy.Error())},
	{service.ErrPanic, status.Error(codes.Internal, "veche: "+service.ErrPanic.Error())},
	{context.Canceled, rpctypes.ErrGRPCCanceled},
	{context.DeadlineExceeded, rpctypes.ErrGRPCTimeout},
}

// Errors of requests that need more memory than there is for them; see usage.
var (
	errMemoryFull      = status.Error(codes.ResourceExhausted, "veche: the memory for requests is full; try again in a moment, or ask another member (limit request_memory)")
	errManyOperations  = status.Error(codes.ResourceExhausted, "veche: the transaction has more operations than this server has memory for; split it (limit request_memory)")
	errRequestTooLarge = status.Error(codes.ResourceExhausted, "veche: the request needs more memory than this server has for requests (limit request_memory)")
	errAnswerMemory    = status.Error(codes.ResourceExhausted, "veche: the memory for responses is in use by other clients; try again, or ask another member (limit response_memory)")
	errAnswerTooLarge  = status.Error(codes.ResourceExhausted, "veche: the answer needs more memory than this server has; read it in parts, with a limit (limit response_size)")
	errAnswerDropped   = status.Error(codes.Unavailable, "veche: the request succeeded, but there is no memory for its answer (limit response_memory)")
	errWatchMemory     = status.Error(codes.Unavailable, "veche: the memory for responses is full; watch again from the revision after the last event (limit response_memory)")
	errSlowRequest     = status.Error(codes.DeadlineExceeded, "veche: the request has stopped arriving (limit stalled_request)")
)

// The errors of etcd's locks and elections, which rpctypes does not have. Their code is Unknown,
// as in etcd, so clients recognize them by their texts.
var (
	errSessionExpired   = status.Error(codes.Unknown, "mutex: session is expired")
	errNotElected       = status.Error(codes.Unknown, "election: not leader")
	errNoneElected      = status.Error(codes.Unknown, "election: no leader")
	errLeaderKeyMissing = status.Error(codes.Unknown, `"leader" field must be provided`)
)

// ErrLevel refuses a joint change; etcd has no such error. `veche member replace` then
// takes two steps.
var ErrLevel = status.Error(codes.FailedPrecondition, "veche: "+service.ErrJointLevel.Error())

// clientError returns the error for the client that corresponds to an error of service,
// host or store.
func clientError(err error) error {
	if err == nil {
		return nil
	}
	for _, f := range clientErrors {
		if errors.Is(err, f.from) {
			return f.to
		}
	}
	if away, ok := errors.AsType[*service.AwayError](err); ok {
		return referral{away}
	}
	if errors.Is(err, store.ErrLost) {
		return status.Error(codes.DataLoss, "veche: "+err.Error())
	}
	if service.IsDamage(err) {
		return status.Error(codes.Unavailable, "veche: "+err.Error())
	}
	if _, ok := errors.AsType[service.InvalidError](err); ok {
		return status.Error(codes.InvalidArgument, "veche: "+err.Error())
	}
	if _, refused := errors.AsType[service.RefusedError](err); refused || errors.Is(err, host.ErrLevel) {
		return status.Error(codes.FailedPrecondition, "veche: "+err.Error())
	}
	if held, ok := errors.AsType[*host.HeldError](err); ok {
		return status.Errorf(codes.Unavailable, "veche: %v: veche skip %d", held, held.Index)
	}
	if _, ok := status.FromError(err); ok {
		return err
	}
	return status.Error(codes.Unknown, "veche: "+err.Error())
}

// ClientError is clientError for the gate.
func ClientError(err error) error { return clientError(err) }

// ErrorText returns the text that a client gets for an error of service, host or store.
func ErrorText(err error) string { return status.Convert(clientError(err)).Message() }
