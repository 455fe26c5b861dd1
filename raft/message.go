package raft

// MessageKind is the kind of a Message: an RPC's request or its reply.
type MessageKind uint8

const (
	KindRequestVote    MessageKind = 1
	KindVoteReply      MessageKind = 2
	KindAppend         MessageKind = 3 // AppendEntries with a consistency check
	KindAppendReply    MessageKind = 4
	KindHeartbeat      MessageKind = 5 // AppendEntries without entries and consistency check
	KindHeartbeatReply MessageKind = 6
	KindTimeoutNow     MessageKind = 7 // thesis §3.10
	KindReadIndex      MessageKind = 8 // thesis §6.4
	KindReadIndexReply MessageKind = 9
	KindPropose        MessageKind = 10 // a follower forwards commands to the leader
	KindProposeReply   MessageKind = 11
	KindGreet          MessageKind = 12 // a server reports its identity and what is on its disk
	KindGreetReply     MessageKind = 13
	// KindInstallSnapshot offers the leader's snapshot to a server that needs entries
	// which the leader has discarded (§7). The receiver fetches the file in chunks.
	KindInstallSnapshot MessageKind = 14
	// KindSnapshotFetch and KindSnapshotChunk transfer the file. They are handled by
	// hosts, not by the core.
	KindSnapshotFetch MessageKind = 15
	KindSnapshotChunk MessageKind = 16
	// KindDigest compares what replicas have applied. It is handled by hosts.
	KindDigest MessageKind = 17
	// KindRoom tells how large a state the sender has room for. It is handled by hosts.
	KindRoom MessageKind = 18
	// KindValue asks for a copy of damaged data, or answers that. It is handled by hosts.
	KindValue MessageKind = 19
	// KindProgress tells how long work waits at the sender. KindProbe tests whether a link passes large
	// messages, with a Value that has no meaning. Both are handled by hosts.
	KindProgress      MessageKind = 20
	KindProbe         MessageKind = 21
	messageKindsBound MessageKind = 22
)

// Message is an envelope with one body, which Kind determines; the other bodies are
// zero. It is a plain struct instead of an interface so that heartbeats need no
// allocations.
type Message struct {
	Group GroupID
	Kind  MessageKind
	From  NodeID
	To    NodeID
	Boot  Boot // of the sender's process
	Term  Term // the sender's current term
	// Cluster is the sender's HardState.Cluster.
	Cluster ClusterID

	RequestVote    RequestVote
	VoteReply      VoteReply
	Append         Append
	AppendReply    AppendReply
	Heartbeat      Heartbeat
	HeartbeatReply HeartbeatReply
	ReadIndex      ReadIndex
	ReadIndexReply ReadIndexReply
	Propose        Propose
	ProposeReply   ProposeReply
	Greet          Greet
	GreetReply     GreetReply
	Install        InstallSnapshot
	Fetch          *SnapshotFetch // with KindSnapshotFetch
	Annex          *SnapshotAnnex // may accompany Fetch
	Chunk          *SnapshotChunk // with KindSnapshotChunk
	Digest         *Digest        // with KindDigest
	Room           *Room          // with KindRoom
	Value          *Value         // with KindValue and KindProbe
	Progress       *Progress      // with KindProgress
}

// RequestVote asks for a vote in the sender's term (§5.2). With Pre, it asks whether
// the receiver would vote for the sender in the next term (thesis §9.6).
type RequestVote struct {
	Campaign  uint64 // identifies the request; the reply repeats it
	LastIndex Index
	LastTerm  Term
	Pre       bool
	Transfer  bool  // the old leader has asked for this election (thesis §3.10)
	All       bool  // all members are asked, so that damaged ones may vote; see allMembersGrant
	Member    Index // of a committed configuration that has the sender as a member; 0 if unknown
}

// VoteReply answers RequestVote. Reason is set if the vote is not granted.
type VoteReply struct {
	Campaign uint64
	Pre      bool
	Granted  bool
	Reason   Reason
	// Damaged means that the voter's disk has lost entries. The vote counts only if
	// every member grants this request.
	Damaged bool
	// Config is the index of the latest configuration in the voter's log; 0 if it has
	// none.
	Config Index
}

