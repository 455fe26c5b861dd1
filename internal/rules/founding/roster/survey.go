package roster

import (
	"slices"
	"strings"

	"veche/raft"
)

// A Pod is what Kubernetes says of one.
type Pod struct {
	InstanceID
	Addr      string // of its peer port; empty while it has no address
	Machine   string // empty while it is not scheduled, and so has never run
	Template  string // equal for pods that were made from the same template; may be empty
	Marked    bool   // it may have a steward, as its label or its specification shows
	Hinted    bool   // it is not Marked, but its specification has the peer port
	Ended     bool   // its containers have stopped for good
	Leaving   bool   // it is being deleted
	Restarted bool   // one of its containers has restarted
	Reborn    bool   // one of several containers has restarted, so another one may hold a term that its steward knows nothing of
}

// An Answer is what the candidate in a pod has said of itself.
type Answer struct {
	Voter
	Seated bool // it has a member, or has sent a Roster that names it as the founder
	Live   bool // its cluster has a leader, or has just been founded
	Fresh  bool // no steward in its pod has known a cluster
	Wary   bool // it has seen signs of a cluster that no Roster records

	Timeout Millis `json:",omitempty"` // after which its member stops without cover
}

// A Survey is the evidence of a founder. It was gathered in the order of these fields.
type Survey struct {
	Roster  Roster
	Pods    []Pod    // those with the label, the others of the founder's workload, and those of the voters
	Answers []Answer // with the founder's own; voters may have been asked before the list, unless the Roster is blank
	Foreign []string // the addresses of candidates that have other settings
	Self    InstanceID

	Timeout  Millis  // the founder's
	Expired  bool    // the Deadline of its Watch has passed
	Unlisted bool    // Pods may lack some that have a steward
	TTL      Seconds // the longest that it has known of, in case the Roster was erased
	// Abandoned says that the Roster is a claim of this very process, which it had given up when the write succeeded.
	Abandoned bool
}

// A Cause is why no cluster may be founded.
type Cause uint8

// The causes.
const (
	None     Cause = iota
	Live           // a cluster serves
	Foreign        // a pod has a candidate that does not use this Roster
	Majority       // too few voters are known to be gone
	Silent         // a pod that may have a steward has not answered
	Seated         // the Roster is blank, and a candidate still has a seat
	Unknown        // the Roster is blank, and there is no list of all pods
)

// String returns a sentence for the log. It is empty for None.
func (c Cause) String() string {
	return [...]string{
		Live:     "a cluster serves",
		Foreign:  "a candidate with other settings may have a cluster",
		Majority: "too few voters are known to be gone",
		Silent:   "a pod that may have a steward has not answered",
		Seated:   "the Lease object was reset, and a candidate is still a member",
		Unknown:  "the Lease object was reset, and there is no list of all pods",
	}[c]
}

// An Obstacle is a Cause, and the names of the pods that it is about.
type Obstacle struct {
	Cause Cause
	Pods  []string
}

// Obstacle returns what forbids a founding.
func (s *Survey) Obstacle() Obstacle {
	r := &s.Roster
	var pods [Seated + 1][]string
	note := func(c Cause, pod InstanceID, applies bool) {
		if applies && !slices.Contains(pods[c], pod.Name) {
			pods[c] = append(pods[c], pod.Name)
		}
	}
	for _, a := range s.Answers {
		note(Live, a.Instance, a.Live && !s.Expired)
		note(Seated, a.Instance, a.Seated && r.Blank() && !s.Expired)
	}
	for _, voters := range [][]Voter{r.Voters, r.Next} {
		left := slices.DeleteFunc(slices.Clone(voters), s.gone)
		enough := 2*len(left) > len(voters) || r.Timed() && len(voters) == 2 // one of a pair may Secede
		for _, v := range left {
			note(Majority, v.Instance, enough && !r.Closed && !s.Expired)
		}
	}
	for _, p := range s.Pods {
		note(Foreign, p.InstanceID, !p.Ended && slices.Contains(s.Foreign, p.Addr))
		answers := func(a Answer) bool { return a.Instance == p.InstanceID }
		note(Silent, p.InstanceID, s.Needs(p) && !slices.ContainsFunc(s.Answers, answers))
	}
	for c, names := range pods {
		if names != nil {
			return Obstacle{Cause(c), names}
		}
	}
	if r.Blank() && s.Unlisted && !s.Expired {
		return Obstacle{Cause: Unknown}
	}
	return Obstacle{}
}

