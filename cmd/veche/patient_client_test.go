package main

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"veche/internal/daemon/cli"
	"veche/internal/dev/etcdtest"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/sys/network"
)

// goClient returns etcd's client for some addresses.
func goClient(c *testbed.Cluster, addrs ...string) *clientv3.Client {
	return etcdtest.Client(c, network.DialOf(c.Context()), clientv3.Config{Endpoints: addrs})
}

// rootClient enables users, and is goClient with a login.
func rootClient(c *testbed.Cluster, addrs ...string) *clientv3.Client {
	admin := goClient(c, c.Leader().ClientAddr())
	_, err1 := admin.UserAdd(c.Context(), "root", "secret")
	_, err2 := admin.UserGrantRole(c.Context(), "root", "root")
	_, err3 := admin.AuthEnable(c.Context())
	testenv.Check(c, errors.Join(err1, err2, err3))
	return loggedIn(c, addrs...)
}

// loggedIn returns a further client of the user that rootClient has added.
func loggedIn(c *testbed.Cluster, addrs ...string) *clientv3.Client {
	cfg := clientv3.Config{Endpoints: addrs, Username: "root", Password: "secret"}
	return etcdtest.Client(c, network.DialOf(c.Context()), cfg)
}

// patiently returns a context that outlasts every fault here.
func patiently(c *testbed.Cluster) context.Context {
	ctx, cancel := context.WithTimeout(c.Context(), 10*time.Minute)
	c.Cleanup(cancel)
	return ctx
}

// starve makes a follower stuck for its link, by a write that does not reach it.
func starve(c *testbed.Cluster, m *testbed.Member, writer *clientv3.Client) {
	m.LoseLarge(1400, c.Others(m)...)
	_, err := writer.Put(c.Context(), "large", strings.Repeat("v", 4000))
	testenv.Check(c, err)
	m.MustLog(m.Name + " is stuck")
	c.Pass(time.Second)
}

// Goal: a quiet watch that requires no leader gets nothing but its next event, although it could not be resumed:
// its revision is compacted, and the other members have had no login.
func TestPatientClient_WatchStays(t *testing.T) {
	for name, fault := range map[string]func(*testbed.Cluster, *testbed.Member, *clientv3.Client){
		"members apart": func(c *testbed.Cluster, _ *testbed.Member, _ *clientv3.Client) {
			for _, m := range c.Members {
				m.Cut(c.Others(m)...)
			}
		},
		"others killed": func(c *testbed.Cluster, m *testbed.Member, _ *clientv3.Client) {
			for _, other := range c.Others(m) {
				other.Kill()
				defer other.Start()
			}
			c.Pass(8 * time.Second)
		},
		"stuck": starve,
	} {
		t.Run(name, func(t *testing.T) {
			testbed.Options{Flags: []string{"--bcrypt-cost=4"}}.Virtual(t, 3, func(c *testbed.Cluster) {
				leader, m, ctx := c.Leader(), c.Follower(), patiently(c)
				client := rootClient(c, m.ClientAddr())
				events := client.Watch(ctx, "k")
				_, err1 := client.Put(ctx, "other", "1")
				last, err2 := client.Put(ctx, "other", "2")
				testenv.Check(c, errors.Join(err1, err2))
				_, err1 = client.Compact(ctx, last.Header.Revision)
				testenv.Check(c, err1)
				client.SetEndpoints(leader.ClientAddr()) // the stream stays where it is
				fault(c, m, client)
				c.Pass(15 * time.Second)
				c.Heal()
				c.Await(func(ctx context.Context) error { _, err := client.Put(ctx, "k", "v"); return err })
				if first := <-events; len(first.Events) == 0 {
					c.Errorf("the watch has %+v, %v", first, first.Err())
				}
			})
		})
	}
}

// Goal: a user's watch and write wait at a member that restarts long before the others.
func TestPatientClient_OutlastsARestartOfAll(t *testing.T) {
	testbed.Options{Flags: []string{"--bcrypt-cost=4"}}.Virtual(t, 3, func(c *testbed.Cluster) {
		m, ctx := c.Follower(), patiently(c)
		client := rootClient(c, m.ClientAddr())
		events := client.Watch(ctx, "k")
		c.Pass(3 * time.Second)
		for _, each := range c.Members {
			each.Stop()
		}
		m.Start()
		m.MustLog("msg=serving")
		written := make(chan error, 1)
		go func() { _, err := client.Put(ctx, "k", "v"); written <- err }()
		c.Pass(20 * time.Second)
		c.Others(m)[0].Start()
		testenv.Check(c, <-written)
		if first := <-events; len(first.Events) == 0 {
			c.Errorf("the watch has %+v, %v", first, first.Err())
		}
	})
}

// Goal: late in an outage, a write with a long deadline waits, as at etcd. One with a short one gets the cause.
func TestPatientClient_WriteWaitsForALeader(t *testing.T) {
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		m, ctx := c.Follower(), patiently(c)
		client := goClient(c, m.ClientAddr())
		m.Cut(c.Others(m)...)
		c.Pass(10 * time.Second)
		soon, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		if _, err := client.Put(soon, "k", "v"); err != rpctypes.ErrNoLeader {
			c.Errorf("a write with a short deadline has %v", err)
		}
		defer time.AfterFunc(2*time.Minute, c.Heal).Stop()
		if res, err := client.Put(ctx, "k", "v", clientv3.WithPrevKV()); err != nil || res.PrevKv != nil {
			c.Errorf("a write with a long deadline has %v, %v", res, err)
		}
	})
}

