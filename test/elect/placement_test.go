//go:build system

package elect

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"veche/elect"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// node is an application that takes part in some elections.
type node struct {
	leads atomic.Int32 // how many jobs run
	stop  func()
}

// startNode starts a node whose jobs count their terms, and fail the test if another job of the election runs.
func (s *shell) startNode(ttl time.Duration, running []atomic.Bool, terms *atomic.Int32, option elect.Option) *node {
	steward := must(elect.Start(elect.Config{Program: s.veche, Endpoints: testbed.ClientAddrs(s.Members...), TTL: ttl, Stderr: io.Discard}))
	n := &node{stop: func() { _ = steward.Close(context.Background()) }} // it may be closed
	s.Cleanup(n.stop)
	for i := range running {
		go func() {
			_ = steward.Lead(context.Background(), fmt.Sprint("job", i), func(ctx context.Context, t elect.Term) error { // until Close
				if running[i].Swap(true) {
					s.Errorf("the term %d runs beside another", t.Token())
				}
				terms.Add(1)
				n.leads.Add(1)
				<-ctx.Done()
				n.leads.Add(-1)
				running[i].Store(false)
				return nil
			}, option)
		}()
	}
	return n
}

func (s *shell) awaitLeads(nodes []*node, want ...int32) {
	s.Helper()
	var got []int32
	if !testenv.Await(2*hang, 10*time.Millisecond, func() bool {
		got = got[:0]
		for _, n := range nodes {
			got = append(got, n.leads.Load())
		}
		return slices.Equal(got, want)
	}) {
		s.Fatalf("the nodes lead %v elections, want %v", got, want)
	}
}

// Goal: 60 spread elections are shared evenly by three nodes, also after one has left and returned.
func TestSpread_SixtyElections(t *testing.T) {
	s := newShell(t, 1, testbed.Options{})
	running, terms := make([]atomic.Bool, 60), new(atomic.Int32)
	start := func() *node { return s.startNode(8*time.Second, running, terms, elect.WithSpread()) }
	nodes := []*node{start()}
	s.awaitLeads(nodes, 60)
	nodes = append(nodes, start(), start())
	s.awaitLeads(nodes, 20, 20, 20)
	nodes[0].stop()
	s.awaitLeads(nodes, 0, 30, 30)
	before, began := terms.Load(), time.Now()
	nodes[0] = start()
	s.awaitLeads(nodes, 20, 20, 20)
	t.Logf("%d terms have moved to the node that returned, within %v", terms.Load()-before, time.Since(began))
}

// Goal: a rolling deploy of five nodes with a higher priority moves the master once. Method: the old nodes stop in the order of their queue.
func TestPriority_RollingDeploy(t *testing.T) {
	s := newShell(t, 1, testbed.Options{})
	running, terms := make([]atomic.Bool, 1), new(atomic.Int32)
	var nodes []*node
	add := func(priority int64, queued int) {
		nodes = append(nodes, s.startNode(10*time.Minute, running, terms, elect.WithPriority(priority)))
		s.Until("the node has entered the queue", func() bool { return len(s.elections("job0")[0].Queue) == queued })
	}
	for i := range 5 {
		add(1, i+1)
	}
	for i := range 5 {
		add(2, 6)
		s.awaitLeads(nodes[5:6], 1)
		nodes[i].stop()
	}
	if s.awaitLeads(nodes[5:], 1, 0, 0, 0, 0); terms.Load() != 2 {
		t.Errorf("the master has moved %d times", terms.Load()-1)
	}
}
