package service

import (
	"context"
	"encoding/binary"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"veche/host"
	"veche/internal/service/api"
	"veche/internal/service/watch"
	"veche/internal/state/store"
	"veche/internal/state/values"
	"veche/internal/sys/lazytimer"
	"veche/raft"
)

// Config configures a Service. No field may be nil.
type Config struct {
	Node Node
	Self raft.NodeID
	// Running ends when the server begins to stop.
	Running context.Context
	Log     *slog.Logger
	Panics  *Panics

	// These mean what they do in the configuration of a server, but only LeaderWait may be 0.
	RequestBytes               int
	RequestTimeout, LeaderWait time.Duration
	WatchProgress              time.Duration
	ElectionMax                raft.Duration
	// FixedNames is set if members are known by the names in their certificates.
	FixedNames bool

	// Watchers is the memory for watchers. EventBytes limits the events in the queues of all.
	Watchers   watch.Budget
	EventBytes int64

	Protocol Protocol
}

// A Protocol is what the service needs from its front end.
type Protocol interface {
	watch.EventEncoder
	// EncodeHeader returns what precedes the events of a revision.
	EncodeHeader(Header) []byte
	// RequiresLeader reports whether the client of a request wants an error at once if there is no
	// leader.
	RequiresLeader(context.Context) bool
	// AddressOf returns where Forward reaches a member, or "" if that is not known.
	AddressOf(*raft.Member) string
	// Forward sends a request to a path at the address of the leader, and decodes the answer.
	// Its error wraps ErrNoReply, is ErrFollower, or is for the client as it is.
	Forward(ctx context.Context, addr, path string, request, into any) error
}

// A Service executes the requests of one member's clients. Create one with New.
type Service struct {
	cfg       Config
	live      LiveNode      // Config.Node, or nil if that is none
	clusterID atomic.Uint64 // cached by clusterNumber; 0 if not known yet

	room       *room        // how much the store may grow
	disk       *values.Disk // may be nil
	auth       *authFeed
	operations *operations // of the state machine
	outage     *outage
	serving    serving
	leftBehind leftBehind
	memory     *machineMemory
	timers     lazytimer.Queue
	renewals   renewals
	inLog      logRenewals
	expirer    *expirer
	visits     *Visits
	termsDue   chan struct{}
	reasons    sync.Map // see explainLate
	watches    *watch.Hub
	pages      pageCounts
	valueTurns *semaphore.Weighted // see inTurn
	// resultSorts lets one result be sorted at a time. It is no part of valueTurns, for which some writes wait.
	resultSorts *semaphore.Weighted

	// HashKV and ViewValues load values without reserving memory, so each runs once at a time.
	scanning, viewing sync.Mutex

	pending                      atomic.Int64 // proposals
	proposalsFailed, readsFailed atomic.Uint64
}

// New returns a service, which needs Run and CheckLeader.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg, outage: newOutage(), renewals: newRenewals(), valueTurns: semaphore.NewWeighted(valueTurns)}
	s.resultSorts = semaphore.NewWeighted(1)
	cfg.Node.View(func(sm host.StateMachine) { s.room, s.operations = &sm.(*Machine).room, &sm.(*Machine).operations })
	cfg.Node.View(func(sm host.StateMachine) { s.memory, s.disk = &sm.(*Machine).memory, sm.(*Machine).disk })
	cfg.Node.View(func(sm host.StateMachine) { s.auth, s.expirer = &sm.(*Machine).auth, sm.(*Machine).expirer })
	cfg.Node.View(func(sm host.StateMachine) { s.visits, s.termsDue = sm.(*Machine).visits, sm.(*Machine).termsDue })
	s.inLog.wake = make(chan struct{}, 1)
	s.live, _ = cfg.Node.(LiveNode)
	s.watches = newWatchHub(s)
	return s
}

// Run renews and ends leases, and passes changes to watches, until Config.Running ends.
func (s *Service) Run() {
	var all sync.WaitGroup
	all.Go(s.runExpirer)
	all.Go(s.runTerms)
	all.Go(func() { s.renewals.run(s.cfg.Running, s.carryOut) })
	all.Go(func() { s.inLog.run(s.cfg.Running, s.carryOutInLog) })
	all.Go(s.watches.Run)
	all.Go(func() { s.visits.expiries.run(s.cfg.Running, s.cfg.Log) })
	all.Wait()
}

// State returns the newest status of this member, without waiting.
func (s *Service) State() State { return State(s.cfg.Node.Status()) }

// Changed returns a channel that is closed when the role, the leader, the term or the Refusal may have changed. Call it before State.
func (s *Service) Changed() <-chan struct{} {
	if s.live != nil {
		return s.live.Changed()
	}
	later := make(chan struct{})
	time.AfterFunc(statusEvery, func() { close(later) })
	return later
}

// Warnings returns what an operator should correct in this member's settings, if its Node knows.
func (s *Service) Warnings() []string {
	if n, ok := s.cfg.Node.(interface{ Warnings() []string }); ok {
		return n.Warnings()
	}
	return nil
}

// Witness returns the state of the cluster's witness, or nil if its Node has none.
func (s *Service) Witness() *api.WitnessReport {
	if n, ok := s.cfg.Node.(interface{ Witness() *api.WitnessReport }); ok {
		return n.Witness()
	}
	return nil
}

// List returns what a voter with a list tells of itself, or nil if its Node is none.
func (s *Service) List() *api.ListReport {
	if n, ok := s.cfg.Node.(interface{ List() *api.ListReport }); ok {
		return n.List()
	}
	return nil
}

// ServesAtPeerPort reports whether commands can use the peer port of this member.
func (s *Service) ServesAtPeerPort() bool {
	n, ok := s.cfg.Node.(interface{ ServesClientsAtPeerPort() bool })
	return ok && n.ServesClientsAtPeerPort()
}

// Examine has the members test their disks, if its Node can. It returns when State has the result, or ctx ends.
func (s *Service) Examine(ctx context.Context) {
	if n, ok := s.cfg.Node.(interface{ Examine(context.Context) error }); ok {
		_ = n.Examine(ctx) // State also shows if this member has stopped
	}
}

// Learner reports whether this member is a learner, at less cost than State.
func (s *Service) Learner() bool { return s.cfg.Node.Brief().Learner }

// A Header says who answers a request, and from which state.
type Header struct {
	Cluster  uint64 // see clusterNumber
	Member   raft.NodeID
	Revision store.Revision
	Term     raft.Term
}

// Header returns the header of an answer; term 0 means this member's current term.
func (s *Service) Header(rev store.Revision, term raft.Term) Header {
	if term == 0 {
		term = s.cfg.Node.Brief().Term
	}
	return Header{Cluster: s.clusterNumber(), Member: s.cfg.Self, Revision: rev, Term: term}
}

// clusterNumber returns the first half of the cluster's id, which etcd's clients know
// as its id; 0 before the cluster is founded.
func (s *Service) clusterNumber() uint64 {
	if n := s.clusterID.Load(); n != 0 {
		return n
	}
	st := s.cfg.Node.Status()
	n := binary.BigEndian.Uint64(st.Cluster[:])
	s.clusterID.Store(n)
	return n
}
