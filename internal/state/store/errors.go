package store

import "errors"

// The errors of etcd's KV service. The server maps each to the text in etcd's rpctypes.
var (
	ErrKeyEmpty          = errors.New("the request has no key")
	ErrKeyNotFound       = errors.New("the key does not exist or is deleted before, or an operation of the transaction is empty")
	ErrValueProvided     = errors.New("the put has a value, but asks to keep the old one")
	ErrLeaseProvided     = errors.New("the put has a lease, but asks to keep the old one")
	ErrLeaseNotFound     = errors.New("the lease does not exist")
	ErrLeaseExists       = errors.New("the lease exists already")
	ErrLeaseTTL          = errors.New("the time to live of the lease is too long")
	ErrTooManyOps        = errors.New("the transaction has too many operations or is nested too deeply")
	ErrDuplicateKey      = errors.New("the transaction writes the same key twice")
	ErrInvalidSortOption = errors.New("the sort order or the sort target is unknown")
	ErrCompacted         = errors.New("the revision has been compacted away")
	ErrFutureRevision    = errors.New("the revision is in the future")
	ErrNoSpace           = errors.New("the store has reached the limit of its size")
)

// The errors of etcd's Auth service, and of requests without the right.
var (
	ErrUserEmpty            = errors.New("there is no user name")
	ErrUserExists           = errors.New("the user exists already")
	ErrUserNotFound         = errors.New("the user does not exist")
	ErrRoleEmpty            = errors.New("there is no role name")
	ErrRoleExists           = errors.New("the role exists already")
	ErrRoleNotFound         = errors.New("the role does not exist")
	ErrRoleNotGranted       = errors.New("the user does not have the role")
	ErrPermissionNotGranted = errors.New("the role has no permission with that range")
	ErrRootUserMissing      = errors.New("authentication needs the user root")
	ErrRootRoleMissing      = errors.New("authentication needs the user root to have the role root")
	ErrAuthManagement       = errors.New("the range of the permission is empty, or the change would lock out the user root")
	ErrPermissionDenied     = errors.New("the user lacks the permission")
	ErrInvalidToken         = errors.New("the token is invalid or has ended")
)

// Errors that etcd does not have.
var (
	// ErrAuthFull is returned for an AuthChange that would exceed AuthSizeMax.
	ErrAuthFull = errors.New("users and roles would take more than 16 MiB; delete some")
	// ErrMalformed is returned for bytes that are not a command.
	ErrMalformed = errors.New("the command is malformed")
	// ErrRaise is returned for a Raise that is out of range.
	ErrRaise = errors.New("the revision cannot be raised by that much")
	// ErrTick is returned for a Tick that another one has overtaken, or that is too long.
	ErrTick = errors.New("the clock of the store is not where this tick begins, or would go too far")
	// ErrTxnCost is returned for a Txn that exceeds TxnCostMax.
	ErrTxnCost = errors.New("the transaction reads or compares more than its budget (64 MiB plus the size of the " +
		"store); use separate requests")
	// ErrNotReadOnly is returned by ReadTxn for a Txn that may write.
	ErrNotReadOnly = errors.New("the transaction writes and cannot be served as a read")
	// ErrSnapshotMalformed is returned by Restore for bytes that are not a snapshot of
	// a known version.
	ErrSnapshotMalformed = errors.New("the snapshot is malformed")
	// ErrSnapshotCorrupt is returned by Restore if the checksum is wrong.
	ErrSnapshotCorrupt = errors.New("the snapshot is corrupt: its checksum does not match")
)
