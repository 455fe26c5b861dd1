package server_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/raft"
)

// A renewalStream counts the answers of a stream.
type renewalStream struct {
	pb.Lease_LeaseKeepAliveClient
	mu         sync.Mutex // guards: owed, ttls
	owed, ttls map[int64]int64
}

func openRenewals(c *testbed.Cluster, m *testbed.Member) *renewalStream {
	ctx, cancel := context.WithCancel(c.Context())
	c.Cleanup(cancel)
	stream, err := pb.NewLeaseClient(m.Conn()).LeaseKeepAlive(ctx)
	testenv.Check(c, err)
	s := &renewalStream{Lease_LeaseKeepAliveClient: stream, owed: map[int64]int64{}, ttls: map[int64]int64{}}
	go func() {
		for res, err := s.Recv(); err == nil; res, err = s.Recv() {
			s.mu.Lock()
			s.owed[res.ID]--
			s.ttls[res.ID] = res.TTL
			s.mu.Unlock()
		}
	}()
	return s
}

func (s *renewalStream) renew(ids ...int64) {
	for _, id := range ids {
		s.mu.Lock()
		s.owed[id]++
		s.mu.Unlock()
		_ = s.Send(&pb.LeaseKeepAliveRequest{ID: id}) // after an error the answer stays owed
	}
}

// answered reports whether each request for a lease has had one answer, and the last has that TTL.
func (s *renewalStream) answered(id, ttl int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.owed[id] == 0 && s.ttls[id] == ttl
}

// Goal: disks that pause end no lease and no term, also not when they resume. Method: one stream renews a kept lease and an
// unknown one behind new leases, whose renewals need the log and use up all its slots. A master is elected just before the pause.
func TestLease_OutlastsDisksThatPause(t *testing.T) {
	cases := []struct{ servers, spared, seconds int }{{3, -1, 60}, {1, -1, 60}, {3, 0, 8}, {3, 1, 8}}
	for _, tc := range testenv.Rows(cases) {
		t.Run(fmt.Sprintf("%+v", tc), func(t *testing.T) {
			testbed.Virtual(t, tc.servers, func(c *testbed.Cluster) {
				const unknown = 7
				awaitLevel(c, raft.LevelProgress)
				servers := append([]*testbed.Member{c.Leader()}, c.Others(c.Leader())...)
				at := servers[len(servers)-1]
				stream, kept := openRenewals(c, at), at.Grant(3*time.Second)
				stream.renew(kept)
				var fresh []int64
				for range 20 {
					fresh = append(fresh, at.Grant(3*time.Second))
				}
				app := c.Add("steward").Elect("--endpoints="+at.ClientAddr(), "--ttl=3s")
				app.Win("job")
				c.Pass(time.Millisecond)
				for k, m := range servers {
					if k != tc.spared {
						m.HangDisk()
					}
				}
				round := func(paused bool) {
					for _, id := range fresh {
						stream.renew(id)
						c.Pass(25 * time.Millisecond)
					}
					stream.renew(fresh[0], unknown, kept)
					if c.Pass(100 * time.Millisecond); !stream.answered(kept, 3) || !stream.answered(unknown, 0) {
						c.Fatal("a renewal that needs no disk is not answered")
					}
					c.Pass(400 * time.Millisecond)
					for _, id := range fresh {
						if stream.answered(id, 3) == paused {
							c.Fatalf("the disks pause: %v; a new lease is renewed: %[1]v", paused)
						}
					}
					if app.Say("ask 1"); app.MustHear("valid 1 ") == "valid 1 0" {
						c.Fatal("the master has lost its term")
					}
				}
				for range tc.seconds {
					round(true)
				}
				for _, m := range servers {
					m.HealDisk()
				}
				for range 4 {
					round(false)
				}
			})
		})
	}
}

// Goal: a renewal is not answered by one that began before it was asked for. Method: a distant member renews a new
// lease through the log. Before it has the result, the leader revokes the lease, and the same stream asks twice more.
func TestLease_RepeatedRenewalGetsItsOwnAnswer(t *testing.T) {
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		const delay = 100 * time.Millisecond
		awaitLevel(c, raft.LevelProgress)
		leader, far := c.Leader(), c.Follower()
		leaseAt(c, far) // below the floor that this raises, no renewal is set aside
		id := leader.Grant(time.Hour)
		stream, err := pb.NewLeaseClient(far.Conn()).LeaseKeepAlive(c.Context())
		testenv.Check(c, err)
		renew := func() { testenv.Check(c, stream.Send(&pb.LeaseKeepAliveRequest{ID: id})) }
		far.Delay(delay, c.Others(far)...)
		c.Pass(time.Second)
		began := time.Now()
		renew()
		c.Pass(delay * 5 / 4)
		_, err = pb.NewLeaseClient(leader.Conn()).LeaseRevoke(c.Context(), &pb.LeaseRevokeRequest{ID: id})
		testenv.Check(c, err)
		renew()
		renew()
		if took := time.Since(began); took >= 2*delay {
			c.Fatalf("after %v, the first renewal may have ended", took)
		}
		for k, want := range []int64{3600, 0, 0} {
			if res, err := stream.Recv(); err != nil || res.TTL != want {
				c.Fatalf("the answer %d is %v, %v; want the TTL %d", k+1, res, err, want)
			}
		}
	})
}