// Needs reports whether a pod must answer, since it may be part of a cluster that the Roster does not record.
func (s *Survey) Needs(p Pod) bool {
	switch {
	case !p.Marked || p.Ended || p.Machine == "":
		return false
	case s.Expired:
		return false
	case s.Roster.Blank():
		return true
	case slices.ContainsFunc(s.Roster.All(), func(v Voter) bool { return s.Exists(v.Instance) }):
		return false
	}
	alike := func(own Pod) bool { return own.InstanceID == s.Self && own.Template == p.Template }
	return p.Template == "" || !slices.ContainsFunc(s.Pods, alike)
}

// Exists reports whether Kubernetes has a pod that has not ended.
func (s *Survey) Exists(id InstanceID) bool {
	return slices.ContainsFunc(s.Pods, func(p Pod) bool { return p.InstanceID == id && !p.Ended })
}

// gone reports whether a voter is shown never to act again. A pod may get another address, but only one process there has the port.
func (s *Survey) gone(v Voter) bool {
	if v.Instance.UID == "" || slices.ContainsFunc(s.Answers, func(a Answer) bool { return a.ID == v.ID }) {
		return false
	}
	if s.Roster.Timed() && s.Roster.Term == 0 && s.Roster.Wait != 0 && !s.Abandoned {
		return false // a founder that keeps crashing before it serves would found again at each start, and block the others
	}
	restarted := func(a Answer) bool { return a.Instance == v.Instance && port(a.Addr) == port(v.Addr) }
	deleted := !s.Exists(v.Instance) && !s.Unlisted && !s.Roster.Timed() // a deleted pod may run on
	return deleted || slices.ContainsFunc(s.Answers, restarted)
}

func port(addr string) string { return addr[strings.LastIndex(addr, ":")+1:] }

// Without returns the Survey as it would be if some candidates had pledged themselves.
func (s *Survey) Without(pledged []raft.NodeID) *Survey {
	then := *s
	then.Answers = slices.Clone(s.Answers)
	for i := range then.Answers {
		if a := &then.Answers[i]; slices.Contains(pledged, a.ID) {
			a.ID, a.Seated = 0, false
		}
	}
	return &then
}

// Found returns the Roster of a new cluster, or false if there is an Obstacle. The founder needs an id that no member
// has had. revision is the highest that it knows of, and date is in microseconds. If the write succeeds while the founder
// still has that id, it starts a member. That serves from the revision Floor on, once Wait has passed on every clock.
func (s *Survey) Found(founder Voter, ttl Seconds, revision, date int64) (Roster, bool) {
	if s.Obstacle().Cause != None {
		return Roster{}, false
	}
	r := &s.Roster
	wait := max(r.TTL, r.Wait)
	erased := r.Blank() && (s.Expired || slices.ContainsFunc(s.Answers, func(a Answer) bool { return !a.Fresh }))
	if slices.ContainsFunc(s.Answers, func(a Answer) bool { return a.Wary }) {
		wait = TTLMax
	} else if erased {
		wait = max(ttl, s.TTL)
	}
	floor := max(revision, r.Revision) + 1
	if wait != 0 {
		floor += revisionMargin
	}
	floor = max(floor, date)
	return Roster{
		Epoch: founder.ID, Serial: r.Serial + 1, Voters: []Voter{founder}, TTL: ttl, Wait: wait,
		Floor: floor, Revision: floor, Timeout: s.Timeout, Holder: founder.Instance.Name,
	}, true
}
