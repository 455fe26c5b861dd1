package ephemeral_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/rules/founding/roster"
)

// With the defaults, a candidate that has just started outwaits a row no sooner than after coldMin.
const coldMin, coldMax = 14500 * time.Millisecond, 16 * time.Second

// A crew is the candidates of one application with a witness in PostgreSQL. All of them campaign.
type crew struct {
	*jobs
	db     *testbed.Postgres
	latest map[*testbed.Member]*testbed.Worker
}

// withPostgres runs a test once some candidates with a shared secret have a master, which is the first one, and
// a stored value.
func withPostgres(t *testing.T, replicas int, test func(c *crew, all []*testbed.Member)) {
	testbed.Virtual(t, 0, func(bed *testbed.Cluster) {
		c := newCrew(bed, bed.AddPostgres())
		test(c, c.found(replicas))
	})
}

// forReplicas is withPostgres for several sizes. With -short, it takes only the first one.
func forReplicas(t *testing.T, sizes []int, test func(c *crew, all []*testbed.Member)) {
	for _, replicas := range testenv.Rows(sizes) {
		t.Run(fmt.Sprint(replicas), func(t *testing.T) { withPostgres(t, replicas, test) })
	}
}

func newCrew(bed *testbed.Cluster, db *testbed.Postgres, flags ...string) *crew {
	w := &workload{Cluster: bed, flags: append(db.Witness(), flags...)}
	return &crew{w.work(), db, map[*testbed.Member]*testbed.Worker{}}
}

// found starts the first candidates, and stores a value.
func (c *crew) found(replicas int) (all []*testbed.Member) {
	c.Helper()
	if replicas == 0 {
		return nil
	}
	c.replacedWithin(coldMin, coldMax, func() { all = c.launch(1) })
	all = append(all, c.launch(replicas-1)...)
	c.settle(all...)
	all[0].Put("kept", "yes", 0)
	return all
}

// machine returns one with a new name, address and directory.
func (c *crew) machine() *testbed.Member { return c.Add(fmt.Sprint("c", len(c.Members)+1)) }

// run starts a candidate on a machine.
func (c *crew) run(m *testbed.Member, flags ...string) *testbed.Member {
	c.latest[m] = c.start(m, flags...).App().Work("job")
	c.workers[c.latest[m]] = m
	return m
}

// launch starts some candidates on new machines.
func (c *crew) launch(n int) (all []*testbed.Member) {
	for range n {
		all = append(all, c.run(c.machine()))
	}
	return all
}

// leave ends the application on a machine in good order, and then its steward.
func (c *crew) leave(m *testbed.Member) {
	c.Helper()
	c.latest[m].Leave()
}

// lose makes a machine fall silent. Its process runs on.
func (c *crew) lose(m *testbed.Member) {
	m.Cut(c.Others(m)...)
	c.db.Cut(m)
}

// settle waits until some candidates are ready, and the row has as many of them as may vote.
// It gives the test the secret that they share.
func (c *crew) settle(all ...*testbed.Member) {
	c.Helper()
	c.AwaitReady(all...)
	c.awaitRoster(func(r roster.Roster) bool {
		return r.Next == nil && len(r.Voters) == min(3, len(all)) && len(c.voters(all)) == len(r.Voters)
	})
	if c.db.Secret() != "" {
		c.db.TakeSecret()
	}
}

func (c *crew) awaitRoster(holds func(roster.Roster) bool) {
	c.Helper()
	c.Await(func(context.Context) error {
		if r := c.db.Roster(); !holds(r) {
			return fmt.Errorf("the roster is %+v", r)
		}
		return nil
	})
}

// voters returns those of some candidates that the row names.
func (c *crew) voters(all []*testbed.Member) []*testbed.Member {
	return slices.DeleteFunc(slices.Clone(all), func(m *testbed.Member) bool {
		return !slices.ContainsFunc(c.db.Roster().Voters, func(v roster.Voter) bool { return v.Instance.Name == m.Name })
	})
}

func killAll(all []*testbed.Member) {
	for _, m := range all {
		m.Kill()
	}
}
