package etcd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.etcd.io/etcd/client/v3/leasing"
	"go.etcd.io/etcd/client/v3/mirror"
	"go.etcd.io/etcd/client/v3/namespace"
	"go.etcd.io/etcd/client/v3/naming/endpoints"
	"go.etcd.io/etcd/client/v3/naming/resolver"
	"go.etcd.io/etcd/client/v3/ordering"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"veche/internal/dev/testenv"
)

// config is how etcd's client finds all members.
func (c *cluster) config() clientv3.Config {
	return clientv3.Config{Endpoints: c.endpoints, DialTimeout: readyMax, Logger: zap.NewNop()}
}

// client returns a client that knows all members.
func (c *cluster) client(t *testing.T) *clientv3.Client {
	t.Helper()
	cli, err := clientv3.New(c.config())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cli.Close() })
	return cli
}

// withoutLeader kills the leader, calls do, and starts the old leader again.
func (c *cluster) withoutLeader(do func()) {
	c.Helper()
	leader := c.Settle()
	leader.Kill()
	do()
	leader.Start()
	c.healthy()
}

// again repeats what may be done twice while its connection breaks: etcd's client does so only
// for reads.
func again(ctx context.Context, do func() error) error {
	for {
		err := do()
		if code := status.Code(err); code != codes.Unavailable || ctx.Err() != nil {
			return err
		}
		select {
		case <-ctx.Done():
		case <-time.After(10 * time.Millisecond):
		}
	}
}

// Goal: the packages of etcd's client that build on its requests need no change. Method: each
// does what it is for, while the leader is killed.
func TestClientv3_ItsPackages(t *testing.T) {
	for _, tc := range []struct {
		name string
		run  func(context.Context, *testing.T, *cluster)
	}{
		{"concurrency: software transactions keep a sum", stmKeepsSum},
		{"leasing: no read is older than an acknowledged write", leasingReadsAreFresh},
		{"mirror: the copy is the same", mirrorIsTheSame},
		{"naming: calls go where a name points", namesAreResolved},
		{"ordering: reads at any member never go back", readsNeverGoBack},
		{"namespace: keys, leases and watches stay inside", namespaceIsClosed},
	} {
		passed := t.Run(tc.name, func(t *testing.T) {
			c := start(t, "veche")
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			tc.run(ctx, t, c)
		})
		if passed {
			cases.Add(1)
		}
	}
}

// stmKeepsSum moves random amounts between accounts. At each level that compares what was
// read, the sum stays as it is.
func stmKeepsSum(ctx context.Context, t *testing.T, c *cluster) {
	const accounts, each, transfers = 5, 100, 40
	account := func(n int) string { return fmt.Sprint("stm/", n) }
	cli := c.client(t)
	for n := range accounts {
		if _, err := cli.Put(ctx, account(n), strconv.Itoa(each)); err != nil {
			t.Fatal(err)
		}
	}
	sum := func(s concurrency.STM) (all int) {
		for n := range accounts {
			value, _ := strconv.Atoi(s.Get(account(n)))
			all += value
		}
		return all
	}
	var moved atomic.Int64
	var workers sync.WaitGroup
	work := func() {
		for _, level := range []concurrency.Isolation{concurrency.SerializableSnapshot, concurrency.Serializable, concurrency.RepeatableReads} {
			own := c.client(t)
			random := rand.New(rand.NewPCG(seedOf(t), uint64(level)))
			workers.Go(func() {
				for range transfers {
					from, to, amount := random.IntN(accounts), random.IntN(accounts), random.IntN(each)
					err := again(ctx, func() error {
						_, err := concurrency.NewSTM(own, func(s concurrency.STM) error {
							a, _ := strconv.Atoi(s.Get(account(from)))
							s.Put(account(from), strconv.Itoa(a-amount))
							b, _ := strconv.Atoi(s.Get(account(to)))
							s.Put(account(to), strconv.Itoa(b+amount))
							return nil
						}, concurrency.WithIsolation(level), concurrency.WithAbortContext(ctx))
						return err
					})
					if err != nil {
						t.Errorf("level %v: %v", level, err)
						return
					}
					moved.Add(1)
				}
			})
		}
	}
	work()
	c.withoutLeader(func() {
		work()
		for range 20 {
			seen := 0
			err := again(ctx, func() error {
				_, err := concurrency.NewSTM(cli, func(s concurrency.STM) error {
					seen = sum(s)
					return nil
				}, concurrency.WithIsolation(concurrency.SerializableSnapshot), concurrency.WithAbortContext(ctx))
				return err
			})
			if err != nil || seen != accounts*each {
				t.Errorf("the sum is %d, not %d (%v)", seen, accounts*each, err)
			}
		}
		workers.Wait()
	})
	if n := moved.Load(); n != 6*transfers {
		t.Errorf("%d transfers, not %d", n, 6*transfers)
	}
}

