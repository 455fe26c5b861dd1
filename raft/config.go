package raft

import "errors"

// Config is the configuration of a Core. It does not change afterwards. For limits and
// times that are zero, the defaults below apply.
type Config struct {
	Group       GroupID
	Self        NodeID
	Boot        Boot
	Incarnation Incarnation
	LastBoot    Boot // the one before Boot, according to the disk; 0 if there was none
	// PeerAddr and ClientAddr are recorded in the cluster's configuration, so that
	// others find this server. If PeerAddr is empty, the recorded one is kept.
	PeerAddr, ClientAddr string

	// Initial is the configuration that an empty log begins with: the founders of a new
	// cluster, or the members that a new server is given when it joins one. It is
	// ignored once the disk holds a configuration.
	Initial Configuration
	// Cluster is the cluster that this server was added to. If it is zero, the server
	// founds a new cluster with all members of Initial. It is ignored once the disk
	// names a cluster.
	Cluster ClusterID
	// Found allows a server with an empty disk to found a cluster of one. An operator
	// sets it for the first start; later it has no effect.
	Found bool
	// QuickStart starts the first election right after the founding, without waiting
	// for an election timeout.
	QuickStart bool
	// QuickAlone starts the first election after a heartbeat if this server is the only
	// voter, since it has no leader to wait for.
	QuickAlone bool
	// FoundingRest is the time after its start in which a server founds no
	// cluster. If its disk was lost, the members of its earlier cluster can reach it
	// meanwhile.
	FoundingRest Duration
	// Token is a digest of the name of the new cluster. Servers found a cluster only
	// with others that have the same token.
	Token uint64

	// Each election timeout is chosen at random from [ElectionMin, ElectionMax], with a
	// resolution of a nanosecond (§5.2). Heartbeat is the time between two heartbeats.
	// It should be much shorter, and must be at most half of ElectionMin.
	ElectionMin Duration
	ElectionMax Duration
	Heartbeat   Duration
	Seed        uint64 // of all random choices
	// Draw, if not nil, chooses the election timeouts instead. It must return a value
	// in the range that it is given. Tests use it to determine which server times out
	// first.
	Draw func(least, most Duration) Duration

	// NoFastDetection makes followers wait for the election timeout even if the
	// leader's process has closed its connections, or has died. It is a promise to the
	// leader as with LeaseReads.
	NoFastDetection bool

	// LeaseReads allows a leader to answer reads without a round of heartbeats while
	// the promises of a majority last. Voters promise only if it is set for them, too. Then
	// they do not react to closed connections, but only to a proven death; see Input.Died.
	// MaxDrift is the largest deviation of any member's clock from real time, in parts per
	// million; 0 means 5,000.
	//
	// A member keeps its promises after a restart with any settings, if its disk stores
	// Write.Promise and returns it in Restored, as package wal does.
	LeaseReads bool
	MaxDrift   int
	// AutoTiming derives heartbeat and election timeout from measured round trips,
	// between AutoFloor and the configured values.
	AutoTiming bool
	// TimeoutLimit, if it is above ElectionMin, lets the smallest election timeout grow up
	// to it while round trips or pauses of processes are too long for ElectionMin. The
	// heartbeat stays. With promises, the disk must store Write.Promise.
	TimeoutLimit Duration
	// TransferRest is the time from the start of a leadership transfer to the
	// TimeoutNow that completes it. The leader's lease ends at the start, so work that
	// relies on the lease can end in the meantime.
	TransferRest Duration
	// CommitDelay is how long a leader may put off telling followers of a commit while commands
	// follow each other within that time, so that the next one takes the news along. Followers that
	// have forwarded a command or a read learn it at once. 0 means no delay.
	CommitDelay Duration
	// PairPatience is how much longer the leader of two voters stays in office without an answer. No other leader
	// can be elected meanwhile, so this spares them an election after a pause. It lengthens no lease, nor Confirmed.
	PairPatience Duration
	// StallAfter is how long a write to the leader's disk may take before the leader
	// transfers its leadership; 0 means a second, or ElectionMax if that is longer.
	StallAfter Duration
	// Level is the feature level of this program; 0 means LevelNow. Tests set lower
	// ones.
	Level Level
	// TrailBytes is how much of the log before the newest snapshot is kept for members
	// that lack it. Members that are further behind get the snapshot. 0 means a quarter
	// of MaxLogBytes.
	TrailBytes int

	MaxAppendBytes      int // of entries in one AppendEntries, unless a single entry is larger
	MaxInflight         int // AppendEntries sent to a peer and not yet acknowledged
	MaxInflightBytes    int // the same in bytes
	MaxUncommittedBytes int // of entries in a leader's log; it refuses proposals beyond that
	MaxLogBytes         int // of the log since its cut; a leader refuses proposals beyond that, and a slow follower entries
	MaxCommandBytes     int // of one command

	// MakesRoom reports whether a command makes the state machine smaller, so that a
	// snapshot may fit that did not fit before. A full log still accepts such commands,
	// up to an eighth beyond MaxLogBytes. If it is nil, there are none.
	MakesRoom func(command []byte) bool

	// Needs returns the feature level that a program needs to apply a command. A leader
	// refuses the command with ReasonLevel until all members have that level, and raises
	// Configuration.Floor before it appends the first one. If it is nil, any program will do.
	Needs func(command []byte) Level

	// Hear receives the note of a read on the leader, before the index of that read is chosen. The reader
	// gets its answer with the index. Both have at most NoteMax bytes. It must be quick. If it is nil,
	// notes are ignored. Only programs of LevelRoom can read a note. It may receive a note more than once.
	Hear func(note string) (answer string)

	// Hold is the index of an entry that has crashed this server each time it was
	// applied; 0 means none. Neither it nor any later entry is handed out until the
	// cluster skips it: see ChangeSkip.
	Hold Index

	// DurableApply delays Output.Apply until this server has the entries on disk. It
	// must be set if the state machine is durable by itself.
	DurableApply bool
}

