//go:build matrix && linux

package matrix

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"
	"golang.org/x/sync/errgroup"

	"veche/internal/dev/child"
	"veche/internal/dev/load"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

var etcd = peer{name: "etcd", start: startEtcd, role: etcdRole, fill: fillKeys, warmUp: time.Second}

func startEtcd(s *side) {
	if s.ours || *other != "" {
		s.Found(s.Members...)
		return
	}
	for _, m := range s.Members {
		client, peer := "http://"+m.ClientAddr(), "http://"+m.PeerAddr()
		m.Exec(testenv.Program(s, "etcd", "../etcd", "go.etcd.io/etcd/server/v3"), "--name", m.Name, "--data-dir", m.Dir(), "--log-level=error",
			"--listen-client-urls", client, "--advertise-client-urls", client, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
			"--initial-cluster", testbed.URLList(s.Members...), "--quota-backend-bytes=8000000000")
	}
}

func etcdRole(m *testbed.Member) (serves, leads bool) {
	ctx, cancel := context.WithTimeout(context.Background(), child.Timeout)
	defer cancel()
	status, _ := pb.NewMaintenanceClient(m.Conn()).Status(ctx, &pb.StatusRequest{})
	return status.GetLeader() != 0, status.GetLeader() == status.GetHeader().GetMemberId()
}

func key(k int) string { return fmt.Sprintf("%spod-%04d", prefix(k), k%group) }

func prefix(k int) string { return fmt.Sprintf("/registry/pods/space-%04d/", k/group) }

func (s *side) anyKey() string { return key(rand.N(s.keys())) }

// fillKeys writes all keys, in random order.
func fillKeys(s *side) {
	c := s.dial(s.ranked[0])
	var all errgroup.Group
	all.SetLimit(16)
	for some := range slices.Chunk(rand.Perm(s.keys()), 100) {
		all.Go(func() error {
			var ops []clientv3.Op
			for _, k := range some {
				ops = append(ops, clientv3.OpPut(key(k), string(noise(stored))))
			}
			return errOf(c.Txn(c.Ctx()).Then(ops...).Commit())
		})
	}
	testenv.Check(s, all.Wait())
}

func errOf[T any](_ T, err error) error { return err }

func (s *side) dial(m *testbed.Member) *clientv3.Client {
	c := must(clientv3.New(clientv3.Config{Endpoints: []string{m.ClientAddr()}, Logger: zap.NewNop()}))
	s.Cleanup(func() { _ = c.Close() })
	return c
}

// A call is one request of a caller.
type call func(context.Context) error

// calls connects the callers, and prepares each. Requests have deadlines, as those of applications do.
func (s *side) calls(prepare func(c *clientv3.Client, caller int) call) work {
	all := make([]call, s.callers)
	var preparing sync.WaitGroup
	for caller, c := range connect(s, s.dial) {
		preparing.Go(func() { all[caller] = prepare(c, caller) })
	}
	preparing.Wait()
	return requests(func(caller int) error {
		ctx, cancel := context.WithTimeout(context.Background(), child.Timeout)
		defer cancel()
		return all[caller](ctx)
	})
}

func puts(bytes int) func(*side) work {
	return func(s *side) work {
		return s.calls(func(c *clientv3.Client, _ int) call {
			return func(ctx context.Context) error { return errOf(c.Put(ctx, s.anyKey(), string(noise(bytes)))) }
		})
	}
}

// putter returns a put of a further client.
func (s *side) putter(bytes int) func() error {
	c, value := s.dial(s.memberOf(0)), string(noise(bytes))
	return func() error { return errOf(c.Put(c.Ctx(), "other", value)) }
}

func putsBesideLarge(s *side) work { return puts(small)(s).beside(time.Second/5, s.putter(large)) }

func getsBesidePuts(s *side) work {
	return s.calls(func(c *clientv3.Client, _ int) call {
		return func(ctx context.Context) error { return errOf(get(ctx, c, 1, s.anyKey())) }
	}).beside(time.Second/25, s.putter(small))
}

// get returns an error unless it finds so many keys.
func get(ctx context.Context, c *clientv3.Client, want int, key string, options ...clientv3.OpOption) (*clientv3.GetResponse, error) {
	r, err := c.Get(ctx, key, options...)
	if err == nil && len(r.Kvs) != want {
		err = fmt.Errorf("%s has %d keys, not %d", key, len(r.Kvs), want)
	}
	return r, err
}

func renewals(s *side) work {
	return s.calls(func(c *clientv3.Client, _ int) call {
		request := &pb.LeaseKeepAliveRequest{ID: int64(must(c.Grant(c.Ctx(), 600)).ID)}
		stream := must(pb.NewLeaseClient(c.ActiveConnection()).LeaseKeepAlive(c.Ctx()))
		return func(context.Context) error {
			_ = stream.Send(request) // Recv returns the cause of an error
			r, err := stream.Recv()
			if err == nil && r.TTL <= 0 {
				err = errors.New("a lease has expired")
			}
			return err
		}
	})
}

// shortLeases are granted, get a key, are renewed once, and are revoked.
func shortLeases(s *side) work {
	return s.calls(func(c *clientv3.Client, caller int) call {
		return func(ctx context.Context) error {
			lease, err := c.Grant(ctx, 60)
			if err != nil {
				return err
			}
			return errors.Join(errOf(c.Put(ctx, fmt.Sprint("service/", caller), "up", clientv3.WithLease(lease.ID))),
				errOf(c.KeepAliveOnce(ctx, lease.ID)), errOf(c.Revoke(ctx, lease.ID)))
		}
	})
}

func mutex(s *side) work {
	return s.calls(func(c *clientv3.Client, _ int) call {
		m := concurrency.NewMutex(must(concurrency.NewSession(c)), "lock")
		return func(ctx context.Context) error { return errors.Join(m.Lock(ctx), m.Unlock(ctx)) }
	})
}

func putsDuringBackup(s *side) work {
	c := s.dial(s.ranked[0])
	return puts(small)(s).beside(time.Second, func() error {
		backup, err := c.SnapshotWithVersion(c.Ctx())
		if err != nil {
			return err
		}
		return errors.Join(errOf(io.Copy(io.Discard, backup.Snapshot)), backup.Snapshot.Close())
	})
}

// putsDuringCatchUp begin once a follower listens again, which has missed a change of every key.
func putsDuringCatchUp(s *side) work {
	w, late := puts(small)(s), s.ranked[2]
	caughtUp := func(ctx context.Context) error {
		return errOf(pb.NewKVClient(late.Conn()).Range(ctx, &pb.RangeRequest{Key: []byte(key(0))}))
	}
	c, run := s.dial(s.ranked[0]), w.run
	w.run = func(p load.Plan) (load.Result, error) {
		var timing sync.WaitGroup
		defer timing.Wait()
		timing.Go(func() {
			began := time.Now()
			if testenv.Await(child.Timeout, 10*time.Millisecond, func() bool { return caughtUp(s.Context()) == nil }) {
				fmt.Printf("  %-15s caught up after %.2f s\n", s.system(), time.Since(began).Seconds())
			}
		})
		return run(p)
	}
	w.before = func() {
		s.Await(caughtUp)
		must(c.Compact(c.Ctx(), must(c.Put(c.Ctx(), "other", "")).Header.Revision, clientv3.WithCompactPhysical()))
		late.Kill()
		fillKeys(s)
		late.Start()
		s.Await(func(ctx context.Context) error {
			conn, err := new(net.Dialer).DialContext(ctx, "tcp", late.PeerAddr())
			if err != nil {
				return err
			}
			return conn.Close()
		})
	}
	return w
}
