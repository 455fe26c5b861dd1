package service

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"veche/host"
	"veche/internal/service/listen"
	"veche/internal/state/store"
	"veche/raft"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// fakeNode is a member that commits by itself. The tests of package server have the whole of one.
type fakeNode struct {
	Node
	mu      sync.Mutex // guards: machine
	machine *Machine
	leader  atomic.Uint64
	grown   atomic.Int64 // the election timeout in force
	wait    func()       // is called by Propose and Read
}

func (n *fakeNode) Propose(_ context.Context, command []byte) (host.Result, error) {
	n.wait()
	return host.Result{Value: n.apply(command), Term: 7}, nil
}

func (n *fakeNode) apply(command []byte) any {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.machine.Apply(host.Entry{Data: command, Asked: true})
}

func (n *fakeNode) put(key string) { n.apply(store.EncodePut(nil, &store.Put{Key: []byte(key)})) }

func (n *fakeNode) Read(_ context.Context, f func(host.StateMachine)) error {
	n.wait()
	n.View(f)
	return nil
}

func (n *fakeNode) View(f func(host.StateMachine)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f(n.machine)
}

func (n *fakeNode) Status() Status { return Status{} }
func (n *fakeNode) Brief() host.Brief {
	return host.Brief{Term: 7, Leader: raft.NodeID(n.leader.Load()), ElectionMax: raft.Duration(n.grown.Load())}
}

// textProtocol encodes an event as its key and revision.
type textProtocol struct{ Protocol }

func (textProtocol) AppendEvent(b []byte, c store.Change, _ *store.KeyValue, _ func(_, _ []byte) []byte) []byte {
	return fmt.Appendf(b, "%s@%d", c.KV.Key, c.Revision)
}
func (textProtocol) EventSize(store.Change, *store.KeyValue) int { return 0 }
func (textProtocol) EncodeHeader(Header) []byte                  { return nil }
func (textProtocol) RequiresLeader(context.Context) bool         { return false }

// newService returns a service that does not run, so that its hub advances only on request.
func newService(t *testing.T) (*Service, *fakeNode) {
	n := &fakeNode{machine: NewMachine(), wait: func() {}}
	n.leader.Store(1)
	log := slog.New(slog.DiscardHandler)
	return New(Config{
		Node: n, Self: 1, Running: t.Context(), Log: log, Panics: NewPanics(log), Protocol: textProtocol{},
		RequestBytes: 1 << 20, RequestTimeout: time.Minute, LeaderWait: time.Hour, WatchProgress: time.Hour,
		Watchers: &listen.Budget{Max: 1 << 20}, EventBytes: 1 << 30,
	}), n
}

// Goal: a write during an election waits for the new leader; in a long outage a write
// fails at once and a read still waits. Method: no leader and a fake that holds
// requests, at the beginning of an outage and two hours later.
func TestKV_WaitsForAnElection(t *testing.T) {
	s, n := newService(t)
	n.wait = func() { n.leader.Store(2) } // the election ends while the host holds the request
	n.leader.Store(0)
	put := &store.Put{Key: []byte("a")}
	if _, _, err := s.Put(t.Context(), put); err != nil {
		t.Errorf("during an election a put ends in %v", err)
	}
	n.leader.Store(0)
	s.outage.note()
	s.outage.since = time.Now().Add(-2 * time.Hour)
	if _, _, err := s.Put(t.Context(), put); err != host.ErrNoLeader {
		t.Errorf("two hours into an outage a put ends in %v", err)
	}
	if _, err := s.Range(t.Context(), &store.Range{Key: put.Key}, false); err != nil {
		t.Errorf("two hours into an outage a read, which clients repeat, ends in %v", err)
	}
}