// The defaults, and the limits of Config.
const (
	DefaultElectionMin = 150 * Millisecond // the paper's range (§5.2)
	DefaultElectionMax = 300 * Millisecond
	DefaultHeartbeat   = 50 * Millisecond
	// DefaultTimeoutLimit is the TimeoutLimit of the library and the service. Members that are
	// slower than that are taken for failed.
	DefaultTimeoutLimit = 10 * Second
	MinHeartbeat        = Millisecond // a round trip of a local network, and thousands of wake-ups a second

	// FastSpread is the longest random delay after which a follower starts an election
	// when the leader's connections have closed. The delay avoids split votes.
	FastSpread = 15 * Millisecond
	// FastRetry is the pause after such a pre-vote was refused: the voter may notice
	// the closed connections a moment later.
	FastRetry = 5 * Millisecond

	defaultMaxAppendBytes      = 512 << 10 // one frame that a gigabit link carries in 4 ms
	defaultMaxInflight         = 256
	defaultMaxInflightBytes    = 8 << 20
	defaultMaxUncommittedBytes = 64 << 20
	defaultMaxLogBytes         = 512 << 20
	defaultMaxCommandBytes     = 4 << 20
	// The others can commit without the leader's disk, so there is no hurry, and a
	// single large sync by another program is no reason to change the leader.
	defaultStallAfter = Second

	defaultMaxDrift = 5_000 // 0.5 %, ten times the drift of a quartz clock

	// AutoFloor is the smallest election timeout that AutoTiming chooses. Below it, pauses of
	// processes and machines would start elections, and not only failures.
	AutoFloor = 40 * Millisecond
)

// WithDefaults returns c with the defaults for fields that are zero.
func (c Config) WithDefaults() Config {
	if c.ElectionMin == 0 && c.ElectionMax == 0 {
		c.ElectionMin, c.ElectionMax = DefaultElectionMin, DefaultElectionMax
	}
	if c.Heartbeat == 0 {
		c.Heartbeat = DefaultHeartbeat
	}
	or := func(v *int, d int) {
		if *v == 0 {
			*v = d
		}
	}
	or(&c.MaxDrift, defaultMaxDrift)
	if c.StallAfter == 0 {
		c.StallAfter = max(defaultStallAfter, c.ElectionMax)
	}
	if c.Level == 0 {
		c.Level = LevelNow
	}
	or(&c.MaxAppendBytes, defaultMaxAppendBytes)
	or(&c.MaxInflight, defaultMaxInflight)
	or(&c.MaxInflightBytes, defaultMaxInflightBytes)
	or(&c.MaxUncommittedBytes, defaultMaxUncommittedBytes)
	or(&c.MaxLogBytes, defaultMaxLogBytes)
	or(&c.MaxCommandBytes, defaultMaxCommandBytes)
	or(&c.TrailBytes, c.MaxLogBytes/4)
	// A command that can never fit must be refused as too large, and not as an overload
	// that will pass.
	c.MaxCommandBytes = min(c.MaxCommandBytes, c.MaxUncommittedBytes, c.MaxLogBytes)
	return c
}

// Check returns an error if the configuration is not valid.
func (c Config) Check() error {
	c = c.WithDefaults()
	switch {
	case c.Self == 0:
		return errors.New("raft: the member's own id is 0")
	case c.Group == 0:
		return errors.New("raft: the group id is 0")
	case c.Incarnation == 0:
		return errors.New("raft: the incarnation is 0; it must be drawn at random with the data directory")
	case len(c.ClientAddr) > textMax || len(c.PeerAddr) > textMax:
		return errors.New("raft: an address is longer than 1024 bytes")
	case c.MaxDrift < 0 || c.MaxDrift > 200_000:
		return errors.New("raft: the clock drift must be between 0 and 200,000 parts per million")
	case c.TimeoutLimit < 0 || c.TimeoutLimit > promiseMax:
		return errors.New("raft: the limit of the election timeout must be between 0 and 1,000 s")
	case c.Level > LevelNow:
		return errors.New("raft: the feature level is above this program's")
	case c.StallAfter < 0 || c.TrailBytes < 0:
		return errors.New("raft: a limit is negative")
	case c.MaxAppendBytes < 0 || c.MaxInflight < 0 || c.MaxInflightBytes < 0 ||
		c.MaxUncommittedBytes < 0 || c.MaxLogBytes < 0 || c.MaxCommandBytes < 0:
		return errors.New("raft: a limit is negative")
	}
	if err := CheckTiming(c.Heartbeat, c.ElectionMin, c.ElectionMax); err != nil {
		return errors.New("raft: " + err.Error())
	}
	return nil
}

// CheckTiming returns an error if a heartbeat and the range of the election timeout do
// not fit together, or if the heartbeat is so short that its unit was probably
// forgotten.
func CheckTiming(heartbeat, electionMin, electionMax Duration) error {
	switch {
	case heartbeat < MinHeartbeat:
		return errors.New("the heartbeat must be at least 1 ms, or the leader would do nothing else")
	case electionMax < electionMin:
		return errors.New("the smaller election timeout must come first")
	case heartbeat > electionMin/2:
		return errors.New("the heartbeat must be at most half of the smallest election timeout, or one lost heartbeat starts an election")
	}
	return nil
}