// Goal: without a majority, the first thing that a watch gets if it requires a leader is etcd's error.
func TestPatientClient_StrictWatchGetsNoLeader(t *testing.T) {
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		m, ctx := c.Follower(), clientv3.WithRequireLeader(patiently(c))
		client := goClient(c, m.ClientAddr())
		events := client.Watch(ctx, "k")
		stream, err := pb.NewWatchClient(client.ActiveConnection()).Watch(ctx)
		testenv.Check(c, err)
		c.Pass(time.Second)
		for _, other := range c.Others(m) {
			other.Kill()
		}
		_, err = stream.Recv()
		if first := <-events; first.Err() != rpctypes.ErrNoLeader || !errors.Is(err, rpctypes.ErrGRPCNoLeader) {
			c.Errorf("the watch has %+v, and a stream ends with %v", first, err)
		}
	})
}

// Goal: a client that knows only a member that cannot serve waits for it. Meanwhile one with all addresses loses no
// time, and an operator gets the status at once.
func TestPatientClient_WaitsForItsOnlyMember(t *testing.T) {
	for name, restarts := range map[string]bool{"stuck": false, "catching up": true} {
		t.Run(name, func(t *testing.T) {
			testbed.Virtual(t, 3, func(c *testbed.Cluster) {
				leader, m, ctx := c.Leader(), c.Follower(), patiently(c)
				c.Pass(3 * time.Second) // so that its whole log is committed, and its start waits for no leader
				starve(c, m, goClient(c, leader.ClientAddr()))
				var waiting sync.WaitGroup
				errs := make([]error, 4)
				if restarts {
					m.Stop()
					m.Start()
					m.MustLog("msg=serving")
					python, err := cli.DialBy(m.ClientAddr(), network.DialOf(ctx), grpc.WithUserAgent("grpc-c/29.0.0"))
					testenv.Check(c, err)
					defer python.Close()
					waiting.Go(func() { _, errs[2] = pb.NewKVClient(python).Put(ctx, &pb.PutRequest{Key: []byte("p")}) })
					strict := goClient(c, m.ClientAddr())
					waiting.Go(func() {
						first := <-strict.Watch(clientv3.WithRequireLeader(ctx), "k", clientv3.WithRev(1))
						errs[3] = first.Err()
					})
				}
				c.Until("the member is away", func() bool { return m.Status().Progress.Away })
				one, all := goClient(c, m.ClientAddr()), goClient(c, testbed.ClientAddrs(c.Members...)...)
				waiting.Go(func() { _, errs[0] = one.Put(ctx, "k", "v") })
				waiting.Go(func() { _, errs[1] = one.Get(ctx, "k") })
				for range 40 {
					c.Pass(time.Second)
					began := time.Now()
					_, err1 := all.Status(ctx, m.ClientAddr())
					_, err2 := all.Put(ctx, "other", "v")
					if err := errors.Join(err1, err2); err != nil || time.Since(began) > 100*time.Millisecond {
						c.Errorf("the status and a put have taken %v: %v", time.Since(began), err)
					}
				}
				leader.MustLack("k")
				c.Heal()
				m.Put("level", "v", 0)
				level := time.Now()
				if waiting.Wait(); errors.Join(errs...) != nil || time.Since(level) > time.Second/2 {
					c.Errorf("%v after the member serves again, its clients have %v", time.Since(level), errs)
				}
			})
		})
	}
}

// Goal: with users, an operator gets the status of a member that catches up, within etcdctl's time for a login.
func TestPatientClient_OperatorLogsIn(t *testing.T) {
	testbed.Options{Flags: []string{"--bcrypt-cost=4"}}.Virtual(t, 3, func(c *testbed.Cluster) {
		m := c.Follower()
		root := rootClient(c, c.Leader().ClientAddr())
		c.Pass(3 * time.Second)
		starve(c, m, root)
		m.Stop()
		m.Start()
		m.MustLog("this member is not ready")
		c.Pass(5 * time.Second)
		cfg := clientv3.Config{
			Endpoints: []string{m.ClientAddr()}, Username: "root", Password: "secret", DialTimeout: 2 * time.Second,
		}
		operator := etcdtest.Client(c, network.DialOf(c.Context()), cfg)
		ctx, cancel := context.WithTimeout(c.Context(), 5*time.Second)
		defer cancel()
		_, err := operator.Status(ctx, m.ClientAddr())
		testenv.Check(c, err)
		if _, err := operator.Get(ctx, "large", clientv3.WithSerializable()); err == nil {
			c.Error("the member serves keys")
		}
	})
}

// Goal: the watch of a steward requires no leader, and is sent away all the same.
func TestPatientClient_StewardIsNone(t *testing.T) {
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		leader, m, ctx := c.Leader(), c.Follower(), patiently(c)
		conn, err := cli.DialBy(m.ClientAddr(), network.DialOf(ctx), cli.Lasting(ctx)...)
		testenv.Check(c, err)
		defer conn.Close()
		stream, err := pb.NewWatchClient(conn).Watch(ctx)
		testenv.Check(c, err)
		starve(c, m, goClient(c, leader.ClientAddr()))
		if _, err = stream.Recv(); err == nil || !strings.Contains(err.Error(), "ask another member") {
			c.Errorf("the stream has %v", err)
		}
	})
}
