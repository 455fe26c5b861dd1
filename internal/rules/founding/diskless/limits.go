package diskless

import "veche/internal/rules/founding/roster"

// A Time is a number of milliseconds. As a moment it is above 0, on a clock of the caller.
type Time = roster.Millis

const (
	// TTLMax is the longest TTL of a master's term. Founders wait it out, so it cannot be a setting.
	TTLMax Time = 10_000
	// Hold is how long a leader may wait with its answer if the candidate that asks has the latest View.
	Hold Time = 1000
	// HandoverMax is how long any voter that leaves waits for its removal. After another voter's pause, Raft refuses that for 3 s.
	HandoverMax Time = 4000
	// LingerMax is how long after its signal a voter keeps a cluster alive for others. Most platforms kill it after 30 s.
	LingerMax Time = 25_000

	// ContactMax is for how long a Status counts as present.
	ContactMax = 3 * Hold
	// SilenceMin is after how long a member that does not answer is replaced, unless the election timeout is long.
	SilenceMin Time = 1000
	// GatherTime is how long a new leader waits for spare candidates before it lets the cluster shrink.
	GatherTime Time = 300
	// successorMax is how long a voter that leaves keeps its vote while a successor catches up. It is half of HandoverMax.
	successorMax Time = 2000
	// Timeout is how long a new cluster, a majority that has met again, or a new member may take to serve.
	Timeout Time = 10_000
	// restTime is how long a candidate whose member has failed does not run another one.
	restTime Time = 10_000
	// A candidate that has lost a Seat backs off for backoffMin, and four times as long after each further loss, up
	// to backoffMax.
	backoffMin, backoffMax Time = 30_000, 8 * 3_600_000
	// huddleMax is for how long a majority on one machine may be a step of a deploy, once the newcomers may vote.
	huddleMax Time = 60_000

	// newcomersMax is how many new candidates a leader calls at once, to learn whether it can connect to them.
	newcomersMax = 20
	// NamedMax is how many candidates a message names.
	NamedMax = 5
)
