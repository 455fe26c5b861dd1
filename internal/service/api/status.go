package api

import (
	"errors"
	"strconv"

	"veche/raft"
)

// ID is a member's id. As text and in JSON it is hex, as etcd shows ids: numbers in
// browsers are exact only up to 2^53.
type ID raft.NodeID

func (id ID) String() string { return strconv.FormatUint(uint64(id), 16) }

func (id ID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

func (id *ID) UnmarshalText(b []byte) error {
	n, err := strconv.ParseUint(string(b), 16, 64)
	if err != nil {
		return errors.New("a member id is not a number in hex: " + strconv.Quote(string(b)))
	}
	*id = ID(n)
	return nil
}

// StatusReport is the status of a member and of its cluster as this member knows it.
// GET /veche/v1/status returns it, and `veche status` prints it. Durations are in
// milliseconds; -1 is the time since an event that has never happened.
type StatusReport struct {
	Name     string `json:"name"`
	ID       ID     `json:"id"`
	Cluster  string `json:"cluster"`  // 128 bits in hex
	Role     string `json:"role"`     // follower, pre-candidate, candidate, leader
	Learner  bool   `json:"learner"`  // it receives the log, but neither votes nor counts for a majority
	Standing string `json:"standing"` // admitted, fresh, damaged
	Removed  bool   `json:"removed"`  // a committed entry removed it from the cluster
	Version  string `json:"version"`  // of the program
	UptimeMS int64  `json:"uptime_ms"`
	Fault    string `json:"fault,omitempty"` // why the member has halted; empty while it runs

	Term          uint64 `json:"term"`
	Vote          ID     `json:"vote"`
	Leader        Named  `json:"leader"`          // id 0 if not known
	Confirmed     bool   `json:"confirmed"`       // it leads, and a majority has just confirmed it
	LastContactMS int64  `json:"last_contact_ms"` // since the last message from the leader; 0 on the leader
	Elections     uint64 `json:"elections"`       // started by this member

	Commit    uint64 `json:"commit"`
	Applied   uint64 `json:"applied"`
	Persisted uint64 `json:"persisted"`
	LastIndex uint64 `json:"last_index"`
	Lag       uint64 `json:"lag"` // committed entries that are not applied here yet
	// Held is an entry that crashed this member each time it was applied. The member
	// waits before it.
	Held uint64 `json:"held,omitempty"`

	// Progress names the members that are stuck or behind. Members of earlier releases report none.
	Progress *ProgressReport `json:"progress,omitempty"`

	// NoSpace means that this member refuses puts because of the quota, its memory, its disk or a full log.
	NoSpace bool `json:"no_space,omitempty"`
	// NoSpaceCause has the cause and its remedy, if that is none of Limits.
	NoSpaceCause string `json:"no_space_cause,omitempty"`
	// Paused means that this member lacks room for the store, or waits for a damaged value. Its list of members may be outdated.
	Paused bool `json:"paused,omitempty"`
	// KeepsHistory means that a member which joins as etcd discards no history without a setting.
	KeepsHistory bool `json:"keeps_history,omitempty"`
	// Limits are the limits of the store that are set, and Lacking the members that lack room for it.
	Limits  []LimitReport `json:"limits,omitempty"`
	Lacking []RoomReport  `json:"lacking,omitempty"`
	// FullDisks has all members whose disks are full while that limit refuses puts.
	FullDisks []Named `json:"full_disks,omitempty"`

	// Values is the state of the values on disk; null before the first scrub.
	Values *ValuesReport `json:"values,omitempty"`

	// ZooKeeper is null unless there is a tree, or this member has the port.
	ZooKeeper *ZooKeeperReport `json:"zookeeper,omitempty"`

	// Certificates are those that this member depends on, with the first to expire first.
	Certificates []CertificateReport `json:"certificates,omitempty"`

	// Warnings say what an operator should correct in this member's settings.
	Warnings []string `json:"warnings,omitempty"`
	// PeerPorts means that the members without a client address serve commands at their peer ports.
	PeerPorts bool `json:"peer_ports,omitempty"`
	// List is nil unless this member is a voter of veche elect --peers. Earlier releases report none.
	List *ListReport `json:"list,omitempty"`
	// Witness is nil unless this member is a voter of veche elect --witness.
	Witness *WitnessReport `json:"witness,omitempty"`
	// Masters is nil unless the request has asked for them, and a majority has confirmed them.
	Masters *MastersReport `json:"masters,omitempty"`

	// Differences lists the members whose data differ; normally none.
	Differences []DifferenceReport `json:"differences,omitempty"`

	// Fetching is the snapshot that this member is receiving; null if there is none.
	Fetching *FetchReport `json:"fetching,omitempty"`
	// Loading is the received snapshot that this member is reading; null if there is none.
	Loading  *FetchReport `json:"loading,omitempty"`
	Snapshot uint64       `json:"snapshot"` // index of the newest durable snapshot
	Cut      uint64       `json:"cut"`      // index up to which the log was discarded

	Peers   []PeerReport   `json:"peers,omitempty"` // on the leader only
	Members []MemberReport `json:"members"`
	// Changing is the joint configuration, in which decisions take a majority of both
	// halves; null outside of one.
	Changing *ChangingReport `json:"changing,omitempty"`
	// Pending reports whether a change of the configuration is in progress; another one
	// has to wait.
	Pending bool `json:"pending"`
	Level   int  `json:"level"` // feature level: the lowest of all members' programs
	// Floor is the feature level that the cluster's data need, or 0 if level 3 is enough for
	// them. Format is that of this member's data directory.
	Floor  int `json:"floor"`
	Format int `json:"format"`
	// Spills means that new large values go to disk. That raises the floor once all members can read them there.
	Spills bool `json:"spills,omitempty"`

	FastDetection     bool     `json:"fast_detection"`
	ElectionTimeoutMS [2]int64 `json:"election_timeout_ms"` // the current minimum and maximum
	HeartbeatMS       int64    `json:"heartbeat_ms"`
	AutoTiming        bool     `json:"auto_timing"` // the two above are tuned to the network
	Realtime          bool     `json:"realtime"`    // this server has real-time priority
	LeaseReads        bool     `json:"lease_reads"` // enabled by --lease-reads
	Lease             bool     `json:"lease"`       // this leader may currently answer reads without asking others
}

// ListReport is what a voter with a list tells of itself. Keys and TTLMS are current only while it knows no leader.
type ListReport struct {
	Names   []string `json:"names"`             // on its list, sorted
	Change  string   `json:"change,omitempty"`  // which change of the voters is due, or what its list waits for
	Unready string   `json:"unready,omitempty"` // why a deploy must not stop the next voter yet
	Token   ID       `json:"token"`             // a digest of its cluster token
	Keys    bool     `json:"keys"`              // it may hold keys without a lease
	TTLMS   int64    `json:"ttl_ms"`            // the longest that it knows
	Highest int64    `json:"highest"`           // the largest fencing token that it knows
	Began   int64    `json:"began,omitempty"`   // when it started, in microseconds since 1970; 0 once it takes writes
}

// LimitReport is a limit of the store, in bytes.
type LimitReport struct {
	Name   string `json:"name"` // quota, memory or disk
	Used   int64  `json:"used"` // for memory, the resident part; otherwise the whole size
	Max    int64  `json:"max"`
	Member Named  `json:"member"`         // that sets it
	Full   bool   `json:"full,omitempty"` // it refuses puts, or is about to
	// Cramped means that a disk allows so little that only more space helps.
	Cramped bool `json:"cramped,omitempty"`
}

// RoomReport is what the memory and the disk of one member allow, in bytes; 0 is no limit.
type RoomReport struct {
	Member Named `json:"member"`
	Memory int64 `json:"memory"`
	Disk   int64 `json:"disk"`
}

// DifferenceReport is a member that has applied the same entries as others and holds
// different data.
type DifferenceReport struct {
	Member Named `json:"member"`
	// From is the member that it was compared with; id 0 for a majority of the voters,
	// whose data are equal.
	From  Named  `json:"from"`
	Index uint64 `json:"index"` // of the entry at which they were compared
	Part  string `json:"part"`  // log, or state if the logs are equal
}

// FetchReport is a snapshot that a member is receiving.
type FetchReport struct {
	From  Named  `json:"from"`
	Index uint64 `json:"index"`
	Bytes uint64 `json:"bytes"` // received so far
	Total uint64 `json:"total"` // 0 if not known yet
	// Retries counts repeated requests. Error is why the transfer is paused.
	Retries uint64 `json:"retries"`
	Error   string `json:"error,omitempty"`
}

// ChangingReport is a joint configuration, which leads from Old to New.
type ChangingReport struct {
	Old []Named `json:"old"`
	New []Named `json:"new"`
}

// Named is a member's id and name.
type Named struct {
	ID   ID     `json:"id"`
	Name string `json:"name"`
}

// PeerReport is what a leader knows of another member.
type PeerReport struct {
	ID            ID     `json:"id"`
	Name          string `json:"name"`
	Match         uint64 `json:"match"`
	Next          uint64 `json:"next"`
	Lag           uint64 `json:"lag"` // entries of the leader's log that the member may lack
	LastContactMS int64  `json:"last_contact_ms"`
	Probing       bool   `json:"probing"`
	Inflight      int    `json:"inflight"`      // AppendEntries that it has not answered
	Snapshot      uint64 `json:"snapshot"`      // index of a snapshot that it has not installed yet; 0 if there is none
	CaughtUp      bool   `json:"caught_up"`     // it is a learner that may be promoted
	RoundTripUS   int64  `json:"round_trip_us"` // smoothed; 0 if not known
	OtherTiming   bool   `json:"other_timing"`  // its election timing differs from the leader's
	Damaged       bool   `json:"damaged"`       // its disk lost entries, so that it does not count yet
	Leaving       bool   `json:"leaving"`       // the newest configuration removes it
}

// MemberReport is a member of the configuration.
type MemberReport struct {
	ID      ID     `json:"id"`
	Name    string `json:"name"`
	Peer    string `json:"peer"`
	Client  string `json:"client"`
	Learner bool   `json:"learner"`
	// Leaving is set if it votes only in the old half of a joint configuration.
	Leaving  bool  `json:"leaving"`
	Started  bool  `json:"started"`  // it has been started at least once
	Priority uint8 `json:"priority"` // rank as preferred leader
	Level    int   `json:"level"`    // feature level of its program; 0 if not known yet
}

// LeaderReport is the answer of /leader.
type LeaderReport struct {
	Here   bool   `json:"here"`   // this member leads, and a majority has just confirmed it
	ID     ID     `json:"id"`     // the leader; 0 if not known
	Name   string `json:"name"`   //
	Client string `json:"client"` // host:port for clients
	Term   uint64 `json:"term"`
}

// ValuesReport describes the scrub and the damage of a member's values on disk. Its counters begin at the
// start of the process.
type ValuesReport struct {
	Damaged int    `json:"damaged"`           // values that wait for a copy from another member
	Lost    int    `json:"lost"`              // values that are damaged on all members
	Blocked uint64 `json:"blocked,omitempty"` // the entry that waits for a damaged value
	Awaited string `json:"awaited,omitempty"` // the names of the members that may have the last copy of one

	Repaired         uint64 `json:"repaired"`
	Faults           uint64 `json:"faults"` // damaged places in the files, also where they harm no value
	DamagedSnapshots uint64 `json:"damaged_snapshots"`

	Scrubs    uint64 `json:"scrubs"`   // that have ended
	Scrubbed  uint64 `json:"scrubbed"` // bytes that all scrubs have read
	Scrubbing bool   `json:"scrubbing"`
	// The running or latest scrub has read ScrubDone of about ScrubTotal bytes.
	ScrubDone  int64 `json:"scrub_done"`
	ScrubTotal int64 `json:"scrub_total"`
}

// Lacks reports whether the member has damaged or lost values. r may be nil.
func (r *ValuesReport) Lacks() bool { return r != nil && r.Damaged+r.Lost > 0 }
