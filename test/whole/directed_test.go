package whole

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// onService runs a scenario on a service without clients, and checks its history.
func onService(t *testing.T, f features, scenario func(s *service, leader, other node)) {
	testbed.Options{ZooKeeper: true}.Virtual(t, 0, func(c *testbed.Cluster) {
		s := newRun(c, 1).serve(f)
		c.Pass(time.Second)
		at := slices.Index(s.machines, c.Leader())
		scenario(s, s.nodes[at], s.nodes[(at+1)%f.servers])
		s.history.check()
	})
}

func (r *run) must(err error) { r.Helper(); testenv.Check(r, err) }

func (s *service) connected(n node) *zooClient {
	z := s.newZooClient()
	s.must(z.connect(n))
	return z
}

// Goal: a server that is behind gives no old answer to any client. Method: it is cut off before the writes.
func TestLaggard_GivesNoOldAnswers(t *testing.T) {
	onService(t, features{servers: 3}, func(s *service, leader, laggard node) {
		reader := s.connected(laggard)
		laggard.Cut(s.Others(laggard.Member)...)
		writer := s.connected(leader)
		s.must(writer.setData())
		s.must(s.put(leader, keys[0], false))
		writer.hangUp()
		for k, err := range []error{reader.getData(), writer.connect(laggard), s.get(laggard, keys[0], false), s.get(laggard, keys[0], true)} {
			if err == nil {
				s.Errorf("request %d has succeeded without a majority", k)
			}
		}
	})
}

// Goal: a watcher that moves to a server that is behind gets no event twice.
func TestLaggard_RepeatsNoEvent(t *testing.T) {
	onService(t, features{servers: 3}, func(s *service, leader, laggard node) {
		w := &watcher{service: s}
		laggard.Cut(s.Others(laggard.Member)...)
		s.must(s.put(leader, keys[0], false))
		w.load(leader)
		w.followDuring(laggard, func() {
			s.Heal()
			s.must(s.put(leader, keys[0], false))
		})
		s.mustHaveSeen(sawEvent)
	})
}

// followDuring calls f once the watch has begun, and watches for a while longer.
func (w *watcher) followDuring(n node, f func()) {
	var following sync.WaitGroup
	defer following.Wait()
	following.Go(func() { w.follow(n, 4*ttl) })
	w.Pass(10 * time.Millisecond)
	f()
}

// Goal: the watches of both protocols learn that their server has skipped changes by a snapshot.
func TestLaggard_TellsWatchesOfASnapshot(t *testing.T) {
	onService(t, features{servers: 3}, func(s *service, leader, laggard node) {
		w, reader := &watcher{service: s}, s.newZooClient()
		reader.timeout = 10 * time.Second // so that the connection outlasts the cut
		s.must(reader.connect(laggard))
		s.must(reader.getData())
		s.Pass(ttl)
		w.load(laggard)
		w.followDuring(laggard, func() {
			laggard.Cut(s.Others(laggard.Member)...)
			for _, m := range s.Others(laggard.Member) { // or the entries would wait in its connections
				m.Kill()
				m.Start()
			}
			leader.Put("filler", "", 0)
			s.must(s.connected(leader).setData())
			for range 20 {
				s.must(s.put(leader, keys[0], false))
				leader.Put("filler", strings.Repeat("v", 50_000), 0)
				s.must(s.compact(leader))
				s.Pass(10 * time.Millisecond)
			}
			s.Heal()
			laggard.MustLog("loads the snapshot")
		})
		if s.mustHaveSeen(sawCompacted); reader.getData() == nil {
			s.Error("a connection has outlasted the snapshot")
		}
	})
}

// Goal: a server that was down for long loads the newest snapshot, and not first the one that was offered to it.
func TestLaggard_LoadsOneSnapshotAfterALongAbsence(t *testing.T) {
	onService(t, features{servers: 3}, func(s *service, leader, laggard node) {
		write := func() {
			for range 20 {
				leader.Put("filler", strings.Repeat("v", 50_000), 0)
				s.must(s.compact(leader))
				s.Pass(100 * time.Millisecond)
			}
		}
		laggard.Kill()
		write()
		laggard.Delay(20*time.Millisecond, leader.Member)
		laggard.Start()
		leader.MustLog("offers its snapshot")
		laggard.Kill()
		s.Pass(35 * time.Second)
		write()
		leader.Put("last", "1", 0)
		laggard.Start()
		laggard.MustLog("loads the snapshot")
		laggard.MustHave("last", "1")
		if loads := strings.Count(laggard.Logs(), "loads the snapshot"); loads != 1 {
			s.Errorf("it has loaded %d snapshots", loads)
		}
	})
}

