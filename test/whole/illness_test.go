package whole

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// An illness strikes one server for longer than any lease lasts. It returns when that time has passed.
type illness struct {
	name   string
	strike func(s *service, m *testbed.Member, others []*testbed.Member)
}

// lateReturn is the only illness that ends the process.
const lateReturn = "late return"

// fullDisk is the only other one that may end a plain watch.
const fullDisk = "full disk"

// manyWrites outrun the short logs, so that a former leader with a slow link loads one snapshot after another.
const manyWrites = "slowing link and many writes"

// illFor is how long an illness lasts once it is at its worst.
const illFor = 3 * lodgerTTL / 2

// worsening are the delays of an illness that grows, so that the election timeout can follow it.
var worsening = []time.Duration{40, 100, 200, 400, 800}

func lasting(name string, strike func(m *testbed.Member, others ...*testbed.Member)) illness {
	return illness{name, func(s *service, m *testbed.Member, others []*testbed.Member) {
		strike(m, others...)
		s.Pass(illFor)
	}}
}

func (s *service) slowLinks(m *testbed.Member, others []*testbed.Member) {
	for _, ms := range worsening {
		m.Delay(ms*time.Millisecond, others...)
		s.Pass(3 * time.Second)
	}
}

var illnesses = []illness{
	lasting("lost large packets", func(m *testbed.Member, others ...*testbed.Member) { m.LoseLarge(1400, others...) }),
	lasting("cut", (*testbed.Member).Cut),
	lasting("unheard", (*testbed.Member).CutTo),
	lasting("deaf", func(m *testbed.Member, others ...*testbed.Member) {
		for _, other := range others {
			other.CutTo(m)
		}
	}),
	lasting("hung disk", func(m *testbed.Member, _ ...*testbed.Member) { m.HangDisk() }),
	lasting("slow disk", func(m *testbed.Member, _ ...*testbed.Member) { m.SlowDisk(3 * time.Second) }),
	lasting(fullDisk, func(m *testbed.Member, _ ...*testbed.Member) { m.FillDisk(0) }),
	lasting("hung state machine", func(m *testbed.Member, _ ...*testbed.Member) { m.HangMachine() }),
	{"slowing link", func(s *service, m *testbed.Member, others []*testbed.Member) {
		s.slowLinks(m, others)
		s.Pass(illFor)
	}},
	{manyWrites, func(s *service, m *testbed.Member, others []*testbed.Member) {
		s.slowLinks(m, others)
		kv := pb.NewKVClient(s.nodes[slices.Index(s.members(), others[0])].conn)
		put := &pb.PutRequest{Key: []byte("app/bulk"), Value: make([]byte, 16<<10)}
		for end := time.Now().Add(illFor); time.Now().Before(end); s.Pass(100 * time.Millisecond) {
			ctx, cancel := s.request()
			_, _ = kv.Put(ctx, put) // it may fail while the leader changes
			cancel()
		}
	}},
	{"slowing disk", func(s *service, m *testbed.Member, _ []*testbed.Member) {
		for _, ms := range worsening {
			m.SlowDisk(3 * ms * time.Millisecond)
			s.Pass(3 * time.Second)
		}
		s.Pass(illFor)
	}},
	{"lengthening pauses", func(s *service, m *testbed.Member, _ []*testbed.Member) {
		for _, ms := range append(slices.Clone(worsening), 800, 800, 800) {
			for range 2 {
				m.Pause()
				s.Pass(3 * ms / 2 * time.Millisecond)
				m.Resume()
				s.Pass(time.Second)
			}
		}
	}},
	{lateReturn, func(s *service, m *testbed.Member, others []*testbed.Member) {
		m.Stop()
		s.Pass(lodgerTTL)
		m.SlowDisk(time.Second)
		m.Delay(200*time.Millisecond, others...)
		m.Start()
		s.Pass(illFor)
	}},
}

// sicken checks that a sound majority serves while one member is ill. One client knows all members. Another one
// knows only a balancer, which leads it to that member first, and with etcd's protocol once more.
func (s *service) sicken(m *testbed.Member, ill illness) {
	s.Until("the election timeout has shrunk", func() bool { // earlier faults may have left it near the lodgers' TTL
		return m.Status().ElectionTimeoutMS[1] <= 1000
	})
	s.Notef("%s falls ill: %s", m, ill.name)
	others := slices.DeleteFunc(slices.Clone(s.members()), func(other *testbed.Member) bool { return other == m })
	var addrs, zooAddrs []string
	for _, each := range append([]*testbed.Member{m}, others...) {
		addrs, zooAddrs = append(addrs, each.ClientAddr()), append(zooAddrs, each.ZooKeeperAddr())
	}
	twice := s.AddBalancer(append(addrs[:1:1], addrs...)...)
	lodgers := []*lodger{
		s.addLodger("with all addresses", addrs, zooAddrs),
		s.addLodger("behind one address", []string{twice}, []string{s.AddBalancer(zooAddrs...)}),
	}
	stayed := s.watchQuietly(s.nodes[slices.Index(s.members(), m)])
	s.Pass(upTo(s.draws, lodgerTTL/3)) // to any time between two renewals
	ill.strike(s, m, others)
	for _, l := range lodgers {
		if l.mustWatch(strict, 5*time.Second); ill.name == fullDisk {
			l.mustWatch(plain, 6*time.Second)
		}
	}
	s.Heal()
	m.HealDisk()
	m.HealMachine()
	s.Await(func(context.Context) error { return s.put(s.nodes[slices.Index(s.members(), m)], keys[0], false) })
	for _, l := range lodgers {
		l.mustWatch(plain, time.Second) // it may have stayed at the member
		l.leave()
	}
	err := stayed()
	if ill.name == fullDisk && strings.Contains(fmt.Sprint(err), "lacks room") {
		err = nil
	}
	if err != nil && ill.name != lateReturn {
		s.violated("a plain watch at %s has not stayed quiet: %v", m, err)
	}
}

// Goal: no illness of a leader or a follower costs a client anything.
func TestIllness_SoundMajorityServes(t *testing.T) {
	for _, ill := range testenv.Rows(illnesses) {
		for _, leads := range testenv.Rows([]bool{false, true}) {
			t.Run(fmt.Sprint(ill.name, "/leader=", leads), func(t *testing.T) {
				testbed.Options{ZooKeeper: true}.Virtual(t, 0, func(c *testbed.Cluster) {
					s := newRun(c, 1).serve(features{servers: 3, users: ill.name == "slow disk"})
					m := s.Follower(s.members()...)
					if leads {
						m = s.Leader(s.members()...)
					}
					if s.sicken(m, ill); leads && ill.name == manyWrites {
						m.MustLog("loads the snapshot")
					} else if ill.name == fullDisk {
						m.MustLog("has paused")
					}
				})
			})
		}
	}
}
