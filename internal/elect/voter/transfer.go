package voter

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"veche/host"
	"veche/internal/consensus/progress"
	"veche/internal/daemon"
	"veche/internal/rules/election"
	"veche/internal/service"
	"veche/raft"
)

// goneAfter is the silence after which a leader's predecessor counts as failed.
const goneAfter = 5 * raft.Second

// An accession is how a member has come to lead.
type accession struct {
	mu          sync.Mutex  // guards: the rest
	followed    raft.NodeID // the latest leader; 0 if that was this member
	predecessor raft.NodeID
	given       bool // by a transfer from the predecessor, which has not connected anew since
}

func (a *accession) note(e raft.Event) {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch e.Kind {
	case raft.EventLeaderKnown:
		a.followed = e.Peer
	case raft.EventBecameCandidate:
		a.predecessor, a.given = a.followed, e.Reason == raft.ReasonTransferAsked
	case raft.EventBecameLeader:
		a.followed = 0
	}
}

func (a *accession) peerUp(id raft.NodeID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.given = a.given && id != a.predecessor
}

func (a *accession) read() (predecessor raft.NodeID, given bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.predecessor, a.given
}

// Leadership implements steward.Leader.
func (e *Embedded) Leadership() election.Leadership { return e.member.Load().leadership() }

// HasLeader reports whether the voter knows a leader.
func (e *Embedded) HasLeader() bool { return e.member.Load().Host.Brief().Leader != 0 }

// TransferLeadership implements steward.Leader.
func (e *Embedded) TransferLeadership(ctx context.Context, to uint64, ttl time.Duration) error {
	return e.member.Load().transferLeadership(ctx, raft.NodeID(to), ttl)
}

// Leadership implements steward.Leader.
func (s *Seated) Leadership() election.Leadership { return s.m.leadership() }

// TransferLeadership implements steward.Leader.
func (s *Seated) TransferLeadership(ctx context.Context, to uint64, ttl time.Duration) error {
	return s.m.transferLeadership(ctx, raft.NodeID(to), ttl)
}

func (m *member) leadership() election.Leadership {
	if m.Host.Brief().Leader != m.Self {
		return election.Leadership{}
	}
	s := m.Host.Status()
	predecessor, given := m.accession.read()
	self, _ := s.Config.Member(m.Self)
	r := election.Leadership{
		Term: uint64(s.Term), Config: uint64(s.ConfigIndex), Predecessor: uint64(predecessor),
		Busy: s.Transferee != 0 || len(s.Config.Outgoing) > 0 || s.ConfigIndex > s.Commit || s.Verdict.Own.Cause != progress.None,
	}
	for _, p := range s.Peers {
		if !slices.Contains(s.Config.Voters, p.ID) {
			continue
		}
		other, _ := s.Config.Member(p.ID)
		silence, stuck := raft.Duration(s.At-p.LastContact), progress.Of(&s.Verdict, p.ID).Cause != progress.None
		answers := p.LastContact != 0 && silence <= s.ElectionMax
		stores := !stuck && !p.Uncounted && p.Snapshot == 0 && s.Rooms[p.ID].Paused == 0
		r.Others = append(r.Others, election.Peer{
			ID: uint64(p.ID), Outranked: other.Priority < self.Priority, RoundTrip: election.Time(p.RoundTrip),
			Healthy: answers && stores && other.Level >= raft.LevelProgress, // earlier releases do not test their disks
		})
		if p.ID == predecessor {
			r.Given = given && !stuck && silenceOf(&s, p.ID) < goneAfter
		}
	}
	return r
}

// silenceOf returns how long ago a member was heard, also before the present Raft term.
func silenceOf(s *host.Status, id raft.NodeID) raft.Duration {
	for _, h := range s.Heard {
		if h.From == id {
			return raft.Duration(s.At - h.At)
		}
	}
	return raft.Duration(s.At)
}

// transferLeadership transfers leadership if all disks pass a test quickly enough for ttl, and for the leases of other
// clients.
func (m *member) transferLeadership(ctx context.Context, to raft.NodeID, ttl time.Duration) error {
	s := m.Host.Status()
	ctx, cancel := context.WithTimeout(ctx, max(daemon.HandOverMax, time.Duration(s.ElectionMax)))
	defer cancel()
	m.Host.View(func(sm host.StateMachine) {
		for _, l := range service.StoreOf(sm).Leases() {
			if l.Kept {
				ttl = min(ttl, time.Duration(l.Left)*time.Millisecond)
			}
		}
	})
	// Raft abandons a transfer after one election timeout.
	limit, began := min(time.Duration(election.TripMax(election.Time(ttl))), time.Duration(s.ElectionMin)/2), m.Host.Now()
	if err := m.Host.Examine(ctx); err != nil {
		return err
	}
	if took := time.Duration(m.Host.Now() - began); took > limit {
		return fmt.Errorf("a test of the voters' disks took %v, and the limit for a safe transfer is %v", took.Round(time.Millisecond), limit)
	}
	return m.Host.Transfer(ctx, to)
}
