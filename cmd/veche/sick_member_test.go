package main

import (
	"context"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"veche/internal/daemon/cli"
	"veche/internal/dev/etcdtest"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/local/zktest"
	"veche/internal/state/zkwire"
	"veche/internal/sys/network"
)

// Goal: a member that restarts far behind costs etcd's client no error, and reads nothing from before its stop.
// At that distance it needs two seconds to find its leader.
func TestSickMember_ReturnsOnlyWhenLevel(t *testing.T) {
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		leader, late := c.Leader(), c.Follower()
		leader.Put("k", "old", 0)
		c.Pass(3 * time.Second) // so that its whole log is committed, and its start waits for no leader
		late.Stop()
		for range 16 {
			leader.Put("large", strings.Repeat("v", 500_000), 0)
		}
		leader.Put("k", "new", 0)
		late.Delay(400*time.Millisecond, c.Others(late)...)
		late.SlowDisk(time.Second)
		late.Start()
		late.MustLog("msg=serving")
		own, err := pb.NewKVClient(late.Conn()).Range(c.Context(), &pb.RangeRequest{Key: []byte("k"), Serializable: true},
			grpc.WaitForReady(true))
		if err == nil || !strings.Contains(err.Error(), "is behind") {
			c.Fatalf("its first read has %v, %v", own, err)
		}
		all := clientv3.Config{Endpoints: testbed.ClientAddrs(c.Members...)}
		client, away := etcdtest.Client(c, network.DialOf(c.Context()), all), 0
		for level := 0; level < 10; c.Pass(100 * time.Millisecond) {
			ctx, cancel := context.WithTimeout(c.Context(), 5*time.Second)
			res, err := client.Get(ctx, "k", clientv3.WithSerializable())
			if err != nil || string(res.Kvs[0].Value) != "new" {
				c.Fatalf("a read has %v, %v", res, err)
			}
			if _, err = client.Put(ctx, "other", "v"); err != nil {
				c.Fatal(err)
			}
			if cancel(); late.Status().Progress.Away {
				away++
			} else {
				level++
			}
			if away == 30 {
				c.Heal()
				late.HealDisk()
			} else if away > 100 {
				c.Fatal("the member stays away")
			}
		}
		if away < 30 {
			c.Errorf("the member was away at only %d looks", away)
		}
	})
}

// Goal: a member that restarts without the others still answers from its own copy, after a bounded wait.
func TestSickMember_ReturnsAloneAndReads(t *testing.T) {
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		m := c.Leader()
		m.Put("k", "v", 0)
		c.Pass(time.Second)
		m.Put("later", "v", 0) // its write stores the commit index
		for _, each := range c.Members {
			each.Stop()
		}
		m.Start()
		m.MustLog("msg=serving")
		ctx, cancel := context.WithTimeout(c.Context(), 5*time.Second)
		defer cancel()
		res, err := pb.NewKVClient(m.Conn()).Range(ctx, &pb.RangeRequest{Key: []byte("k"), Serializable: true})
		if err != nil || len(res.Kvs) != 1 {
			c.Errorf("a read has %v, %v", res, err)
		}
	})
}

// Goal: a steward with the default TTL keeps its term behind a balancer that chooses a cut-off member twice.
func TestSickMember_StewardAsksOverAnotherConnection(t *testing.T) {
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		leader, sick := c.Leader(), c.Follower()
		machine := c.Add("app")
		machine.Elect("--endpoints=" + c.AddBalancer(testbed.ClientAddrs(sick, sick, leader)...)).Work("job")
		machine.MustLog("msg=elected")
		c.Pass(3 * time.Second)
		sick.Cut(c.Others(sick)[:2]...)
		c.Pass(10 * time.Second)
		if machine.MustLog("moved to another connection"); strings.Contains(machine.Log(), "term ended") {
			c.Error("the term has ended")
		}
	})
}

