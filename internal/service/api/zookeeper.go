package api

import (
	"strconv"
	"strings"
)

// TreeReport describes ZooKeeper's tree.
type TreeReport struct {
	Nodes      int   `json:"nodes"` // with the four that every tree has; 0 before the first session
	Sessions   int   `json:"sessions"`
	Zxid       int64 `json:"zxid"`
	Size       int64 `json:"size"` // in bytes, as the quota counts it
	Ephemerals int   `json:"ephemerals"`
	DataSize   int64 `json:"data_size"` // the bytes of paths and data
}

// ZooKeeperReport describes the tree as a member has it, and that member's port for ZooKeeper's clients.
type ZooKeeperReport struct {
	TreeReport
	Address     string `json:"address,omitempty"` // those without TLS, comma-separated
	TLSAddress  string `json:"tls_address,omitempty"`
	Connections int    `json:"connections"` // that hold a session
	Watches     int    `json:"watches"`
	// Settings are those that all members with the port should share, by flag. Earlier releases report none.
	Settings map[string]string `json:"settings,omitempty"`
}

// A Figure is a number that ZooKeeper's monitors read.
type Figure struct {
	Name, Help string
	Value      float64
	Counter    bool // it never falls
}

// A NodePage describes a node and some of its children, as far as a client without an identity may read them.
type NodePage struct {
	Protected bool `json:"protected,omitempty"` // then all else is empty
	NodeSummary
	Version  int32    `json:"version"`
	Created  int64    `json:"created"` // in milliseconds since 1970
	Modified int64    `json:"modified"`
	ACL      []string `json:"acl,omitempty"` // the first entries as SCHEME:ID:RIGHTS, without the hashes of passwords
	ACLCut   bool     `json:"acl_cut,omitempty"`
	// Data are the first bytes, as text or else in hexadecimal.
	Data    string `json:"data"`
	Hex     bool   `json:"hex,omitempty"`
	DataCut bool   `json:"data_cut,omitempty"`

	Rows []ChildRow `json:"rows,omitempty"`
	Next string     `json:"next,omitempty"` // the parameter from of the next page, if there is one
}

// A NodeSummary has the size and the kind of a node.
type NodeSummary struct {
	Bytes     int32  `json:"bytes"`
	Children  int32  `json:"children"`
	Session   string `json:"session,omitempty"` // of an ephemeral node, in hexadecimal
	TTLMS     int64  `json:"ttl_ms,omitempty"`
	Container bool   `json:"container,omitempty"`
}

// A ChildRow is a child in a NodePage.
type ChildRow struct {
	Name      string `json:"name"`
	Cut       bool   `json:"cut,omitempty"`       // the name is longer
	Protected bool   `json:"protected,omitempty"` // then the summary is empty
	NodeSummary
}

// A SessionPage lists some of ZooKeeper's sessions.
type SessionPage struct {
	Rows []SessionRow `json:"rows,omitempty"`
	Next string       `json:"next,omitempty"` // as in a NodePage
	// Unanswered names the members whose clients are missing.
	Unanswered []string `json:"unanswered,omitempty"`
}

// A SessionRow is a session.
type SessionRow struct {
	ID       string `json:"id"`        // in hexadecimal
	TimeoutS int64  `json:"timeout_s"` // rounded up
	// Nodes are its first ephemeral nodes that a client without an identity finds from the root.
	Nodes []string `json:"nodes,omitempty"`
	More  bool     `json:"more,omitempty"` // it has further ones that such a client finds
	// Client is its latest connection, which was made to Member. It is nil if no member that has answered knows that.
	Client     *VisitReport `json:"client,omitempty"`
	Member     string       `json:"member,omitempty"`
	Attachment int64        `json:"-"` // of that connection
}

// VisitsPath is where a member serves its VisitsReport to the others.
const VisitsPath = "/veche/v1/sessions"

// A VisitsReport has those of some sessions whose latest connection was made to one member.
type VisitsReport struct {
	ID        ID                      `json:"id"`
	Cluster   string                  `json:"cluster"`
	Protected bool                    `json:"protected,omitempty"` // users are enabled
	Visits    map[string]*VisitReport `json:"visits"`              // by session
}

// A VisitReport describes such a connection.
type VisitReport struct {
	Address    string `json:"address"`
	Attachment int64  `json:"attachment"` // its number among the connections of the session
	Closed     bool   `json:"closed,omitempty"`
	SilentMS   int64  `json:"silent_ms"` // since its latest request
}

// SessionName writes the id of a session as ZooKeeper does. An imported one may be negative, but gets no sign.
func SessionName(id int64) string { return "0x" + strconv.FormatUint(uint64(id), 16) }

// ParseSession reads a SessionName, with or without its prefix.
func ParseSession(name string) (int64, error) {
	id, err := strconv.ParseUint(strings.TrimPrefix(name, "0x"), 16, 64)
	return int64(id), err
}
