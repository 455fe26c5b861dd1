package main

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/sys/network"
)

// loseRoom fills the disk of a member, and writes until that has paused.
func loseRoom(c *testbed.Cluster, m *testbed.Member, writer *clientv3.Client) {
	const paused = "lacks room"
	before := strings.Count(m.Log(), paused)
	m.FillDisk(0)
	c.Until("the member pauses", func() bool {
		_, _ = writer.Put(c.Context(), "busy", strings.Repeat("v", 50_000)) // it may fail while the leader changes
		return strings.Count(m.Log(), paused) > before
	})
}

// awaitKeys waits until a number of keys have a prefix.
func awaitKeys(c *testbed.Cluster, client *clientv3.Client, prefix string, n int64) {
	c.Until("the clients have their keys", func() bool {
		res, err := client.Get(c.Context(), prefix, clientv3.WithPrefix())
		return err == nil && res.Count == n
	})
}

// Goal: a waiter that watches at a member with a full disk blocks no lock. Method: it knows all members, so its lease
// lives on. The lock is released as soon as the member has paused.
func TestFullDisk_NextWaiterGetsTheLock(t *testing.T) {
	for name, x := range testenv.NamedRows("follower", map[string]struct{ leads, users bool }{
		"follower": {}, "leader": {leads: true}, "follower with users": {users: true},
	}) {
		t.Run(name, func(t *testing.T) {
			testbed.Options{Flags: []string{"--bcrypt-cost=4"}}.Virtual(t, 3, func(c *testbed.Cluster) {
				full, ctx := c.Follower(), patiently(c)
				if x.leads {
					full = c.Leader()
				}
				first, sound := goClient(c, full.ClientAddr()), goClient(c, c.Others(full)[0].ClientAddr())
				if x.users {
					first = rootClient(c, full.ClientAddr())
					sound = loggedIn(c, c.Others(full)[0].ClientAddr())
				}
				_, err := sound.Put(ctx, "job/holder", "")
				testenv.Check(c, err)
				held := make(chan *concurrency.Mutex, 2)
				for k, client := range []*clientv3.Client{first, sound} {
					session, err := concurrency.NewSession(client, concurrency.WithContext(ctx))
					testenv.Check(c, err)
					go func() {
						if lock := concurrency.NewMutex(session, "job"); lock.Lock(ctx) == nil {
							held <- lock
						}
					}()
					awaitKeys(c, sound, "job/", int64(k+2))
				}
				c.Pass(time.Second)
				first.SetEndpoints(testbed.ClientAddrs(c.Members...)...) // its watch stays where it is
				loseRoom(c, full, sound)
				_, err = sound.Delete(ctx, "job/holder")
				testenv.Check(c, err)
				for _, want := range []struct{ after, within time.Duration }{{3 * time.Second, 6 * time.Second}, {0, time.Second}} {
					began := time.Now()
					select {
					case lock := <-held:
						if c.Logf("a waiter has the lock after %v", time.Since(began)); time.Since(began) < want.after {
							c.Error("it has not waited at the full member")
						}
						testenv.Check(c, lock.Unlock(ctx))
					case <-time.After(want.within):
						c.Fatalf("the lock has no holder after %v", want.within)
					}
				}
			})
		})
	}
}

// Goal: a full disk also ends a call of the Lock service and a watch in JSON that have outlasted a stall. The waiter
// keeps its place, and the member does not take the lock from it once it has room again.
func TestFullDisk_EndsWhatHasOutlastedAStall(t *testing.T) {
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		full, sound, ctx := c.Follower(), goClient(c, c.Leader().ClientAddr()), patiently(c)
		c.Leader().Put("job/holder", "", 0)
		request := &v3lockpb.LockRequest{Name: []byte("job"), Lease: full.Grant(time.Hour)}
		ended := make(chan error, 2)
		go func() { _, err := v3lockpb.NewLockClient(full.Conn()).Lock(ctx, request); ended <- err }()
		go func() { ended <- watchInJSON(ctx, full) }()
		awaitKeys(c, sound, "job/", 2)
		c.Leader().Put("job/later", "", 0)

		starve(c, full, sound)
		c.Heal()
		full.MustHave("job/later", "")
		if len(ended) > 0 {
			c.Fatalf("the stall has ended a request with %v", <-ended)
		}
		loseRoom(c, full, sound)
		_, err := sound.Delete(ctx, "job/holder")
		testenv.Check(c, err)
		if c.Pass(6 * time.Second); len(ended) != 2 {
			c.Fatalf("%d of 2 requests have ended", len(ended))
		}
		for range 2 {
			if err := <-ended; err == nil || !strings.Contains(err.Error(), "lacks room") {
				c.Errorf("a request has ended with %v", err)
			}
		}
		held, err := v3lockpb.NewLockClient(sound.ActiveConnection()).Lock(ctx, request)
		testenv.Check(c, err)
		full.HealDisk()
		full.MustLog("continues after its pause")
		c.Pass(10 * time.Second)
		full.MustHave(string(held.Key), "")
	})
}

// watchInJSON returns all that a plain watch has got, once it has ended.
func watchInJSON(ctx context.Context, m *testbed.Member) error {
	body := strings.NewReader(`{"create_request":{"key":"aw=="}}`)
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+m.ClientAddr()+"/v3/watch", body)
	if err != nil {
		return err
	}
	res, err := (&http.Transport{DialContext: network.Dial, DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	return errors.Join(errors.New(string(text)), err)
}

// Goal: a watch outlasts pauses of 2 s, and a long one while no majority has room.
// Method: it is a bare stream, since etcd's client would hide its end.
func TestFullDisk_KeepsAWatchThatMissesLittle(t *testing.T) {
	for name, fault := range testenv.NamedRows("brief pauses", map[string]func(*testbed.Cluster, *testbed.Member){
		"brief pauses": func(c *testbed.Cluster, m *testbed.Member) {
			for range 3 {
				loseRoom(c, m, goClient(c, c.Leader().ClientAddr()))
				c.Pass(2 * time.Second)
				m.HealDisk()
				m.MustLog("continues after its pause")
				c.Pass(time.Second)
			}
		},
		"no majority": func(c *testbed.Cluster, m *testbed.Member) {
			leader := c.Leader()
			loseRoom(c, m, goClient(c, leader.ClientAddr()))
			for _, other := range c.Others(m) {
				other.Kill()
				defer other.Start()
			}
			c.Pass(20 * time.Second)
			m.HealDisk()
		},
	}) {
		t.Run(name, func(t *testing.T) {
			testbed.Virtual(t, 3, func(c *testbed.Cluster) {
				m := c.Follower()
				stream, err := pb.NewWatchClient(m.Conn()).Watch(patiently(c))
				testenv.Check(c, err)
				create := &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: []byte("k")}}
				testenv.Check(c, stream.Send(&pb.WatchRequest{RequestUnion: create}))
				_, err = stream.Recv()
				testenv.Check(c, err)
				fault(c, m)
				m.Put("k", "v", 0)
				if next, err := stream.Recv(); len(next.GetEvents()) != 1 {
					c.Errorf("the watch has %v, %v", next, err)
				}
			})
		})
	}
}