// leasingReadsAreFresh has two clients that cache keys and write them. A reader knows what was
// acknowledged before it began.
func leasingReadsAreFresh(ctx context.Context, t *testing.T, c *cluster) {
	const writes = 60
	var kvs []clientv3.KV
	for range 2 {
		kv, end, err := leasing.NewKV(c.client(t), "leasing/", concurrency.WithTTL(5))
		if err != nil {
			t.Fatal(err)
		}
		defer end()
		kvs = append(kvs, kv)
	}
	var acked atomic.Int64
	reads := 0
	round := func() {
		written := make(chan error, 1)
		go func() {
			for range writes {
				n := acked.Load() + 1
				if err := again(ctx, func() error { _, err := kvs[n%2].Put(ctx, "cached", fmt.Sprint(n)); return err }); err != nil {
					written <- err
					return
				}
				acked.Store(n)
			}
			written <- nil
		}()
		for {
			for i, kv := range kvs {
				least := acked.Load()
				var r *clientv3.GetResponse
				err := again(ctx, func() (err error) { r, err = kv.Get(ctx, "cached"); return err })
				if err != nil {
					t.Fatal(err)
				}
				if least == 0 {
					continue
				}
				if n, err := strconv.ParseInt(string(r.Kvs[0].Value), 10, 64); err != nil || n < least {
					t.Fatalf("client %d reads %d after %d was acknowledged (%v)", i, n, least, err)
				}
				reads++
			}
			select {
			case err := <-written:
				if err != nil {
					t.Fatal(err)
				}
				return
			default:
			}
		}
	}
	round()
	c.withoutLeader(round)
	r, err := kvs[0].Txn(ctx).If(clientv3.Compare(clientv3.Value("cached"), "=", fmt.Sprint(2*writes))).
		Then(clientv3.OpDelete("cached")).Commit()
	if err != nil || !r.Succeeded {
		t.Errorf("a transaction finds another value than the last one: %v, %v", r, err)
	}
	if r, err := kvs[1].Get(ctx, "cached"); err != nil || len(r.Kvs) != 0 {
		t.Errorf("after it was deleted there is %v (%v)", r, err)
	}
	t.Logf("%d writes, %d reads", acked.Load(), reads)
}

