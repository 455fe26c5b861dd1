package raft

import "strconv"

// Term is a period of time with at most one leader (§5.1). Term 0 is before the first
// election.
type Term uint64

// Index is the position of an entry in the log. The first entry has index 1.
type Index uint64

// ClusterID identifies a cluster. It is a digest of the ids and incarnations of the
// servers that founded it. Zero means no cluster.
type ClusterID [16]byte

// NodeID identifies a server of a group. Zero means no server.
type NodeID uint64

// String returns the id in hexadecimal, as etcd writes ids.
func (id NodeID) String() string { return strconv.FormatUint(uint64(id), 16) }

// GroupID identifies one replicated log among those that a process has.
type GroupID uint64

// Incarnation identifies a data directory. It is chosen at random when the directory is
// created, and lost with it. Zero means unknown. A member that returns with the same
// NodeID and another Incarnation has lost its disk.
type Incarnation uint64

// Boot numbers the processes that have used a data directory. It grows by one with
// every start. Zero means unknown.
type Boot uint64

// Seq numbers the writes of a core, from 1. A write becomes durable as a whole, and
// only after all writes with smaller numbers.
type Seq uint64

// Time is a reading of a process's monotonic clock, in nanoseconds. Only differences
// between times of the same process have a meaning.
type Time int64

// Duration is the difference between two Times, in nanoseconds.
type Duration int64

const (
	Microsecond Duration = 1_000
	Millisecond Duration = 1_000_000
	Second      Duration = 1_000_000_000
)

// Never is the Time of an event that will not happen.
const Never Time = 1<<63 - 1

// EntryKind is the kind of an entry.
type EntryKind uint8

const (
	// EntryCommand contains a command for the state machine.
	EntryCommand EntryKind = 1
	// EntryNoop is the empty entry that a leader appends at the start of its term (§8).
	EntryNoop EntryKind = 2
	// EntryConfig contains an encoded Configuration (§6).
	EntryConfig EntryKind = 3
	// EntrySkipped is a command that the cluster has decided not to apply. It occurs
	// only in Output.Apply, never in a log.
	EntrySkipped EntryKind = 4
)

// Entry is an entry of the log. Its data must not be changed after it was passed to a
// Core.
type Entry struct {
	Index Index
	Term  Term
	Kind  EntryKind
	Data  []byte
}

// Member is a server as the configuration records it.
type Member struct {
	ID NodeID
	// Incarnation is that of the data directory that was admitted; 0 before that.
	Incarnation Incarnation
	Name        string
	PeerAddr    string
	ClientAddr  string
	// Priority ranks members as preferred leaders: a leader transfers its leadership to
	// a healthy voter of higher priority. It has no influence on elections.
	Priority uint8
	// Level is the feature level of the member's program; 0 until the member has
	// reported it.
	Level Level
	// Promote makes the leader promote this learner to a voter once it has caught up.
	Promote bool
}

// Level is the feature level of a program. The level of a cluster is the lowest of its
// members, and no entry that needs a higher one is proposed. So servers can be upgraded
// one by one.
type Level uint8

const (
	// LevelSingle allows changes of the configuration by one voter at a time.
	LevelSingle Level = 1
	// LevelJoint allows arbitrary changes, by joint consensus (§6).
	LevelJoint Level = 2
	// LevelHeir reads heartbeats that name an heir.
	LevelHeir Level = 3
	// LevelFloor reads configurations with a Floor, commands that name their level, and digests
	// with a Capacity.
	LevelFloor Level = 4
	// LevelRoom reads messages of KindRoom and KindValue, and the notes of reads.
	LevelRoom Level = 5
	// LevelProgress reads messages of KindProgress and KindProbe, and ZooKeeper's ACLs for IPv6.
	LevelProgress Level = 6
	// LevelNow is the level of this program.
	LevelNow = LevelProgress
)