// Goal: a user gets values from the disk by reads, by past events and by new ones, and gets nothing outside its role.
func TestUser_GetsItsValuesFromDisk(t *testing.T) {
	onService(t, features{servers: 1, users: true, valuesOnDisk: true}, func(s *service, n, _ node) {
		w := &watcher{service: s}
		w.load(n)
		write := func() {
			for range 6 {
				s.must(s.put(n, keys[0], false))
				s.Pass(100 * time.Millisecond)
				s.must(s.get(n, keys[0], false))
			}
		}
		write()
		w.followDuring(n, write)
		w.mustCatchUp(n)
		s.mustHaveValuesOnDisk()
		s.trespass(n)
		s.mustHaveSeen(sawEvent, sawDenial)
	})
}

// Goal: leases and sessions last as promised, and then end. Method: one pair after the other is abandoned, so that their
// last renewals fall into every phase. The server of the last pair is cut off, and its client goes on asking.
func TestTenancies_LastAsPromised(t *testing.T) {
	onService(t, features{servers: 3}, func(s *service, leader, other node) {
		const pairs = 12
		var lessees [pairs]lessee
		var clients [pairs]*zooClient
		for k := range pairs {
			lessees[k].service, clients[k] = s, s.connected(other)
			s.must(lessees[k].grant(other))
		}
		observer, last := s.connected(leader), clients[pairs-1]
		for step := range 3 * pairs {
			s.Pass(ttl / 10)
			_, _ = s.surveyLeases(leader), observer.survey() // some still last
			for k := step; k < pairs; k++ {
				s.must(errors.Join(lessees[k].renew(other), clients[k].ping()))
			}
			if step == pairs {
				other.Cut(s.Others(other.Member)...)
			} else if step > pairs {
				_ = last.ping() // it must fail before it promises too much
			}
		}
		s.must(errors.Join(s.surveyLeases(leader), observer.survey()))
	})
}

// Goal: a master that is cut off has ended before the next one begins, and its puts fail afterwards.
func TestMaster_EndsBeforeItsSuccessor(t *testing.T) {
	onService(t, features{servers: 1}, func(s *service, n, _ node) {
		old := s.addSteward()
		s.masters.awaitWrite()
		s.addSteward()
		s.Pass(ttl)
		old.Cut(n.Member)
		s.masters.awaitTerm()
		s.Pass(ttl)
		s.mustHaveSeen(sawDeposed, sawReason)
	})
}

// Goal: a new steward of a restored cluster waits for a master that the backup does not know.
func TestMaster_OutlastsARestore(t *testing.T) {
	onService(t, features{servers: 1}, func(s *service, n, _ node) {
		backup, old := n.Backup(), s.addSteward()
		s.masters.awaitWrite()
		old.Cut(n.Member)
		s.restore(backup)
		s.addSteward()
		s.masters.awaitWrite()
	})
}

// Goal: a candidate does not move to a restored copy of its cluster while the original only restarts.
func TestMaster_HasNoRivalAtACopy(t *testing.T) {
	onService(t, features{servers: 1}, func(s *service, n, _ node) {
		twin := s.Add("twin")
		twin.Restore(n.Backup(), twin)
		s.addSteward()
		s.masters.awaitWrite()
		candidate := s.addSteward(twin.ClientAddr())
		s.Pass(ttl)
		twin.Serve()
		s.Pass(ttl)
		n.Kill()
		s.Pass(ttl / 2)
		n.Start()
		s.Pass(2 * ttl)
		s.masters.awaitWrite()
		candidate.MustLog(twin.ClientAddr(), "cluster")
		twin.MustLack(ownerKey)
	})
}
