package elect

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/elect/etcdclient"
	rules "veche/internal/rules/election"
)

// A fleet has the applications that have competed at the first server, oldest first.
type fleet struct {
	*testbed.Cluster
	nodes []*testbed.Worker
}

// start adds an application that competes in job0 and further elections. The rank is PRIORITY SPREAD of the protocol.
func (f *fleet) start(ttl string, elections int, rank string) *testbed.Worker {
	m := f.Add(fmt.Sprint("node", len(f.nodes)))
	m.Env = []string{"VECHE_YIELD=1"}
	app := m.Elect("--endpoints="+f.Members[0].ClientAddr(), ttl)
	for i := range elections {
		app.Say("compete job%d %s", i, rank)
	}
	f.nodes = append(f.nodes, app.Work())
	return f.nodes[len(f.nodes)-1]
}

// awaitLeads waits until the latest nodes run that many jobs each.
func (f *fleet) awaitLeads(want ...int) {
	f.Helper()
	f.Await(func(context.Context) error {
		var got []int
		for _, n := range f.nodes[len(f.nodes)-len(want):] {
			got = append(got, n.Running())
		}
		if !slices.Equal(got, want) {
			return fmt.Errorf("the nodes lead %v elections, want %v", got, want)
		}
		return nil
	})
}

// terms returns how many jobs have begun, and fails the test if two of one election have overlapped.
func (f *fleet) terms() int {
	f.Helper()
	var all []testbed.Job
	for _, n := range f.nodes {
		all = append(all, n.Jobs()...)
	}
	slices.SortStableFunc(all, func(a, b testbed.Job) int { return a.Began.Compare(b.Began) })
	latest := map[string]testbed.Job{}
	for _, j := range all {
		if before, ok := latest[j.Election]; ok && (before.Ended.IsZero() || before.Ended.After(j.Began)) {
			f.Errorf("the job %v has run beside %v", j, before)
		}
		latest[j.Election] = j
	}
	return len(all)
}

// Goal: 60 spread elections are shared evenly by three nodes, also after one has left and returned.
func TestSpread_SixtyElections(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	testbed.Virtual(t, 1, func(bed *testbed.Cluster) {
		f := &fleet{Cluster: bed}
		start := func() *testbed.Worker { return f.start("--ttl=8s", 60, "0 1") }
		first := start()
		f.awaitLeads(60)
		start()
		start()
		f.awaitLeads(20, 20, 20)
		first.Leave()
		f.awaitLeads(0, 30, 30)
		before, began := f.terms(), time.Now()
		start()
		f.awaitLeads(20, 20, 20)
		bed.Logf("%d terms have moved to the node that returned, within %v", f.terms()-before, time.Since(began))
	})
}

// Goal: a rolling deploy of five nodes with a higher priority moves the master once. Method: the old nodes stop in the
// order of their queue.
func TestPriority_RollingDeploy(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 1, func(bed *testbed.Cluster) {
		f, log := &fleet{Cluster: bed}, slog.New(slog.DiscardHandler)
		c := must(etcdclient.Dial(bed.Context(), testbed.ClientAddrs(bed.Members...), rules.Identity{}, hang, log))
		defer c.Close()
		add := func(rank string, queued int) {
			f.start("--ttl=10m", 1, rank)
			bed.Until("the node has entered the queue", func() bool {
				return len(must(c.Read(bed.Context(), etcdclient.Subject{Name: "job0", Queue: true})).Keys) == queued
			})
		}
		for i := range 5 {
			add("1 0", i+1)
		}
		for i := range 5 {
			add("2 0", 6)
			bed.Until("the first new node is the master", func() bool { return f.nodes[5].Running() == 1 })
			f.nodes[i].Leave()
		}
		if f.awaitLeads(1, 0, 0, 0, 0); f.terms() != 2 {
			bed.Errorf("the master has moved %d times", f.terms()-1)
		}
	})
}