// Goal: a steward leaves a follower that slows down gradually before two renewals in a row outlast its term.
func TestSickMember_StewardLeavesASlowingFollower(t *testing.T) {
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		leader, sick := c.Leader(), c.Follower()
		others, machine := c.Others(sick), c.Add("app")
		machine.Delay(10*time.Millisecond, leader) // so that it begins at the follower
		machine.Elect("--endpoints=" + strings.Join(testbed.ClientAddrs(sick, leader), ",")).Work("job")
		machine.MustLog("msg=elected")
		for ms := time.Duration(50); ms <= 400; ms += 25 {
			sick.Delay(ms*time.Millisecond, others...)
			c.Pass(time.Second)
		}
		if machine.MustLog("moved to another endpoint"); strings.Contains(machine.Log(), "term ended") {
			c.Error("the term has ended")
		}
	})
}

// Goal: a stall sends new clients away, and closes only the connections of ZooKeeper whose timeouts require that.
func TestSickMember_StallKeepsLongSessions(t *testing.T) {
	testbed.Options{ZooKeeper: true}.Virtual(t, 3, func(c *testbed.Cluster) {
		leader, stalled := c.Leader(), c.Follower()
		long, short := stalled.ZooKeeper(30*time.Second), stalled.ZooKeeper(6*time.Second)
		stalled.HangMachine()
		for began := time.Now(); time.Since(began) < 6*time.Second; c.Pass(100 * time.Millisecond) {
			leader.Put("k", "v", 0)
			_, _ = short.Send(zkwire.Request{Op: zkwire.OpPing})
		}
		if !stalled.Status().Progress.Away {
			c.Error("the member is not away")
		}
		stalled.HealMachine()
		c.Pass(5 * time.Second)
		for session, want := range map[string]bool{"long": true, "short": false} {
			conn := map[bool]*zktest.Client{true: long, false: short}[want]
			xid, err := conn.Send(zkwire.Request{Op: zkwire.OpSync, Path: "/"})
			if err == nil {
				_, err = conn.Await(xid)
			}
			if (err == nil) != want {
				c.Errorf("the %s session has %v", session, err)
			}
		}
	})
}

// Goal: disks that are all slow cost a put one sync, and none is called stuck.
func TestSickMember_SlowDisksAreLeftAlone(t *testing.T) {
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		const sync = 1200 * time.Millisecond
		leader := c.Leader()
		c.Pass(3 * time.Second) // the leader's own first writes
		for _, m := range c.Members {
			m.SlowDisk(sync)
		}
		for k := range 8 {
			began := time.Now()
			if leader.Put("k", "v", 0); time.Since(began) > sync+sync/10 {
				c.Errorf("put %d has taken %v", k, time.Since(began))
			}
			c.Pass(1500*time.Millisecond + time.Duration(k)*170*time.Millisecond)
		}
		says(c, cli.OK, "", "status", "--endpoints="+leader.ClientAddr())
	})
}

// Goal: a leader that slows down gradually transfers leadership and is reported, unless all members are as slow.
func TestSickMember_SlowLeaderGivesWay(t *testing.T) {
	steps := []time.Duration{40, 100, 200, 400, 800}
	for name, slow := range map[string]func(c *testbed.Cluster, m *testbed.Member, d time.Duration){
		"link": func(c *testbed.Cluster, m *testbed.Member, d time.Duration) {
			m.Delay(d, c.Others(m)...)
			c.Pass(4 * time.Second)
		},
		"pauses": func(c *testbed.Cluster, m *testbed.Member, d time.Duration) {
			for _, pause := range []time.Duration{d, d + d/4, d + d/2} {
				m.Pause()
				c.Pass(pause)
				m.Resume()
				// The next pause begins just before a heartbeat, so all of it counts for the timeout.
				c.Pass(1045 * time.Millisecond)
			}
		},
		"all": func(c *testbed.Cluster, _ *testbed.Member, d time.Duration) {
			for _, m := range c.Members {
				m.Delay(d, c.Others(m)...)
			}
			c.Pass(4 * time.Second)
		},
	} {
		t.Run(name, func(t *testing.T) {
			testbed.Virtual(t, 3, func(c *testbed.Cluster) {
				leader := c.Leader()
				term, other := leader.Status().Term, c.Others(leader)[0]
				for _, ms := range append(steps, 800, 800) {
					slow(c, leader, ms*time.Millisecond)
				}
				if stays := other.Status().Term == term; stays != (name == "all") {
					c.Fatalf("the leader has stayed: %v", stays)
				} else if named := strings.Contains(other.Log(), " is slow: it needs"); named == stays {
					c.Errorf("a member was called slow: %v", named)
				}
				if name == "link" {
					says(c, 1, leader.Name+" is slow", "status", "--endpoints="+other.ClientAddr())
				}
			})
		})
	}
}

