package zookeeper

import (
	"errors"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/local/zktest"
	"veche/internal/state/zkwire"
	"veche/internal/sys/network"
)

// greetAt says hello once, and returns how long the answer has taken.
func greetAt(bed *testbed.Cluster, m *testbed.Member, hello zkwire.Hello) (*zktest.Client, time.Duration, error) {
	conn, began := must(network.Dial(bed.Context(), "tcp", m.ZooKeeperAddr())), time.Now()
	c, err := zktest.Greet(conn, hello)
	return c, time.Since(began), err
}

func mustTurnAway(bed *testbed.Cluster, m *testbed.Member, hellos ...zkwire.Hello) {
	bed.Helper()
	for _, hello := range hellos {
		if _, took, err := greetAt(bed, m, hello); err == nil || errors.Is(err, zktest.ErrExpired) || took > 100*time.Millisecond {
			bed.Fatalf("%s has answered the hello of session %x after %v: %v", m, hello.Session, took, err)
		}
	}
}

// Goal: only the session's timeout limits a write and a sync, and a hello waits only in a brief outage. Method: cut the
// leader off for longer than etcd's clients are kept waiting.
func TestOutage_LongSessionsSitItOut(t *testing.T) {
	virtual(t, 3, testbed.Options{}, func(bed *testbed.Cluster) {
		m := bed.Leader()
		writer, syncer := open(bed, m, 40*time.Second), open(bed, m, 40*time.Second)
		m.Cut(bed.Others(m)...)
		bed.Pass(2 * time.Second)
		write, sync := must(writer.Send(create("/a", "", 0))), must(syncer.Send(zkwire.Request{Op: zkwire.OpSync, Path: "/"}))
		if _, took, err := greetAt(bed, m, zkwire.Hello{Timeout: 40_000}); err == nil || took < time.Second || took > 4*time.Second {
			bed.Errorf("an early hello has ended after %v: %v", took, err)
		}
		bed.Pass(6 * time.Second)
		mustTurnAway(bed, m, writer.Hello, zkwire.Hello{Timeout: 40_000})
		bed.Heal()
		for c, xid := range map[client]int32{writer: write, syncer: sync} {
			if r, err := c.Await(xid); err != nil || r.Code != zkwire.OK {
				bed.Errorf("a request has ended with %v, %v", r.Code, err)
			}
		}
	})
}

// Goal: a client that knows all members keeps a session of 10 s if its member is cut off or stuck. Method: it pings as
// seldom as Java's, tries the same member first, and sleeps for a second before it tries another.
func TestOutage_ClientsMoveInTime(t *testing.T) {
	for name, fault := range map[string]func(m *testbed.Member, others []*testbed.Member){
		"cut":     func(m *testbed.Member, others []*testbed.Member) { m.Cut(others...) },
		"unheard": func(m *testbed.Member, others []*testbed.Member) { m.CutTo(others...) },
		"deaf":    func(m *testbed.Member, others []*testbed.Member) { others[0].CutTo(m); others[1].CutTo(m) },
		"stuck":   func(m *testbed.Member, others []*testbed.Member) { m.HangMachine(); others[0].Put("k", "v", 0) },
	} {
		t.Run(name, func(t *testing.T) {
			virtual(t, 3, testbed.Options{}, func(bed *testbed.Cluster) {
				for _, pick := range []func(...*testbed.Member) *testbed.Member{bed.Follower, bed.Leader} {
					m := pick()
					c, began := open(bed, m, 10*time.Second), time.Now()
					c.KeepAlive(10 * time.Second / 3)
					fault(m, bed.Others(m))
					c.awaitHangUp()
					mustTurnAway(bed, m, c.Hello, zkwire.Hello{Timeout: 10_000})
					if name == "stuck" {
						got := fourLetters(bed, "tcp", m.ZooKeeperAddr(), "srvr")
						if !strings.Contains(got, "not currently serving") || time.Since(began) > 5*time.Second {
							bed.Errorf("after %v, srvr is answered with %q", time.Since(began), got)
						}
					}
					bed.Pass(time.Second)
					_, _, err := greetAt(bed, bed.Others(m)[0], c.Hello)
					testenv.Check(bed, err)
					bed.Heal()
					m.HealMachine()
					open(bed, m, 10*time.Second)
				}
			})
		})
	}
}

// Goal: disks that pause end no session. Method: one client only pings. Another writes, so that it loses its connection,
// and tries to resume its session all the time. A third has been silent, so that its renewal needs the log.
func TestOutage_SessionsOutlastDisksThatPause(t *testing.T) {
	for name, servers := range map[string]int{"alone": 1, "all": 3} {
		t.Run(name, func(t *testing.T) {
			virtual(t, servers, testbed.Options{}, func(bed *testbed.Cluster) {
				const timeout = 6 * time.Second
				m := bed.Members[0]
				if servers > 1 {
					m = bed.Follower()
				}
				late := open(bed, m, timeout)
				bed.Pass(timeout / 3 * 2)
				idle, writer := open(bed, m, timeout), open(bed, m, timeout)
				idle.KeepAlive(timeout / 3)
				for _, m := range bed.Members {
					m.HangDisk()
				}
				must(late.Send(zkwire.Request{Op: zkwire.OpPing}))
				must(writer.Send(create("/a", "", 0)))
				late.awaitHangUp()
				writer.awaitHangUp()
				for began := time.Now(); time.Since(began) < time.Minute; bed.Pass(time.Second) {
					if _, _, err := greetAt(bed, m, writer.Hello); err == nil || errors.Is(err, zktest.ErrExpired) {
						bed.Fatalf("a hello without disks: %v", err)
					}
				}
				for _, m := range bed.Members {
					m.HealDisk()
				}
				bed.Pass(time.Second)
				_, _, err := greetAt(bed, m, writer.Hello)
				testenv.Check(bed, err)
				bed.Pass(timeout)
				idle.expect(zkwire.OK, get("/"))
			})
		})
	}
}