// Append is AppendEntries (§5.3). Its entries follow PrevIndex without a gap.
type Append struct {
	Session   uint64 // identifies the leadership and the receiver's membership; repeated in the reply
	Round     uint64 // of heartbeats; repeated in the reply
	Sent      Time   // on the leader's eager clock; repeated in the reply
	PrevIndex Index
	PrevTerm  Term
	Commit    Index
	Cut       Index // the leader no longer needs the log up to here
	Entries   []Entry
}

// AppendReply answers Append. If Rejected is set, the consistency check failed at
// PrevIndex; the logs may agree up to HintIndex, where the receiver has an entry of
// HintTerm. Otherwise the receiver's log equals the leader's up to Match, and is
// durable up to there.
type AppendReply struct {
	Session   uint64
	Round     uint64
	Sent      Time
	Rejected  bool
	Reason    Reason
	PrevIndex Index
	HintIndex Index
	HintTerm  Term
	Match     Index
	// Promise is how long the sender, by its own clock, votes for no other server after
	// it received the message; 0 with fast detection. See lease.go.
	Promise Duration
	// Uncounted means that the sender's disk is damaged, so that this reply is part of
	// no majority.
	Uncounted bool
}

// Heartbeat prevents elections (§5.2) and confirms the leader for reads (thesis §6.4).
// Commit is at most what the receiver has acknowledged.
type Heartbeat struct {
	Session uint64
	Round   uint64
	Sent    Time
	Commit  Index
	Cut     Index
	// ElectionMin is the leader's smallest election timeout, for followers whose timing
	// adapts; 0 if their configured one applies.
	ElectionMin Duration
	// Heir is the voter that is to stand for election first when the leader's process
	// ends; 0 if there is none. Programs below LevelHeir do not know it.
	Heir NodeID
}

// HeartbeatReply answers Heartbeat. The receiver's log is known to equal the leader's
// up to Received, whether it is durable or not. Entries that were sent beyond it are
// lost or late.
type HeartbeatReply struct {
	Session  uint64
	Round    uint64
	Sent     Time
	Received Index
	// Promise and Uncounted are the same as in AppendReply.
	Promise   Duration
	Uncounted bool
}

// InstallSnapshot offers a snapshot whose last entry has the given index and term (§7).
// A receiver that needs it fetches the file, and replies with AppendReply once it has
// installed it.
type InstallSnapshot struct {
	Session  uint64
	Round    uint64
	Sent     Time
	Index    Index
	LastTerm Term
}

// SnapshotFetch asks for at most Length bytes, from Offset on, of the receiver's
// snapshot file at Index.
type SnapshotFetch struct {
	Index  Index
	Term   Term // of the entry at Index
	Offset uint64
	Length uint32
}

// SnapshotAnnex makes a SnapshotFetch ask for data that the file refers to. They count as its
// continuation, up to Total. Programs below LevelFloor do not know it.
type SnapshotAnnex struct {
	Total   uint64
	Request []byte // for the state machine
}

// SnapshotChunk is a part of a snapshot file with Total bytes. Sum is the CRC-32C of
// Data. Gone means that the sender does not have the file.
type SnapshotChunk struct {
	Index  Index
	Term   Term
	Offset uint64
	Total  uint64
	Gone   bool
	Sum    uint32
	Data   []byte
}

// Digest describes what the sender has applied up to Index: Log is a hash of the
// entries, and State one of the state machine, or 0 if it has none. The leader sends
// its own digest, and the others reply with theirs for the same index.
type Digest struct {
	Index Index
	Log   uint64
	State uint64
	// Differences are all known differences that still exist. Only the leader sends
	// them.
	Differences []Difference
	// Capacity is the size of the largest state that the sender has room for; 0 if it does
	// not say. Programs below LevelFloor do not know it.
	Capacity int64
}

