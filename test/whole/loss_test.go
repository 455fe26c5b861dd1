package whole

import (
	"context"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// Goal: a master stays if its packets are lost for less than half the TTL, although TCP pauses for longer. Method:
// the losses fall into each phase of its renewals. A longer one then shows that they strike the master.
func TestMaster_OutlastsALossOfPackets(t *testing.T) {
	endpoints := func(f features) func(*run) *group {
		return func(r *run) *group { s := r.serve(f); s.addSteward(); return &s.group }
	}
	pods := func(r *run) *group {
		w := r.startWorkload(features{pods: 3, hosts: 1})
		w.recovers()
		return &w.group
	}
	secondary := func(r *run) *group {
		a, g := addWorkers(r.Cluster, "a", 2), &group{run: r, masters: r.newMasters("app")}
		electAll(r.Cluster, withDisks, a[0]) // the only voter, so that no idle connection stands in
		a[1].MustLog(isClient)
		g.masters.campaign(a[1])
		return g
	}
	for name, form := range testenv.NamedRows("voter that leads", map[string]struct {
		keys  testbed.Options
		start func(*run) *group
		leads bool // the master's voter is Raft's leader at each loss
	}{
		"one endpoint":     {testbed.Options{ZooKeeper: true, TLS: true}, endpoints(features{servers: 1, users: true}), false},
		"three endpoints":  {testbed.Options{ZooKeeper: true}, endpoints(features{servers: 3}), false},
		"voter":            {testbed.Options{TLS: true}, (*run).startVoters, false},
		"voter that leads": {testbed.Options{}, (*run).startVoters, true},
		"witness":          {testbed.Options{Secret: true}, pods, false},
		"further process":  {testbed.Options{Secret: true}, secondary, false},
	}) {
		t.Run(name, func(t *testing.T) {
			form.keys.Virtual(t, 0, func(c *testbed.Cluster) {
				g := form.start(newRun(c, 1))
				g.masters.awaitWrite()
				c.Pass(3 * ttl) // a first master that is not the preferred one has given way by then
				for phase := range time.Duration(5) {
					if c.Pass(phase * ttl / 50); form.leads {
						g.makeLeader(g.master())
					}
					if !g.masterOutlasts(ttl * 45 / 100) {
						c.Fatal("the term has ended")
					}
				}
				if g.masterOutlasts(ttl) {
					c.Error("the term has outlasted its lease")
				}
			})
		})
	}
}

// master returns the machine of the latest term.
func (g *group) master() *testbed.Member {
	g.masters.mu.Lock()
	defer g.masters.mu.Unlock()
	return g.masters.last.holder.steward.Member()
}

// masterOutlasts loses the master's packets for a time, and reports whether its term is valid a TTL later.
func (g *group) masterOutlasts(loss time.Duration) bool {
	m, token := g.master(), g.masters.lastToken()
	m.Lose(g.Others(m)...)
	g.Pass(loss)
	g.Heal()
	g.Pass(ttl)
	g.masters.mu.Lock()
	defer g.masters.mu.Unlock()
	return g.masters.last.token == token && g.masters.last.until > g.now()
}

// makeLeader hands Raft's leadership to a voter.
func (g *group) makeLeader(m *testbed.Member) {
	g.Await(func(ctx context.Context) error {
		status, err := pb.NewMaintenanceClient(m.Conn()).Status(ctx, &pb.StatusRequest{})
		if id := status.GetHeader().GetMemberId(); err == nil && status.GetLeader() != id {
			_, err = pb.NewMaintenanceClient(g.Leader().Conn()).MoveLeader(ctx, &pb.MoveLeaderRequest{TargetID: id})
		}
		return err
	})
}
