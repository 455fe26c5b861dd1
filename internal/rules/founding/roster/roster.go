package roster

import (
	"slices"

	"veche/raft"
)

// Seconds is the length of a client lease, rounded up.
type Seconds int64

const (
	// TTLMax is the longest lease that any cluster of ephemeral candidates grants.
	TTLMax Seconds = 10
	// revisionMargin lies between the highest known revision and a new cluster's, since the last ones may be unknown.
	revisionMargin = 1_000_000
	// revisionMax leaves a cluster room to count on.
	revisionMax = 1 << 62
	// strayRevisionMax limits what is believed of a Roster that counts as blank. As a date, it is in the year 2255.
	strayRevisionMax = 1 << 53
)

// An InstanceID names where a candidate runs. In Kubernetes that is a pod, whose name may be used again, but not its
// UID. Elsewhere the UID is that of a file which only one process can lock.
type InstanceID struct {
	Name string `json:"name"`
	UID  string `json:"uid"`
}

// A Voter is a member that votes, or is about to.
type Voter struct {
	ID       raft.NodeID `json:"id,string"`
	Addr     string      `json:"address"`
	Instance InstanceID  `json:"pod"` // zero if the leader has not learnt it; such a voter is never gone
}

// A Roster is the record of the latest cluster. The zero value is blank. Later releases must be able to read its JSON.
type Roster struct {
	Epoch  raft.NodeID `json:"epoch,string"` // the id of the founder, or a new one after Secede
	Term   raft.Term   `json:"term"`         // of the leader that has written it; 0 from the founder
	Serial uint64      `json:"serial"`       // counts the writes, since an equal one would keep the object's version

	Voters []Voter `json:"voters"`
	Next   []Voter `json:"next,omitempty"`   // the voters after a change that may be under way
	Closed bool    `json:"closed,omitempty"` // the last voter has stopped

	TTL  Seconds `json:"ttl"`            // the longest lease that the cluster may have granted
	Wait Seconds `json:"wait,omitempty"` // the same of earlier clusters, until this one has served

	Floor    int64 `json:"floor"`    // the revision at which the cluster has begun
	Revision int64 `json:"revision"` // one that it has reached

	// Timeout is the longest one of the members. It is 0 if they do not stop by themselves, as up to e475cb19.
	Timeout Millis `json:"timeout,omitempty"`
	Holder  string `json:"holder,omitempty"` // the pod that holds it, for operators
}

// Blank reports whether the Roster says nothing: it is new, or something has reset it.
func (r *Roster) Blank() bool { return r.Epoch == 0 }

// Vacant reports whether the Roster names no cluster that may run.
func (r *Roster) Vacant() bool { return r.Blank() || r.Closed }

// Timed reports whether the recorded cluster stops unless it renews the Roster.
func (r *Roster) Timed() bool { return r.Timeout != 0 }

// Valid reports whether a candidate may have written the Roster.
func (r *Roster) Valid() bool {
	named := !slices.ContainsFunc(r.All(), func(v Voter) bool { return v.ID == 0 })
	return !r.Blank() && len(r.Voters) > 0 && named &&
		r.Timeout >= 0 && r.Timeout < revisionMax &&
		min(r.TTL, r.Wait) >= 0 && max(r.TTL, r.Wait) <= TTLMax &&
		min(r.Floor, r.Revision) >= 0 && max(r.Floor, r.Revision) < revisionMax
}

// StrayRevision returns the revision of a Roster that counts as blank, or 0 if it is not credible.
func (r *Roster) StrayRevision() int64 {
	if r.Revision < 0 || r.Revision >= strayRevisionMax {
		return 0
	}
	return r.Revision
}

// All returns the present and the next voters. A voter may appear twice.
func (r *Roster) All() []Voter { return slices.Concat(r.Voters, r.Next) }

// Before reports whether a Roster was written before another one. If it is read afterwards, it is a restored copy, and counts as blank.
func (r *Roster) Before(other *Roster) bool {
	if r.Epoch != other.Epoch {
		return r.Floor < other.Floor
	}
	return r.Term < other.Term || r.Term == other.Term && r.Serial < other.Serial
}

// A Cluster is what a leader has to record.
type Cluster struct {
	Term         raft.Term
	Voters, Next []Voter
	TTL          Seconds // the longest lease that a member wants to grant
	Revision     int64

	Timeout   Millis // the longest of the members, with those that are about to be added
	Holder    string
	Uncovered bool // the leader's cover has ended
}

// Records reports whether a leader has nothing to write. It writes before each proposal, and once in each term,
// so that no earlier write can still succeed.
func (r *Roster) Records(c Cluster) bool {
	return r.Term == c.Term && slices.Equal(r.Voters, c.Voters) && len(r.Next) == 0 && len(c.Next) == 0 &&
		r.Timeout == c.Timeout &&
		r.TTL >= c.TTL && c.Revision-r.Revision < revisionMargin/2
}

// Record returns what a leader writes in the place of the Roster that it has read, or false if that is of another cluster.
// known is the latest Roster of its own cluster that it has read or written. A majority must have confirmed the
// leader's term and committed voters after the read. The leader may propose c.Next only in that term, and before its next read.
//
// The cluster's Wait must have passed, since the result drops it. Each of the next voters must have taken its seat.
// A leader must not allow a TTL that it reads from a later term, since that term's leader may not know of its own write.
func (r *Roster) Record(known *Roster, c Cluster) (Roster, bool) {
	if !r.Blank() && r.Epoch != known.Epoch {
		return Roster{}, false
	}
	if r.Blank() && c.Uncovered {
		return Roster{}, false // a successor's Roster may have been erased
	}
	ttl := max(r.TTL, known.TTL, c.TTL)
	return Roster{
		Epoch: known.Epoch, Term: c.Term, Serial: max(r.Serial, known.Serial) + 1,
		Voters: c.Voters, Next: c.Next, TTL: ttl, Floor: known.Floor, Revision: max(r.Revision, known.Revision, c.Revision),
		Timeout: c.Timeout, Holder: c.Holder,
	}, true
}

// Close returns what a voter writes after its member has stopped for good, or false unless it was the last one.
// idle says that the member had applied all that was committed, up to a revision, and had no client lease left.
func (r *Roster) Close(self raft.NodeID, idle bool, revision int64) (Roster, bool) {
	if len(r.Voters) != 1 || r.Voters[0].ID != self || len(r.Next) != 0 {
		return Roster{}, false
	}
	closed := *r
	closed.Serial, closed.Closed, closed.Revision = r.Serial+1, true, max(r.Revision, revision)
	if idle {
		closed.TTL = 0
	}
	return closed, true
}
