package wal

import (
	"errors"
	"strconv"

	"veche/raft"
)

// Errors to branch on with errors.Is.
var (
	// ErrLocked is what FS.Lock returns when another process has the lock.
	ErrLocked = errors.New("stop that process, or name another directory")
	// ErrDead means that an earlier write or sync failed. What the disk holds is unknown;
	// the process must stop and be started again.
	ErrDead = errors.New("the log is dead")
	// ErrClosed means that the log was closed.
	ErrClosed = errors.New("the log is closed")
	// ErrDamaged means that the disk has lost or changed what it had confirmed.
	ErrDamaged = errors.New("the log is damaged")
	// ErrForeign means that the directory belongs to another cluster or member.
	ErrForeign = errors.New("name another directory, or start with the name, the cluster and the token that it was made with")
	// ErrNoSpace means that the disk is full. Nothing that was confirmed is lost.
	ErrNoSpace = errors.New("no space left on device" + freeSpace)
	// ErrTooLarge means that one write is larger than a segment may ever be. Nothing was
	// written.
	ErrTooLarge = errors.New("one write is larger than the log's limit of 256 MiB")
)

const freeSpace = ": free space on that disk"

const whatToDo = "the member must not start with it, but keep the directory, which may be the last copy. If a majority of the voters runs without this member, " +
	"replace the member (veche member replace); if that majority is lost, see what is left with veche recover --dry-run. " +
	"Or restore the directory exactly as it last was, since an older copy lacks votes and entries"

const onlyVoter = "this is the only voter of its cluster, so no other member has what is lost; " +
	"a program that embeds the library needs a backup; on a server, to see what is left and to continue with it, run: veche recover --data-dir "

// DamageError is where the log is not what was confirmed as durable. It satisfies
// errors.Is(err, ErrDamaged).
type DamageError struct {
	File   string
	Offset int64        // of the first byte that is known to be bad
	Group  raft.GroupID // 0 if it concerns all groups, or is not known
	What   string

	missing bool // the file is not there at all
	fresh   bool // there is nothing to do, since a peer sent it just now, or it was salvaged
}

// Error returns the place, what is wrong and what to do.
func (e *DamageError) Error() string {
	s := e.File + " is damaged at offset " + strconv.FormatInt(e.Offset, 10)
	if e.Group != 0 {
		s += " (group " + strconv.FormatUint(uint64(e.Group), 10) + ")"
	}
	if e.fresh {
		return s + ": " + e.What
	}
	return s + ": " + e.What + "; " + whatToDo
}

// Is reports whether target is ErrDamaged or, if the file is missing, io/fs.ErrNotExist.
func (e *DamageError) Is(target error) bool {
	return target == ErrDamaged || e.missing && target == errNotExist
}

type wrapped struct {
	what string
	err  error
}

func (b *wrapped) Error() string { return b.what + ": " + b.err.Error() }
func (b *wrapped) Unwrap() error { return b.err }

func wrap(what string, err error) error { return &wrapped{what, err} }

// deadError is what every call returns after a failed write or sync.
type deadError struct{ cause error }

func (d *deadError) Error() string {
	if errors.Is(d.cause, ErrNoSpace) {
		return "the log has no room: " + d.cause.Error() + ", and start this process again; nothing that was confirmed is lost"
	}
	return "the log has failed: " + d.cause.Error() +
		"; what the disk holds is unknown: stop this process and start it again"
}
func (d *deadError) Unwrap() []error { return []error{ErrDead, d.cause} }

func missing(err error) bool { return errors.Is(err, errNotExist) }

// must panics if the caller has broken the contract in a way that no error could make safe.
func must(cond bool, text string) {
	if !cond {
		panic("wal: " + text)
	}
}