// Room is what a member tells all others about its limits, in bytes of its state. A limit of 0 is none.
type Room struct {
	// Quota is its setting for the size of the state, which counts while it leads.
	Quota int64
	// Memory limits the resident part of the state. MemoryNow is what it has not lent to anything else.
	Memory, MemoryNow int64
	// Disk limits the size of the state. DiskNow is what it can reach before garbage is freed.
	Disk, DiskNow int64
	// MajorityDisk is the Disk of a majority, as the sender knows it.
	MajorityDisk int64
	// Size is that of its own state, and Resident the part of it that is always in memory.
	Size, Resident int64
	// Refused is the growth of a command that it has recently refused for lack of room, or 0.
	Refused int64
	// Paused is the entry that it has no room to apply, or 0.
	Paused Index
	// Damaged means that this entry waits for a damaged value instead of room. Snapshot is the sender's latest.
	Damaged  bool
	Snapshot Index
	// Silent is not sent. The receiver sets it when the member's reports have stopped.
	Silent bool
}

// Difference means that two members have applied the same entries and hold different
// data.
type Difference struct {
	Member NodeID
	Boot   Boot // of the member's process that reported the digest
	// From is the member that Member was compared with, or 0 for a majority of the
	// voters that have equal data.
	From  NodeID
	Index Index
	Log   bool // their logs differ, not only their state machines
}

// ReadIndex asks the leader for the index that must be applied before a read (thesis
// §6.4).
type ReadIndex struct {
	ID   uint64
	Note string // see Config.Hear
}

// ReadIndexReply answers ReadIndex. Index is valid only if Reason is 0.
type ReadIndexReply struct {
	ID     uint64
	Index  Index
	Reason Reason
	Answer string // to the Note
}

// Propose forwards commands to the leader. Only Kind and Data of the entries are used.
// There is a reply only if the commands are refused; otherwise the sender finds them in
// its own log.
type Propose struct {
	Batch   uint64
	First   bool // it begins with the sender's first pending command, so no earlier batch is missing
	Entries []Entry
}

// ProposeReply refuses all commands of a Propose. If Reason is ReasonNone, it refuses
// nothing and reports the latest batch that has arrived from the receiver.
type ProposeReply struct {
	Batch  uint64
	Reason Reason
	Leader NodeID // as far as the sender knows
}

// Greet reports the sender's identity and what is on its disk, and asks for the same. A
// server with an empty disk greets until it is admitted. Every server greets the leader
// after its start, so that the configuration records its addresses.
type Greet struct {
	Question    uint64 // numbers the sender's greetings; the reply repeats it
	Incarnation Incarnation
	Standing    Standing
	Token       uint64 // see Config.Token
	LastBoot    Boot   // the one before the sender's, according to its disk
	PeerAddr    string
	ClientAddr  string
	Level       Level
	// The sender's timing. Members whose timing differs are reported.
	ElectionMin Duration
	ElectionMax Duration
	Heartbeat   Duration
	Member      Index // of a committed configuration that has the sender as a member; 0 if unknown
}

// GreetReply answers Greet. It is valid only for the data directory For, because the
// greeter may have lost that meanwhile.
type GreetReply struct {
	Question    uint64
	For         Incarnation // the greeter's
	Incarnation Incarnation // the sender's
	Standing    Standing
	// Admitted means that the committed configuration has recorded the greeter's
	// incarnation.
	Admitted bool
	// Members is a configuration for a greeter with an empty disk: the one that its log
	// begins with if it is admitted, and otherwise the committed one. A damaged greeter gets
	// the one that the sender's log begins with; see base.go.
	Members *Configuration
	// Recorded is another incarnation that is recorded under the greeter's id; 0 if
	// there is none. The greeter is refused.
	Recorded Incarnation
	// Removed means that a committed entry has removed the greeter from the cluster.
	Removed bool
	// Unknown means that the greeter is not a member of the sender's committed
	// configuration.
	Unknown bool
	// Forgot means that the sender has heard from a later process of the greeter than
	// the greeter's disk knows, or has seen entries acknowledged that it lacks.
	Forgot bool
	// Barrier is sent by the leader if the greeter's disk is damaged: the greeter's log
	// is repaired once it equals the leader's up to this index. ForBoot is the
	// greeter's process to which the reply is sent.
	Barrier Index
	ForBoot Boot
}

// Reason is why something was done, refused or lost.
type Reason uint8

