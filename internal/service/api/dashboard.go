package api

import "time"

// LookPath is where a member serves its LookReport, on the client port. It asks no
// other member, so members that poll each other make no loop.
const LookPath = "/veche/v1/look"

// LookReport is the state of one member at one moment. Durations such as AgoMS are as
// of Now, on the member's own clock.
type LookReport struct {
	Now    time.Time    `json:"now"`
	Status StatusReport `json:"status"`
	// LeftMS is the time until the election timer fires, of DrawnMS in all; on the
	// leader it is the time until the next heartbeat.
	LeftMS  int64 `json:"left_ms"`
	DrawnMS int64 `json:"drawn_ms"`
	// Transferee is the member to which leadership is being transferred; 0 if there is
	// none.
	Transferee ID `json:"transferee"`
	// Ballots are the votes in the election that the member has started, if any.
	Ballots []BallotReport `json:"ballots,omitempty"`
	Log     []LogEntry     `json:"log"` // the last entries, in order of index
	LeasesReport
	// Protected reports that authentication is enabled on the member.
	Protected bool          `json:"protected,omitempty"`
	Heard     []HeardReport `json:"heard"` // messages from the other members
	// Events are the events after the requested id, the oldest first, and Last is the
	// id to continue with. Missed is how many before them are no longer kept; -1 if the
	// process was restarted and their number is not known.
	Events []SeenEvent `json:"events,omitempty"`
	Last   string      `json:"last"`
	Missed int64       `json:"missed,omitempty"`
}

// LogEntry is one entry of a log, without its value.
type LogEntry struct {
	Index uint64 `json:"index"`
	Term  uint64 `json:"term"`
	Kind  string `json:"kind"`           // command, noop, config, other
	Key   string `json:"text,omitempty"` // operation and key of a command
}

// BallotReport is a voter's answer to a candidate.
type BallotReport struct {
	ID      ID     `json:"id"`
	Verdict string `json:"verdict"` // unknown, granted, refused
	Reason  string `json:"reason,omitempty"`
}

// HeardReport counts the messages from another member since the process started.
type HeardReport struct {
	ID       ID     `json:"id"`
	AgoMS    int64  `json:"ago_ms"`
	Messages uint64 `json:"messages"`
	Appends  uint64 `json:"appends"` // messages with entries
	Entries  uint64 `json:"entries"`
}

// SeenEvent is an event of a member's journal with its id.
type SeenEvent struct {
	ID string `json:"id"`
	EventReport
}

// EventReport is an event as /events sends it.
type EventReport struct {
	At     time.Time `json:"at"`
	Kind   string    `json:"kind"`
	Reason string    `json:"reason,omitempty"`
	Node   Named     `json:"node"`
	Peer   *Named    `json:"peer,omitempty"`
	Term   uint64    `json:"term,omitempty"`
	Index  uint64    `json:"index,omitempty"`
	Text   string    `json:"text"` // an English sentence
	// Repeat marks a step of a pre-vote that has occurred before. Only the newest of those are kept.
	Repeat bool `json:"repeat,omitempty"`
}

// LeasesReport is what clients hold by their leases.
type LeasesReport struct {
	Leases int `json:"leases"` // their number
	// Queues are locks and elections, the oldest first. QueuesCut reports whether there
	// may be more.
	Queues    []QueueReport `json:"queues,omitempty"`
	QueuesCut bool          `json:"queues_cut,omitempty"`
	// MasterChanges are the last changes of master, the newest first.
	MasterChanges []MasterChange `json:"master_changes,omitempty"`
	// Vacant has the last end of a term for the elections that have no master, the long terms first.
	// VacantCut reports whether there are more.
	Vacant    []MasterChange `json:"vacant,omitempty"`
	VacantCut bool           `json:"vacant_cut,omitempty"`
}

// QueueReport is a lock or an election, of the service, of veche elect or of etcd's own client.
// Its name and values are made printable and cut.
type QueueReport struct {
	Name    string `json:"name"`
	Lease   string `json:"lease"`   // that has the lock or leads, in hex
	Waiting int    `json:"waiting"` // other keys in the queue

	Value string    `json:"value,omitempty"`        // of the key that leads
	Token int64     `json:"token,omitempty,string"` // its create revision
	Next  [3]string `json:"next,omitzero"`          // the values of the first keys that wait

	// Master reports that the key that leads has a term in the history, unlike one of a group or of etcd's clients.
	Master  bool  `json:"master,omitempty"`
	SinceMS int64 `json:"since_ms,omitempty"` // the Unix time at which that began; 0 if it is not known
	// Ended is the end of the term before that one, if the history has its reason.
	Ended MasterChange `json:"ended,omitzero"`
}

// FrameReport is the state of all members at one moment.
type FrameReport struct {
	At      time.Time     `json:"at"` // on the clock of the server that shows the page
	Members []FrameMember `json:"members"`
}

// FrameMember is the last known state of a member.
type FrameMember struct {
	ID     ID     `json:"id"`
	Name   string `json:"name"`
	Client string `json:"client"`
	AgeMS  int64  `json:"age_ms"` // age of Look; -1 if the member never answered
	// Trouble is why Look is not newer: no_address, no_answer, not_in_time,
	// not_understood, someone_else. It is empty if the member answered.
	Trouble     string      `json:"trouble,omitempty"`
	ClockMS     int64       `json:"clock_ms"`      // its clock minus that of the page's server
	RoundTripUS int64       `json:"round_trip_us"` // of the last answer; ClockMS is at most that wrong
	Look        *LookReport `json:"look,omitempty"`
}
