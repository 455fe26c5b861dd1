package service

import (
	"context"
	"encoding/hex"
	"slices"

	"veche/host"
	"veche/internal/service/api"
	"veche/raft"
)

// Node is the part of a host that a server needs. FromHost returns that of a running
// host.
type Node interface {
	// Propose replicates a command, from any member, and returns the state machine's
	// answer. It waits for a leader until ctx ends. The errors are those of host.
	Propose(ctx context.Context, command []byte) (host.Result, error)
	// Read calls f when the state machine has applied all that was acknowledged before
	// the call. It waits for a leader until ctx ends.
	Read(ctx context.Context, f func(host.StateMachine)) error
	// View calls f with the state machine as it is on this member.
	View(f func(host.StateMachine))
	// Backup captures the state with all that was acknowledged before the call.
	Backup(ctx context.Context) (*host.Capture, error)
	// Change changes the configuration and returns the index of the last entry that
	// this took, once it is committed. Only the leader can do it; a refusal is a
	// *host.RefusedError.
	Change(ctx context.Context, changes []raft.Change) (raft.Index, error)
	// Transfer transfers leadership to a member, or to the best one if to is 0, and
	// waits until another member leads. Only the leader can do it.
	Transfer(ctx context.Context, to raft.NodeID) error
	// Status returns the newest status of the member, without waiting.
	Status() Status
	// Brief returns a few fields of the status, at less cost.
	Brief() host.Brief
}

// A LiveNode is a Node with two more methods of a host. Any other Node is polled, and has all its renewals in the log.
type LiveNode interface {
	Node
	ReadNoted(ctx context.Context, note string, f func(_ host.StateMachine, answer string)) error
	Changed() <-chan struct{}
}

// FromHost returns the Node of a host whose state machine is a Machine.
func FromHost(h *host.Host) LiveNode { return hostNode{h} }

type hostNode struct{ *host.Host }

// Status returns the host's status with the time on its clock.
func (n hostNode) Status() Status { return Status{Status: n.Host.Status(), Now: n.Now()} }

// Status is the status of a member at one moment.
type Status struct {
	host.Status
	Now raft.Time // on the clock of the times in host.Status
}

// State is a Status with the methods that front ends need, which are no part of the public API.
type State Status

// KnownLeader returns the leader as far as this member knows it; 0 if there is none.
func (st *State) KnownLeader() raft.NodeID {
	if st.HaltReason() != "" {
		return 0
	}
	return st.Leader
}

// HasLease reports whether this member may answer reads by itself. A lease that has expired keeps its end in Lease.
func (st *State) HasLease() bool { return st.Confirmed && st.Lease != 0 }

// ClusterHex returns the cluster's id in hex; empty before the cluster is founded.
func (st *State) ClusterHex() string {
	if st.Cluster == (raft.ClusterID{}) {
		return ""
	}
	return hex.EncodeToString(st.Cluster[:])
}

// HaltReason returns why the member has halted; empty while it runs.
func (st *State) HaltReason() string {
	switch {
	case st.Fault != "":
		return st.Fault
	case st.Err != nil:
		return st.Err.Error()
	}
	return ""
}

// IsLearner reports whether a member is a learner. A voter that is about to become one
// is not.
func (st *State) IsLearner(id raft.NodeID) bool {
	return slices.Contains(st.Config.Learners, id) && !slices.Contains(st.Config.Outgoing, id)
}

// ChangePending reports whether a change of the configuration is in progress.
func (st *State) ChangePending() bool {
	return st.ConfigIndex > st.Commit || len(st.Config.Outgoing) > 0
}

// Named returns the id and name of a member.
func (st *State) Named(id raft.NodeID) api.Named {
	m, _ := st.Config.Member(id)
	return api.Named{ID: api.ID(id), Name: m.Name}
}

// Names returns the names of all members.
func (st *State) Names() map[raft.NodeID]string {
	names := make(map[raft.NodeID]string, len(st.Config.Members))
	for _, m := range st.Config.Members {
		names[m.ID] = m.Name
	}
	return names
}

// Corrupt reports whether this member's data differ from those of the others.
func (st *State) Corrupt(id raft.NodeID) bool {
	return slices.ContainsFunc(st.Differences, func(d raft.Difference) bool { return d.Member == id })
}

// MemberReports returns the members of a configuration.
func MemberReports(c *raft.Configuration) []api.MemberReport {
	list := []api.MemberReport{}
	for _, m := range c.Members {
		voter, old := slices.Contains(c.Voters, m.ID), slices.Contains(c.Outgoing, m.ID)
		list = append(list, api.MemberReport{
			ID: api.ID(m.ID), Name: m.Name, Peer: m.PeerAddr, Client: m.ClientAddr, Learner: !voter && !old,
			Leaving: old && !voter, Started: m.Incarnation != 0, Priority: m.Priority, Level: int(m.Level),
		})
	}
	return list
}
