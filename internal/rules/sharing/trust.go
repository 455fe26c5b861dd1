package sharing

import (
	"slices"
	"strconv"
	"strings"

	"veche/raft"
)

// A Setting is a flag in which all processes of a candidate must agree. Its value is empty if it is not set.
type Setting struct{ Flag, Value string }

// A Report is what the primary of a peer port says of itself.
type Report struct {
	Settings []Setting
	Addr     string // of the port, as Voters would have it
	Unready  string // why the candidate is not ready; empty if it is
	Leaving  bool
	Deployed bool // the deploy that has started the candidate may go on; false in release 70d586e7

	Cluster  raft.ClusterID // zero while it knows none that gives out tokens
	Left     raft.ClusterID // the one whose directory the primary has set aside, by the rules of package voterlist
	Revision int64          // one that an ephemeral cluster has reached
	Voters   []Voter
}

// A Voter has the addresses of a member. Client may be empty.
type Voter struct{ Peer, Client string }

// A Verdict is what follows from a Report.
type Verdict uint8

// The verdicts.
const (
	Stranger Verdict = iota // the primary is another candidate, and nothing in its Report counts
	Replaced                // the data directory now has another cluster, which may elect a second master
	Keep                    // the primary is this candidate, but knows no better cluster
	Follow                  // its cluster and voters are the ones to use
)

// Trust is what a process believes of the primaries of its port.
type Trust struct {
	Settings  []Setting // its own
	Ephemeral bool

	cluster  raft.ClusterID
	revision int64
}

// Cluster returns the one that the process follows, or zero.
func (t *Trust) Cluster() raft.ClusterID { return t.cluster }

// Judge records a Report, and returns the verdict. It explains Stranger and Replaced.
//
// An ephemeral cluster gives out tokens only once all terms of the earlier ones have ended, and begins above
// their revisions. A cluster with disks is exchanged only if the primary has seen the old one end.
func (t *Trust) Judge(r *Report) (v Verdict, why string) {
	var none raft.ClusterID
	switch why := t.difference(r.Settings); {
	case why != "":
		return Stranger, why
	case r.Cluster == none, len(r.Voters) == 0:
		return Keep, "" // a new primary looks for the cluster, which serves meanwhile
	case r.Cluster == t.cluster:
	case r.Leaving:
		return Keep, "" // its cluster may end with it
	case t.cluster == none, t.cluster == r.Left:
	case !t.Ephemeral:
		return Replaced, "its voter belongs to another cluster than before"
	case r.Revision <= t.revision:
		return Keep, ""
	}
	t.cluster, t.revision = r.Cluster, max(t.revision, r.Revision)
	return Follow, ""
}

// MayHold reports whether the process may run the candidate now that the port is free. A voter that finds no
// member in its directory might found a second cluster, while terms of the first are valid.
func (t *Trust) MayHold(dirHasMember bool) bool {
	return t.Ephemeral || dirHasMember || t.cluster == raft.ClusterID{}
}

// difference describes the first setting in which the primary differs, or returns "". A later release may have further
// ones.
func (t *Trust) difference(primary []Setting) string {
	for _, own := range t.Settings {
		other := Setting{Flag: own.Flag}
		if at := slices.IndexFunc(primary, func(s Setting) bool { return s.Flag == own.Flag }); at >= 0 {
			other = primary[at]
		}
		if other != own {
			return "it has " + other.text() + ", and this process has " + own.text()
		}
	}
	return ""
}

func (s Setting) text() string {
	if s.Value == "" {
		return "no --" + s.Flag
	}
	// A witness with its port is compared under that name.
	if s.Flag == "peers" && strings.HasPrefix(s.Value, "kubernetes:") {
		return "the witness " + strconv.Quote(s.Value)
	}
	return "--" + s.Flag + "=" + strconv.Quote(s.Value)
}