const (
	ReasonNone            Reason = 0
	ReasonStaleTerm       Reason = 1  // the sender's term is over
	ReasonStaleLog        Reason = 2  // the candidate's log is not up-to-date (§5.4.1)
	ReasonVoted           Reason = 3  // the server has voted for another candidate
	ReasonLeaderAlive     Reason = 4  // a leader's message arrived within the minimum election timeout
	ReasonFresh           Reason = 5  // the voter's disk was empty at startup, and it is not admitted yet
	ReasonGap             Reason = 6  // the log ends before PrevIndex, or an earlier Propose has not arrived
	ReasonConflict        Reason = 7  // the entry at PrevIndex has another term
	ReasonNotLeader       Reason = 8  // the server is not the leader
	ReasonNoLeader        Reason = 9  // the server knows no leader
	ReasonOverloaded      Reason = 10 // too much is not committed yet, or too many reads wait
	ReasonLogFull         Reason = 11 // the log has reached its limit and cannot be cut
	ReasonTransferring    Reason = 12 // the leader is transferring its leadership
	ReasonOverwritten     Reason = 13 // another entry was committed instead
	ReasonTooLarge        Reason = 14 // the command exceeds the limit
	ReasonTimeout         Reason = 15 // a timeout elapsed without an answer or a leader's message
	ReasonConnClosed      Reason = 16 // the leader's process closed all its connections
	ReasonTransferAsked   Reason = 17 // the old leader has asked for the election
	ReasonHigherTerm      Reason = 18 // a message with a higher term arrived
	ReasonLeaderHeard     Reason = 19 // a message from this term's leader arrived
	ReasonNoQuorum        Reason = 20 // no majority answered within the election timeout
	ReasonMajority        Reason = 21 // a majority voted for it
	ReasonPreVotes        Reason = 22 // a majority granted pre-votes
	ReasonRefused         Reason = 23 // a majority refused
	ReasonSplit           Reason = 24 // no candidate won in time
	ReasonFault           Reason = 25 // the group has halted on a broken invariant
	ReasonStart           Reason = 26 // the process started
	ReasonOtherDisk       Reason = 27 // another data directory is recorded under the server's id
	ReasonAllEmpty        Reason = 28 // all founders have confirmed the same list: the first start
	ReasonEntryCommitted  Reason = 29 // a committed entry says so
	ReasonNotMember       Reason = 30 // the server is not in the configuration
	ReasonTransferTimeout Reason = 31 // the target was not elected in time
	ReasonRemoved         Reason = 32 // a committed entry removed the server
	ReasonChangePending   Reason = 33 // another change of the configuration is in progress
	ReasonNotCaughtUp     Reason = 34 // the learner's log is too far behind
	ReasonBadChange       Reason = 35 // the resulting configuration is not valid; see Configuration.With
	ReasonTooFewHealthy   Reason = 36 // too few voters answer
	ReasonLevel           Reason = 37 // a member's program does not support it
	ReasonDamaged         Reason = 38 // the server's disk has lost entries, and its log is not repaired yet
	ReasonDiskStalled     Reason = 39 // the leader's disk has stalled
	ReasonPreferred       Reason = 40 // a voter of higher priority is ready
	ReasonNotReady        Reason = 41 // the leader has not committed an entry of its term yet
	ReasonSnapshot        Reason = 42 // a snapshot covers it
	ReasonNewcomer        Reason = 43 // new servers must be learners first
	ReasonNotVoter        Reason = 44 // the server is not a voter
	ReasonForeign         Reason = 45 // the other server belongs to another cluster
	ReasonToken           Reason = 46 // the other server has another cluster token
	ReasonForgot          Reason = 47 // a disk has lost what it had confirmed
	ReasonOtherLog        Reason = 48 // committed entries differ
	ReasonOtherState      Reason = 49 // the state machines differ although the logs are equal
	ReasonUnheardTerm     Reason = 50 // the term is not credible; see termIsCredible
	ReasonNotHeld         Reason = 51 // the leader is not held at the entry to be skipped
	ReasonNoProgress      Reason = 52 // the leader's entries reach no majority
	reasonsBound          Reason = 53
)

// Value asks for a part of a state machine's data that the sender cannot read, or is the Reply.
type Value struct {
	ID    []byte
	Reply bool
	Data  []byte // empty if the sender has no intact copy
	Stuck Index  // the sender's next entry, if no member has the data that it needs
}
