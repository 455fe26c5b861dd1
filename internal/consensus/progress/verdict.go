package progress

import (
	"strconv"

	"veche/raft"
)

// A Cause is what work waits for. The values are sent to other members.
type Cause uint8

// The causes. If several apply, the verdict has the first.
const (
	None    Cause = iota
	Deleted       // the data directory is gone, so nothing can be stored
	Disk          // writes to the log are not confirmed
	Machine       // the state machine applies nothing
	Link          // large messages do not pass between the leader and its followers
	Behind        // committed entries are applied late for another reason, as while a member catches up
	Slow          // a majority answers it late, or its process keeps pausing, and the others are much quicker
)

// Causes lists all but None.
var Causes = [...]Cause{Deleted, Disk, Machine, Link, Behind, Slow}

// String returns a word for reports and metrics, or "" for None.
func (c Cause) String() string {
	return [...]string{"", "deleted", "disk", "state_machine", "link", "behind", "slow"}[c]
}

// stopsLog reports whether a member is of no use for commits.
func (c Cause) stopsLog() bool { return c == Deleted || c == Disk || c == Link }

// A Finding is a member at which work has waited too long.
type Finding struct {
	Member raft.NodeID
	Cause  Cause
	Waited raft.Duration
}

// Text returns the finding as a sentence about the member with that name.
func (f Finding) Text(name string) string {
	waited := strconv.FormatInt(int64(max(f.Waited/raft.Second, 1)), 10) + " s"
	switch f.Cause {
	case Deleted:
		return name + " is stuck: its data directory was deleted or replaced"
	case Disk:
		return name + " is stuck: a write has waited " + waited + " for its disk"
	case Machine:
		return name + " is stuck: its state machine has made no progress for " + waited
	case Link:
		return name + " is stuck: its link has passed heartbeats but no large messages for " + waited
	case Behind:
		return name + " is behind: a committed entry has waited " + waited + " to be applied there"
	case Slow:
		return name + " is slow: it needs about " + waited + " to reach a majority, and the others are much quicker"
	}
	return name + " makes progress"
}

// Advice returns what an operator can do about a cause.
func (c Cause) Advice() string {
	switch c {
	case Deleted:
		return "take a backup before you stop it, and then replace the member or restore the backup"
	case Disk:
		return "check the volume of its data directory"
	case Machine:
		return "restart it if that lasts"
	case Link:
		return "check the MTU and the firewalls between the members"
	case Behind:
		return "if it does not catch up, check its processor and its network"
	case Slow:
		return "check the delay of its network, and whether its process is paused or throttled"
	}
	return ""
}

// A Verdict is what one member knows about the progress of all.
type Verdict struct {
	// Own is about this member. Its Cause is None if it makes progress.
	Own Finding
	// Findings has all members with a cause, also this one, in the order of their ids. It must not be changed.
	Findings []Finding
	// Relieved means that this member has a cause, and that others do better. It is not ready then.
	Relieved bool
	// Away means that this member is relieved, and that its clients are to go to the others.
	Away bool
	// Returning means that this member has restarted, and has not been level with a leader yet.
	Returning bool
	// Blocked means that writes wait too long on every member, since no majority stores them.
	Blocked bool
	// StalledReign is 0 unless work waits at this member's leader, or at its predecessor if it leads itself.
	// Then it is the length of that leader's term. It is more than a day if that leader has itself followed no stall.
	StalledReign raft.Duration
}
