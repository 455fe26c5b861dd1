package api

// The endpoints for changes, on the client port: POST with JSON.
const (
	ChangePath   = "/veche/v1/change"
	TransferPath = "/veche/v1/transfer"
)

// ChangeRequest is a list of changes to the configuration, which take effect together.
type ChangeRequest struct {
	Changes []MemberChange `json:"changes"`
	// Cluster is the id of the cluster to change, in hex; empty for any.
	Cluster string `json:"cluster,omitempty"`
	// Again is set if an earlier attempt may have succeeded; if it did, the request
	// succeeds.
	Again bool `json:"again,omitempty"`
	// Forwarded is set if another member has forwarded the request; it is not forwarded
	// again.
	Forwarded bool `json:"forwarded,omitempty"`
}

// MemberChange is the change of one member. An addition without an id gets a new one.
type MemberChange struct {
	Kind     string `json:"kind"` // add-learner, add-voter, promote, demote, remove, update, skip
	ID       ID     `json:"id,omitempty"`
	Name     string `json:"name,omitempty"`
	Peer     string `json:"peer,omitempty"`     // host:port
	Client   string `json:"client,omitempty"`   // host:port
	Priority *uint8 `json:"priority,omitempty"` // nil: unchanged, or 0 for a new member
	Force    bool   `json:"force,omitempty"`    // even if voters do not answer, or the learner is behind
	Promote  bool   `json:"promote,omitempty"`  // for add-learner: make it a voter once it has caught up
	Replaces ID     `json:"replaces,omitempty"` // for add-learner: the member whose name and address it may take over
	Entry    uint64 `json:"entry,omitempty"`    // for skip: the index of the entry
}

// ChangeReport is the configuration after a change.
type ChangeReport struct {
	Cluster string         `json:"cluster"` // 128 bits in hex
	Term    uint64         `json:"term"`
	Leader  Named          `json:"leader"`
	Members []MemberReport `json:"members"`
	// Configuration is the configuration as raft encodes it. A server that joins starts
	// with it.
	Configuration []byte `json:"configuration"`
	// AuthRevision is the revision of users and roles if they are enabled, and otherwise 0. By it a server
	// that joins guards its peer port before it has the data.
	AuthRevision uint64 `json:"auth_revision,omitempty"`
}

// TransferRequest asks for a transfer of leadership to a member, or to the best one if
// To is 0.
type TransferRequest struct {
	To        ID   `json:"to"`
	Forwarded bool `json:"forwarded,omitempty"`
}

// TransferReport is the result of a transfer.
type TransferReport struct {
	From Named  `json:"from"`
	To   Named  `json:"to"`
	Term uint64 `json:"term"`
}
