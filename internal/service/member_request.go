package service

import (
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"strings"

	"veche/internal/service/api"
	"veche/raft"
)

var changeKinds = map[string]raft.ChangeKind{
	"add-learner": raft.ChangeAddLearner, "add-voter": raft.ChangeAddVoter, "promote": raft.ChangePromote,
	"demote": raft.ChangeDemote, "remove": raft.ChangeRemove, "update": raft.ChangeUpdate, "skip": raft.ChangeSkip,
}

// changesOf converts the request for the core.
func changesOf(q *api.ChangeRequest) ([]raft.Change, error) {
	if n := len(q.Changes); n == 0 || n > changesMax {
		return nil, InvalidError(fmt.Sprintf("the request has %d changes; it must have 1 to %d", n, changesMax))
	}
	out := make([]raft.Change, len(q.Changes))
	for k := range q.Changes {
		m := &q.Changes[k]
		kind, ok := changeKinds[m.Kind]
		if !ok {
			return nil, InvalidError(fmt.Sprintf("unknown change %q; the changes are add-learner, add-voter, promote, demote, remove, update and skip", api.CleanName(m.Kind)))
		}
		out[k] = raft.Change{Kind: kind, Index: raft.Index(m.Entry), Force: m.Force && kind != raft.ChangeAddVoter, Member: raft.Member{
			ID: raft.NodeID(m.ID), Name: m.Name, PeerAddr: m.Peer, ClientAddr: m.Client, Promote: m.Promote,
		}}
		if m.Priority != nil {
			out[k].Member.Priority = min(*m.Priority, raft.PriorityMax)
		}
	}
	return out, nil
}

// AssignIDs sets the ids of additions without one. It is called once, before the first
// attempt.
func AssignIDs(q *api.ChangeRequest, c *raft.Configuration) {
	for k := range q.Changes {
		if m := &q.Changes[k]; m.ID == 0 && strings.HasPrefix(m.Kind, "add-") {
			m.ID = api.ID(NewMemberID(c))
		}
	}
}

// NewMemberID returns a random id that no member has or had.
func NewMemberID(c *raft.Configuration) raft.NodeID {
	for {
		var b [8]byte
		rand.Read(b[:]) // never fails
		id := raft.NodeID(binary.BigEndian.Uint64(b[:]))
		if _, known := c.Member(id); id != 0 && !known && !wasRemoved(c, id) {
			return id
		}
	}
}

// changeReport returns the configuration of a status.
func (s *Service) changeReport(st *State) *api.ChangeReport {
	r := &api.ChangeReport{
		Cluster: st.ClusterHex(), Term: uint64(st.Term), Leader: st.Named(st.KnownLeader()),
		Members: MemberReports(&st.Config), Configuration: raft.AppendConfiguration(nil, &st.Config),
	}
	if a := s.Auth(); a.Enabled {
		r.AuthRevision = a.Revision
	}
	return r
}