// Goal: one slow follower among five does not lengthen the election timeout of the others, and still serves.
// Two do, since one loss leaves no other majority. They are then found slow, and serve too.
func TestSickMember_SlowFollowerSetsNoTiming(t *testing.T) {
	testbed.Virtual(t, 5, func(c *testbed.Cluster) {
		leader := c.Leader()
		usual := leader.Status().ElectionTimeoutMS
		for k, m := range c.Others(leader)[:2] {
			m.Delay(900*time.Millisecond, c.Others(m)...)
			c.Pass(30 * time.Second)
			if now := leader.Status().ElectionTimeoutMS; (now == usual) != (k == 0) || c.Leader() != leader {
				c.Errorf("with %d slow followers the timeout is %v, and was %v", k+1, now, usual)
			}
			leader.Put("k", m.Name, 0)
			ctx, cancel := context.WithTimeout(c.Context(), 5*time.Second)
			_, err := pb.NewKVClient(m.Conn()).Range(ctx, &pb.RangeRequest{Key: []byte("k")})
			if cancel(); err != nil || strings.Contains(m.Log(), " is slow: it needs") != (k == 1) {
				c.Errorf("with %d slow followers, a read at one of them has %v", k+1, err)
			}
		}
	})
}

// Goal: a follower that restarts behind a round trip of over a second connects and serves, also with TLS.
func TestSickMember_SlowFollowerRestarts(t *testing.T) {
	for _, options := range testenv.Rows([]testbed.Options{{}, {TLS: true}}) {
		options.Virtual(t, 3, func(c *testbed.Cluster) {
			leader, m := c.Leader(), c.Follower()
			m.Kill()
			leader.Put("k", "missed", 0)
			m.Delay(600*time.Millisecond, c.Others(m)...)
			m.Start()
			c.Pass(20 * time.Second)
			m.MustLog("peer not reached", "within 2s")
			ctx, cancel := context.WithTimeout(c.Context(), 5*time.Second)
			defer cancel()
			if r, err := pb.NewKVClient(m.Conn()).Range(ctx, &pb.RangeRequest{Key: []byte("k")}); r.GetCount() != 1 {
				c.Errorf("a read at the follower gives %v, %v", r, err)
			}
		})
	}
}

// Goal: behind a round trip of 0.6 s, the first dial succeeds.
// This matters for a peer with several addresses, since its later dials have the same timeout.
func TestSickMember_FirstDialReachesFar(t *testing.T) {
	testbed.Options{TLS: true}.Virtual(t, 3, func(c *testbed.Cluster) {
		leader, m := c.Leader(), c.Follower()
		m.Kill()
		leader.Put("k", "missed", 0)
		m.Delay(300*time.Millisecond, c.Others(m)...)
		before := len(m.Logs())
		m.Start()
		c.Pass(10 * time.Second)
		if logs := m.Logs()[before:]; strings.Contains(logs, "peer not reached") {
			c.Errorf("a dial has failed:\n%s", logs)
		}
		if r, err := pb.NewKVClient(m.Conn()).Range(c.Context(), &pb.RangeRequest{Key: []byte("k")}); r.GetCount() != 1 {
			c.Errorf("a read at the follower gives %v, %v", r, err)
		}
	})
}

// Goal: a lease ends although the leader applies entries ever later.
// Method: the load outlasts the worst case. The leader times one entry at a time, and transfers leadership when that
// entry has waited 6 s. If an entry is applied just before that limit, the transfer takes up to 14 s.
// The new leader then restarts the lease's TTL of 3 s.
func TestSickMember_LeaderThatIsBehindGivesWay(t *testing.T) {
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		leader, other := c.Leader(), c.Follower()
		load := func(d time.Duration) {
			for began := time.Now(); time.Since(began) < d; c.Pass(50 * time.Millisecond) {
				other.Put("k", "v", 0)
			}
		}
		leader.SlowMachine(200 * time.Millisecond)
		load(5 * time.Second)
		other.Put("lock", "v", other.Grant(3*time.Second))
		load(14 * time.Second)
		leader.MustLog(leader.Name + " is behind")
		other.MustLack("lock")
		leader.HealMachine()
	})
}