// mirrorIsTheSame copies a prefix, and then what changes there.
func mirrorIsTheSame(ctx context.Context, t *testing.T, c *cluster) {
	const keys, changes = 2500, 300 // the package reads 1,000 at a time
	cli := c.client(t)
	key := func(n int) string { return fmt.Sprintf("mirror/%04d", n) }
	for first := 0; first < keys; first += 100 {
		var puts []clientv3.Op
		for n := first; n < first+100; n++ {
			puts = append(puts, clientv3.OpPut(key(n), "old"))
		}
		if _, err := cli.Txn(ctx).Then(puts...).Commit(); err != nil {
			t.Fatal(err)
		}
	}
	syncer := mirror.NewSyncer(c.client(t), "mirror/", 0)
	parts, errs := syncer.SyncBase(ctx)
	copied := map[string]string{}
	for part := range parts {
		for _, kv := range part.Kvs {
			copied[string(kv.Key)] = string(kv.Value)
		}
	}
	if err := <-errs; err != nil || len(copied) != keys {
		t.Fatalf("%d keys are copied, not %d (%v)", len(copied), keys, err)
	}
	updates := syncer.SyncUpdates(ctx)
	random := rand.New(rand.NewPCG(seedOf(t), 1))
	change := func() {
		for range changes {
			k := key(random.IntN(keys))
			err := again(ctx, func() error {
				var err error
				if random.IntN(3) == 0 {
					_, err = cli.Delete(ctx, k)
				} else {
					_, err = cli.Put(ctx, k, fmt.Sprint(random.Int()))
				}
				return err
			})
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	change()
	c.withoutLeader(change)
	if _, err := cli.Put(ctx, "mirror/last", "x"); err != nil {
		t.Fatal(err)
	}
	for last := int64(0); copied["mirror/last"] == ""; {
		r, ok := <-updates
		if !ok || r.Err() != nil {
			t.Fatalf("the updates have ended: %v", r.Err())
		}
		for _, e := range r.Events {
			if e.Kv.ModRevision <= last {
				t.Errorf("revision %d comes after %d", e.Kv.ModRevision, last)
			}
			last = e.Kv.ModRevision
			if e.Type == mvccpb.DELETE {
				delete(copied, string(e.Kv.Key))
			} else {
				copied[string(e.Kv.Key)] = string(e.Kv.Value)
			}
		}
	}
	r, err := cli.Get(ctx, "mirror/", clientv3.WithPrefix())
	if err != nil {
		t.Fatal(err)
	}
	now := map[string]string{}
	for _, kv := range r.Kvs {
		now[string(kv.Key)] = string(kv.Value)
	}
	if !maps.Equal(now, copied) {
		t.Errorf("the copy of %d keys has %d, or other values", len(now), len(copied))
	}
}

// namesAreResolved registers servers under a name, of which one has a lease. gRPC finds them.
func namesAreResolved(ctx context.Context, t *testing.T, c *cluster) {
	cli := c.client(t)
	manager, err := endpoints.NewManager(cli, "service")
	if err != nil {
		t.Fatal(err)
	}
	var addresses []string
	var calls [2]atomic.Int64
	for i := range calls {
		l := testenv.Listen(t)
		s := grpc.NewServer(grpc.UnaryInterceptor(func(ctx context.Context, q any, _ *grpc.UnaryServerInfo, h grpc.UnaryHandler) (any, error) {
			calls[i].Add(1)
			return h(ctx, q)
		}))
		healthpb.RegisterHealthServer(s, health.NewServer())
		go func() { _ = s.Serve(l) }()
		t.Cleanup(s.Stop)
		addresses = append(addresses, l.Addr().String())
	}
	lease, err := cli.Grant(ctx, 100)
	if err != nil {
		t.Fatal(err)
	}
	if err := manager.AddEndpoint(ctx, "service/0", endpoints.Endpoint{Addr: addresses[0], Metadata: "first"}, clientv3.WithLease(lease.ID)); err != nil {
		t.Fatal(err)
	}
	builder, err := resolver.NewBuilder(c.client(t))
	if err != nil {
		t.Fatal(err)
	}
	conn, err := grpc.NewClient("etcd:///service", grpc.WithResolvers(builder), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	await := func(server int) {
		t.Helper()
		for before := calls[server].Load(); calls[server].Load() == before; {
			if _, err := healthpb.NewHealthClient(conn).Check(ctx, &healthpb.HealthCheckRequest{}, grpc.WaitForReady(true)); err != nil && ctx.Err() != nil {
				t.Fatalf("no call reaches server %d: %v", server, err)
			}
		}
	}
	await(0)
	c.withoutLeader(func() {
		add := func() error {
			return manager.AddEndpoint(ctx, "service/1", endpoints.Endpoint{Addr: addresses[1]})
		}
		if err := again(ctx, add); err != nil {
			t.Fatal(err)
		}
		if _, err := cli.Revoke(ctx, lease.ID); err != nil {
			t.Fatal(err)
		}
		await(1)
	})
	all, err := manager.List(ctx)
	if want := map[string]endpoints.Endpoint{"service/1": {Addr: addresses[1]}}; err != nil || !maps.Equal(want, all) {
		t.Errorf("the name has %v, not %v (%v)", all, want, err)
	}
}

// readsNeverGoBack reads its own writes at any member, also at one that has just started.
func readsNeverGoBack(ctx context.Context, t *testing.T, c *cluster) {
	cli := c.client(t)
	older := 0
	kv := ordering.NewKV(cli.KV, func(clientv3.Op, clientv3.OpResponse, int64) error {
		older++
		return ctx.Err()
	})
	n := 0
	round := func() {
		for range 100 {
			n++
			write := func() error {
				_, err := kv.Txn(ctx).Then(clientv3.OpPut("ordered", fmt.Sprint(n))).Commit()
				return err
			}
			if err := again(ctx, write); err != nil {
				t.Fatal(err)
			}
			var r *clientv3.GetResponse
			err := again(ctx, func() (err error) { r, err = kv.Get(ctx, "ordered", clientv3.WithSerializable()); return err })
			if err != nil || len(r.Kvs) != 1 || string(r.Kvs[0].Value) != fmt.Sprint(n) {
				t.Fatalf("after write %d there is %v (%v)", n, r, err)
			}
		}
	}
	round()
	c.withoutLeader(round)
	round()
	t.Logf("%d reads, %d more at members that were behind", n, older)
}

// namespaceIsClosed works below a prefix, beside keys that must be left alone.
func namespaceIsClosed(ctx context.Context, t *testing.T, c *cluster) {
	cli := c.client(t)
	kv, leases := namespace.NewKV(cli.KV, "space/"), namespace.NewLease(cli.Lease, "space/")
	watcher := namespace.NewWatcher(cli.Watcher, "space/")
	for _, beside := range []string{"space", "space0", "spacf"} {
		if _, err := cli.Put(ctx, beside, "beside"); err != nil {
			t.Fatal(err)
		}
	}
	begun, err := kv.Put(ctx, "a", "1")
	if err != nil {
		t.Fatal(err)
	}
	events := watcher.Watch(ctx, "\x00", clientv3.WithFromKey(), clientv3.WithRev(begun.Header.Revision), clientv3.WithPrevKV())
	lease, err := leases.Grant(ctx, 100)
	if err != nil {
		t.Fatal(err)
	}
	c.withoutLeader(func() {
		err := again(ctx, func() error {
			r, err := kv.Txn(ctx).If(clientv3.Compare(clientv3.Version("b"), "=", 0)).
				Then(clientv3.OpPut("b", "2", clientv3.WithLease(lease.ID))).Else(clientv3.OpGet("b")).Commit()
			if err == nil && !r.Succeeded && string(r.Responses[0].GetResponseRange().Kvs[0].Key) != "b" {
				return errors.New("the key has its prefix")
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	})
	held, err := leases.TimeToLive(ctx, lease.ID, clientv3.WithAttachedKeys())
	if err != nil || len(held.Keys) != 1 || string(held.Keys[0]) != "b" {
		t.Errorf("the lease has %q, not b (%v)", held.Keys, err)
	}
	all, err := kv.Get(ctx, "\x00", clientv3.WithFromKey())
	if err != nil || len(all.Kvs) != 2 {
		t.Errorf("there are %v, not a and b (%v)", all, err)
	}
	if d, err := kv.Delete(ctx, "", clientv3.WithFromKey()); err != nil || d.Deleted != 2 {
		t.Errorf("%v are deleted, not 2 (%v)", d, err)
	}
	var seen []string
	for len(seen) < 4 {
		r, ok := <-events
		if !ok || r.Err() != nil {
			t.Fatalf("the watch has ended: %v", r.Err())
		}
		for _, e := range r.Events {
			seen = append(seen, fmt.Sprintf("%v %s %s", e.Type, e.Kv.Key, e.PrevKv.GetValue()))
		}
	}
	if want := []string{"PUT a ", "PUT b ", "DELETE a 1", "DELETE b 2"}; !slices.Equal(seen, want) {
		t.Errorf("the watch tells %q, not %q", seen, want)
	}
	beside, err := cli.Get(ctx, "spac", clientv3.WithPrefix())
	if err != nil || beside.Count != 3 {
		t.Errorf("there are %v beside (%v)", beside, err)
	}
}
