package founding

import (
	"veche/internal/consensus/survivor"
	"veche/internal/rules/founding/successor"
	"veche/raft"
)

// A Stage is how far a log has come towards a cluster.
type Stage uint8

// The stages of a log.
const (
	Empty   Stage = iota
	Listed        // it has a list of members, and has promised nothing
	Pledged       // it has confirmed a list of founders
	Member        // it belongs to a cluster, or a cluster has just taken the server
)

// A Disk is what a server knows of its data directory. The zero value is an empty directory.
type Disk struct {
	Known   bool // it had an identity before this start
	Claimed bool // it records that another cluster has dialed the server

	Stage       Stage
	Alone       bool // the server is the only founder of a cluster that does not exist yet
	SelfFounded bool // see successor.SelfFounded
}

// Read returns what a log says, which is all but Known and Claimed. members count unless the log has
// its own. taken is the cluster that has just taken the server, or zero.
func Read(log *raft.Restored, self raft.Member, members raft.Configuration, taken raft.ClusterID) Disk {
	hard, none := log.Hard, raft.ClusterID{}
	d := Disk{SelfFounded: successor.SelfFounded(self, hard.Cluster, hard.Term)}
	if recorded, ok := survivor.Configuration(log); ok {
		d.Stage, members = Listed, recorded
	}
	switch {
	case taken != none:
		d.Stage = Member
	case hard.Standing == raft.Pledged: // its Cluster is the digest of a list
		d.Stage = Pledged
	case hard.Standing != raft.Fresh || hard.Cluster != none:
		d.Stage = Member
	}
	d.Alone = d.Stage != Member && len(members.Members) == 1 && members.Members[0].ID == self.ID
	return d
}