// Goal: a slow member lets a client go whose writes time out there, and costs none anything that has to stay.
// Method: etcd's client with one address, which keeps a lease. Half of its puts have less time than the member needs.
func TestSickMember_SlowOneLetsAnImpatientClientGo(t *testing.T) {
	for name, row := range map[string]struct {
		balanced, allSlow bool
		succeed           int // of the last ten puts
	}{"behind a balancer": {true, false, 10}, "no other address": {false, false, 5}, "all are slow": {true, true, 5}} {
		t.Run(name, func(t *testing.T) {
			testbed.Virtual(t, 3, func(c *testbed.Cluster) {
				leader, slow := c.Leader(), c.Follower()
				addr := slow.ClientAddr()
				if row.balanced {
					addr = c.AddBalancer(testbed.ClientAddrs(slow, leader)...)
				}
				client := etcdtest.Client(c, network.DialOf(c.Context()), clientv3.Config{Endpoints: []string{addr}})
				lease := clientv3.LeaseID(slow.Grant(15 * time.Second))
				_, err := client.KeepAlive(c.Context(), lease)
				testenv.Check(c, err)
				for ms := time.Duration(50); ms <= 400; ms += 50 {
					if slow.Delay(ms*time.Millisecond, c.Others(slow)...); row.allSlow {
						leader.Delay(ms*time.Millisecond, c.Others(leader)...)
					}
					c.Pass(2 * time.Second)
				}
				succeeded := 0
				for n := range 30 {
					ctx, cancel := context.WithTimeout(c.Context(), 600*time.Millisecond+time.Duration(n%2)*5*time.Second)
					_, err := client.Put(ctx, "k", "v", clientv3.WithLease(lease))
					if cancel(); err != nil && n%2 == 1 {
						c.Errorf("the patient put %d has failed: %v", n, err)
					} else if err == nil && n >= 20 {
						succeeded++
					}
				}
				if p := slow.Status().Progress; succeeded != row.succeed || p.Away || p.Relieved == row.allSlow {
					c.Errorf("%d puts have succeeded, and the member reports %+v", succeeded, p)
				}
			})
		})
	}
}

// Goal: the clients of a slow member connect anew at a bounded rate, if they can only come back to it.
// Method: all their puts have less time than the member needs, so each would cost a handshake.
func TestSickMember_SlowOneLimitsReconnections(t *testing.T) {
	const clients, seconds, burst, perSecond = 300, 8, 1000, 100
	testenv.Long(t)
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		c.Leader()
		slow := c.Follower()
		for ms := time.Duration(50); ms <= 400; ms += 50 {
			slow.Delay(ms*time.Millisecond, c.Others(slow)...)
			c.Pass(2 * time.Second)
		}
		var dials atomic.Int64
		dial := func(ctx context.Context, kind, addr string) (net.Conn, error) {
			dials.Add(1)
			return network.DialOf(c.Context())(ctx, kind, addr)
		}
		var all sync.WaitGroup
		end := time.Now().Add(seconds * time.Second)
		for range clients {
			conn, err := cli.DialBy(slow.ClientAddr(), dial)
			testenv.Check(c, err)
			all.Go(func() {
				defer conn.Close()
				for time.Now().Before(end) {
					ctx, cancel := context.WithTimeout(c.Context(), 600*time.Millisecond)
					_, _ = pb.NewKVClient(conn).Put(ctx, &pb.PutRequest{Key: []byte("k")}, grpc.WaitForReady(true))
					cancel()
				}
			})
		}
		all.Wait()
		again, p := dials.Load()-2*clients, slow.Status().Progress // the first return of each is not limited
		if again < burst || again > burst+(seconds+1)*perSecond || p.Away || !p.Relieved {
			c.Errorf("clients have come back %d more times, and the member reports %+v", again, p)
		}
	})
}
