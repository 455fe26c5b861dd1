package founding

import (
	"veche/internal/rules/founding/successor"
	"veche/raft"
)

// An Action is what a starting server does next.
type Action uint8

// The actions.
const (
	Resume        Action = iota // go on in its cluster
	Join                        // ask a running cluster to take it
	MeetFounders                // found a cluster together with all servers of its list
	FoundAlone                  // found a cluster of one
	AwaitOperator               // run without a cluster, since its disk may be lost or not mounted
	Refuse                      // end with an error
	AwaitCluster                // run without a cluster, until the one that has dialed it takes it in or is dead
)

// A Reason is why a start is refused.
type Reason uint8

// The reasons.
const (
	Exists Reason = iota + 1 // veche found was given a directory that is taken
	Sought                   // another cluster has dialed the server before it could found one
	Second                   // another cluster has dialed it afterwards
)

// A Decision is how a start goes on.
type Decision struct {
	Action Action
	Reason Reason // with Refuse
	// Wary is set with FoundAlone if the server first listens for an earlier cluster, and stops if it is dialed.
	Wary bool
}

// Decide returns how a start goes on. A server asks again when it knows more: after it has opened its
// log, and after a Join. Until Read has seen the members, MeetFounders stands for any founding.
func Decide(s Settings, d Disk) Decision {
	switch {
	case s.Joins() && d.Stage == Empty, s.Join && d.Stage == Listed:
		return Decision{Action: Join}
	case d.Claimed && s.Kind == Voter && s.Lone() && d.Alone:
		return Decision{Action: AwaitCluster}
	case d.Claimed && s.Kind == Etcd && s.Lone() && (d.Alone || !d.Known):
		return Decision{Action: Refuse, Reason: Sought}
	case d.Alone && (s.Found || s.Kind == Etcd && s.Lone()):
		return Decision{Action: FoundAlone, Wary: s.Lone()}
	case d.Alone:
		return Decision{Action: AwaitOperator}
	case d.Known && s.Found && s.Kind == Server:
		return Decision{Action: Refuse, Reason: Exists}
	case d.Claimed && d.SelfFounded:
		return Decision{Action: Refuse, Reason: Second}
	case d.Stage == Member:
		return Decision{Action: Resume}
	}
	return Decision{Action: MeetFounders}
}

// GivesWay reports whether a running server ends for good when a member of another cluster dials it,
// since its own cluster may be an accident. One that is called as etcd goes on if its cluster has
// grown, since tools like kubeadm keep a list of one on the first member.
func GivesWay(s Settings, self raft.Member, now *raft.Status) bool {
	grown := s.Kind == Etcd && len(now.Config.Voters) > 1
	return s.Lone() && !grown && successor.SelfFounded(self, now.Cluster, now.Term)
}