// Configuration is the set of members of a cluster and their roles (§6). Members lists
// every server once, in increasing order of ID. Voters, Outgoing and Learners are lists
// of members' IDs in increasing order.
type Configuration struct {
	Members []Member
	// Voters is C, or C_new during joint consensus.
	Voters []NodeID
	// Outgoing is C_old during joint consensus, and empty otherwise.
	Outgoing []NodeID
	// Learners receive the log and are part of no majority.
	Learners []NodeID
	// AutoLeave makes the leader end joint consensus once the joint configuration is
	// committed.
	AutoLeave bool
	// Removed lists the servers that were removed last, at most removedMax, the latest
	// at the end. If such a server sends a message, the reply says that it was removed.
	// An ID must never be used again, even if it is no longer in the list: choose IDs
	// at random, or count upwards.
	Removed []NodeID
	// Skipped lists the entries that no member applies, in increasing order, at most
	// the latest skippedMax. See ChangeSkip.
	Skipped []Index
	// Floor is the feature level that a program needs to read the cluster's data, or 0 if
	// that is below LevelFloor. It never falls; see Config.Needs.
	Floor Level
}

// HardState is what a server must have on disk before it answers: currentTerm and
// votedFor (Figure 2), and whether the server may take part at all.
type HardState struct {
	Term Term
	Vote NodeID
	// Standing is how far this data directory may take part.
	Standing Standing
	// Cluster is the cluster that the data directory belongs to. If Standing is
	// Pledged, it is the digest of the list of founders that the server has confirmed.
	Cluster ClusterID
}

// Standing is how far a server may take part with its data directory.
type Standing uint8

const (
	// Fresh means that the disk was empty at startup. The server neither votes nor
	// acknowledges entries.
	Fresh Standing = 0
	// Admitted means that the server takes part: it is a founder of the cluster, or a
	// committed entry has recorded the incarnation of its data directory.
	Admitted Standing = 1
	// Damaged means that the disk has lost entries that it had confirmed. The server
	// receives entries, but is part of no majority until a leader has repaired its log.
	Damaged Standing = 2
	// Pledged is Fresh for a server that has confirmed a complete list of founders to
	// the others.
	Pledged Standing = 3
	// Removed means that a committed entry has removed the server from the cluster. It
	// takes no part.
	Removed Standing = 4

	standingsBound Standing = 5
)

// Blank reports whether the disk has promised nothing yet. Such a server neither votes
// nor acknowledges entries.
func (s Standing) Blank() bool { return s == Fresh || s == Pledged }

// Base is an entry after which a log can begin, with the configuration at that point.
// Nothing before it is needed.
type Base struct {
	Index  Index
	Term   Term
	Config Configuration // committed at Index
}

// Write is an atomic change of the disk: it becomes durable as a whole or not at all.
// Writes must be carried out in order of Seq, and are confirmed by InputPersisted.
type Write struct {
	Seq Seq
	// Hard is written only if HardChanged is set.
	HardChanged bool
	Hard        HardState
	// Entries replace all entries of the log from Entries[0].Index on.
	Entries []Entry
	// Commit is the commit index that the server knows. It decreases only if the disk
	// is damaged, because the log that it referred to is lost.
	Commit Index
	// Snapshot, if not nil, means that the snapshot file at that base is complete, and
	// that the state machine starts from it after a restart.
	Snapshot *Base
	// Cut, if not nil, allows the log to be discarded up to Cut.Index, inclusive, which
	// is never beyond the newest snapshot. If Cut.Index is 0, nothing is discarded, and
	// Cut.Config is the configuration that the empty log begins with.
	Cut *Base
	// Promise is a bound on the time that this server has promised to vote for no other than
	// its leader; see Config.LeaseReads. It is written only if PromiseChanged is set. It may
	// become durable before the rest of the write, and AppendWrite does not encode it.
	PromiseChanged bool
	Promise        Duration
}

// Restored is the content of the disk when a core starts. The zero value is an empty
// disk.
type Restored struct {
	Hard     HardState
	Snapshot Base    // zero if there is none
	Cut      Base    // the log begins after it
	Entries  []Entry // from Cut.Index+1 on, without a gap
	Commit   Index   // of the latest write
	// Damaged means that the log had more entries, which were confirmed and can no
	// longer be read. Hard is intact nevertheless.
	Damaged bool
	// Promise is that of the latest write that changed it.
	Promise Duration
}
