package server

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"veche/host"
	"veche/internal/dev/testenv"
	"veche/internal/protocols/etcdapi"
	"veche/internal/service"
	"veche/internal/service/listen"
	"veche/internal/state/store"
)

// grant creates leases of 100 s.
func (r *rig) grant(ids ...int64) {
	r.t.Helper()
	for _, id := range ids {
		if _, err := pb.NewLeaseClient(r.conn).LeaseGrant(r.context(), &pb.LeaseGrantRequest{ID: id, TTL: 100}); err != nil {
			r.t.Fatal(err)
		}
	}
}

// A taken is the answer to Lock.
type taken struct {
	*v3lockpb.LockResponse
	err error
}

// lock asks for a lock in the background, and returns when it waits in the queue behind
// so many others, or has it.
func (r *rig) lock(ctx context.Context, lease int64, behind int) <-chan taken {
	r.t.Helper()
	done := make(chan taken, 1)
	go func() {
		res, err := v3lockpb.NewLockClient(r.conn).Lock(ctx, &v3lockpb.LockRequest{Name: []byte("l"), Lease: lease})
		done <- taken{res, err}
	}()
	r.await("the client waits", func() bool { watchers := r.s.service.Stats().Watchers; return watchers == 2*behind })
	return done
}

func (r *rig) await(what string, reached func() bool) {
	r.t.Helper()
	if !testenv.Await(2*time.Minute, time.Millisecond, reached) {
		r.t.Fatalf("never happened: %s", what)
	}
}

// keys returns the keys of the lock in the order of the queue.
func (r *rig) keys() string {
	r.t.Helper()
	res, err := r.kv.Range(r.context(), &pb.RangeRequest{
		Key: []byte("l/"), RangeEnd: []byte("l0"), SortOrder: pb.RangeRequest_ASCEND, SortTarget: pb.RangeRequest_CREATE,
	})
	testenv.Check(r.t, err)
	var keys []string
	for _, kv := range res.Kvs {
		keys = append(keys, string(kv.Key))
	}
	return strings.Join(keys, " ")
}

// idle waits until no request, stream or watch is left.
func (r *rig) idle() {
	r.t.Helper()
	r.await("all is released", func() bool {
		watchers := r.s.service.Stats().Watchers
		return watchers == 0 && r.s.load.Streams.Load()+r.s.load.Waiters.Load() == 0 && r.s.load.Requests.Load() == 0 && r.s.memory.Watchers.Bytes()+r.s.memory.Waiters.Bytes()+r.s.memory.Streams.Bytes() == 0
	})
}

// Goal: clients get a lock in the order in which they asked, one at a time, and each with a
// greater revision. Method: ten wait; each lock is released when its holder is known.
func TestLock_InOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const clients = 10
		r := newRig(t, nil)
		var all []<-chan taken
		for i := range clients {
			r.grant(int64(i + 1))
			all = append(all, r.lock(r.context(), int64(i+1), i))
			r.await("the key is there", func() bool { return strings.Count(r.keys(), "/") == i+1 })
		}
		last := int64(0)
		for i, c := range all {
			a := <-c
			if a.err != nil || string(a.Key) != fmt.Sprintf("l/%x", i+1) || a.Header.Revision <= last {
				t.Fatalf("client %d got %v, %v after revision %d", i, a.LockResponse, a.err, last)
			}
			last = a.Header.Revision
			for _, later := range all[i+1:] {
				select {
				case a := <-later:
					t.Fatalf("%v has the lock as well, or %v", a.LockResponse, a.err)
				default:
				}
			}
			if _, err := v3lockpb.NewLockClient(r.conn).Unlock(r.context(), &v3lockpb.UnlockRequest{Key: a.Key}); err != nil {
				t.Fatal(err)
			}
		}
		r.idle()
	})
}

// Goal: the service and the locks of etcd's own client exclude each other. Method: each holds a
// lock while the other one asks for it.
func TestLock_SharesTheQueueWithEtcdsClient(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		r.grant(1)
		cli := EtcdClient(r.context(), t, clientv3.Config{Endpoints: []string{r.s.cfg.Client.Addr().String()}})
		session, err := concurrency.NewSession(cli)
		testenv.Check(t, err)
		defer session.Close()
		theirs := concurrency.NewMutex(session, "l")
		if err := theirs.Lock(r.context()); err != nil {
			t.Fatal(err)
		}
		ours := r.lock(r.context(), 1, 1)
		if err := theirs.Unlock(r.context()); err != nil {
			t.Fatal(err)
		}
		if a := <-ours; a.err != nil {
			t.Fatal(a.err)
		}
		if err := theirs.TryLock(r.context()); err != concurrency.ErrLocked {
			t.Errorf("both have the lock: %v", err)
		}
	})
}

// Goal: a client that stops waiting leaves no key behind, whatever the reason and also while
// there is no leader; one whose lease ends learns it at once. Method: end the waiting in
// each way.
func TestLock_LeavesTheQueue(t *testing.T) {
	for name, c := range map[string]struct {
		end  func(r *rig, cancel func())
		want codes.Code
	}{
		"canceled": {func(_ *rig, cancel func()) { cancel() }, codes.Canceled},
		"canceled without a leader": {func(r *rig, cancel func()) {
			r.node.change(func(n *fakeNode) { n.fail = host.ErrNoLeader })
			cancel()
			r.await("it was tried", func() bool { return r.s.load.Requests.Load() > 0 })
			r.node.change(func(n *fakeNode) { n.fail = nil })
		}, codes.Canceled},
		"deadline": {func(*rig, func()) {}, codes.DeadlineExceeded},
		"lease": {func(r *rig, _ func()) {
			if _, err := pb.NewLeaseClient(r.conn).LeaseRevoke(r.context(), &pb.LeaseRevokeRequest{ID: 2}); err != nil {
				r.t.Fatal(err)
			}
		}, codes.Unknown},
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, nil, func(t *testing.T, r *rig) {
				r.grant(1, 2, 3)
				<-r.lock(r.context(), 1, 0)
				ctx, cancel := context.WithCancel(r.context())
				if name == "deadline" {
					ctx, cancel = context.WithTimeout(ctx, time.Second)
				}
				defer cancel()
				second := r.lock(ctx, 2, 1)
				third := r.lock(r.context(), 3, 2)
				c.end(r, cancel)
				if a := <-second; status.Code(a.err) != c.want {
					t.Errorf("%v, %v", a.LockResponse, a.err)
				}
				r.await("the key is gone", func() bool { return r.keys() == "l/1 l/3" })
				if _, err := v3lockpb.NewLockClient(r.conn).Unlock(r.context(), &v3lockpb.UnlockRequest{Key: []byte("l/1")}); err != nil {
					t.Fatal(err)
				}
				if a := <-third; a.err != nil {
					t.Error(a.err)
				}
				r.idle()
			})
		})
	}
}

// Goal: a request that cannot wait for want of room is refused, and leaves no key behind.
// Method: as many as may wait, and then no memory for watches.
func TestLock_TooManyWait(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		r.grant(1, 2)
		<-r.lock(r.context(), 1, 0)
		for limit, account := range map[listen.Limit]*listen.Account{listen.LimitWaiters: &r.s.memory.Waiters, listen.LimitWatchers: &r.s.memory.Watchers} {
			free := r.useUp(account)
			if a := <-r.lock(r.context(), 2, 0); rpctypes.ErrorDesc(a.err) != etcdapi.LimitError(limit) || r.s.memory.Refusals.Count(limit) != 1 {
				t.Errorf("%s: %v, %v, counted %d times", limit, a.LockResponse, a.err, r.s.memory.Refusals.Count(limit))
			}
			if keys := r.keys(); keys != "l/1" {
				t.Errorf("%s: the queue is %q", limit, keys)
			}
			free()
		}
		r.idle()
	})
}

// Goal: a client without a lease gets one that has its whole time left when it gets the lock,
// and leaves none if it stops waiting. Method: let most of the time pass while it waits.
func TestLock_WithoutALease(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		r.grant(1)
		<-r.lock(r.context(), 1, 0)
		ctx, cancel := context.WithCancel(r.context())
		left := r.lock(ctx, 0, 1)
		cancel()
		<-left
		r.await("the lease is gone", func() bool { return r.keys() == "l/1" })
		waits := r.lock(r.context(), 0, 1)
		r.node.change(func(n *fakeNode) {
			for range 25 { // 50 s
				var k store.Ticker
				tick, now := k.Next(service.StoreOf(n.machine), 1), store.Time(1)
				for ; tick == nil; tick = k.Next(service.StoreOf(n.machine), now) {
					now += store.TickerStep
				}
				tick.At = tick.From + store.TickMax
				service.StoreOf(n.machine).Execute(&store.Command{Tick: tick})
			}
		})
		if _, err := v3lockpb.NewLockClient(r.conn).Unlock(r.context(), &v3lockpb.UnlockRequest{Key: []byte("l/1")}); err != nil {
			t.Fatal(err)
		}
		a := <-waits
		if a.err != nil {
			t.Fatal(a.err)
		}
		var lease int64
		if _, err := fmt.Sscanf(string(a.Key), "l/%x", &lease); err != nil {
			t.Fatal(err)
		}
		r.await("it is renewed", func() bool {
			res, err := pb.NewLeaseClient(r.conn).LeaseTimeToLive(r.context(), &pb.LeaseTimeToLiveRequest{ID: lease})
			if err != nil || res.GrantedTTL != service.ClaimTTL {
				t.Fatal(res, err)
			}
			return res.TTL >= service.ClaimTTL-2
		})
	})
}

// Goal: a server that stops ends the requests that wait, and removes their keys. Method: stop
// it while a client waits.
func TestLock_EndsWithTheServer(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		r.grant(1, 2)
		<-r.lock(r.context(), 1, 0)
		waits := r.lock(r.context(), 2, 1)
		r.s.Stop(r.context())
		if a := <-waits; status.Code(a.err) != codes.Unavailable {
			t.Errorf("%v, %v", a.LockResponse, a.err)
		}
		r.node.change(func(n *fakeNode) {
			if _, keys, _ := service.StoreOf(n.machine).Lease(1); len(keys) != 1 || service.StoreOf(n.machine).Keys() != 1 {
				t.Errorf("%d keys are left", service.StoreOf(n.machine).Keys())
			}
		})
	})
}

// Goal: an observer sees every value of every leader in order, also those of leaders that it
// finds when it begins. Method: two leaders in turn, with changes of their values.
func TestElection_Observe(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		r.grant(1, 2)
		ctx, c := r.context(), v3electionpb.NewElectionClient(r.conn)
		observe := func() v3electionpb.Election_ObserveClient {
			st, err := c.Observe(ctx, &v3electionpb.LeaderRequest{Name: []byte("e")})
			testenv.Check(t, err)
			return st
		}
		expect := func(st v3electionpb.Election_ObserveClient, want ...string) {
			t.Helper()
			for _, w := range want {
				if m, err := st.Recv(); err != nil || string(m.Kv.Value) != w || m.Header.Revision < m.Kv.ModRevision {
					t.Fatalf("%v, %v; want %s", m, err, w)
				}
			}
		}
		campaign := func(lease int64, value string) *v3electionpb.LeaderKey {
			res, err := c.Campaign(ctx, &v3electionpb.CampaignRequest{Name: []byte("e"), Lease: lease, Value: []byte(value)})
			if err != nil {
				t.Error(err)
			}
			return res.GetLeader()
		}
		proclaim := func(l *v3electionpb.LeaderKey, values ...string) {
			t.Helper()
			for _, v := range values {
				if _, err := c.Proclaim(ctx, &v3electionpb.ProclaimRequest{Leader: l, Value: []byte(v)}); err != nil {
					t.Fatal(err)
				}
			}
		}
		early := observe()
		r.await("it watches", func() bool { watchers := r.s.service.Stats().Watchers; return watchers == 1 })
		first := campaign(1, "a1")
		expect(early, "a1")
		r.put("e/x", "not a leader")
		var many []string
		for i := range 100 {
			many = append(many, fmt.Sprint("a", i+2))
		}
		proclaim(first, many...)
		expect(early, many...)
		late := observe()
		expect(late, "a101")
		r.delete("e/x", "")
		second := make(chan *v3electionpb.LeaderKey)
		go func() { second <- campaign(2, "b1") }()
		r.await("the second one waits", func() bool { watchers := r.s.service.Stats().Watchers; return watchers == 4 })
		if _, err := c.Resign(ctx, &v3electionpb.ResignRequest{Leader: first}); err != nil {
			t.Fatal(err)
		}
		next := <-second
		if next.GetRev() <= first.Rev {
			t.Errorf("%v leads after %v", next, first)
		}
		for _, st := range []v3electionpb.Election_ObserveClient{early, late} {
			expect(st, "b1")
		}
		proclaim(next, "b2")
		for _, st := range []v3electionpb.Election_ObserveClient{early, late} {
			expect(st, "b2")
		}
		if _, err := c.Proclaim(ctx, &v3electionpb.ProclaimRequest{Leader: first}); err == nil || status.Convert(err).Message() != "election: not leader" {
			t.Errorf("the old leader proclaims: %v", err)
		}
	})
}

// Goal: locks and elections work in JSON, also when they wait, and a client that hangs up
// leaves the queue. Method: requests as curl sends them.
func TestGateway_Locks(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		r.grant(1, 2)
		ask := func(path, body, want string) {
			t.Helper()
			res, text := r.ask("POST", r.clientURL(path), body)
			if text = strings.ReplaceAll(text, " ", ""); res.StatusCode != 200 || !strings.Contains(text, want) {
				t.Errorf("%s: %d %s", path, res.StatusCode, text)
			}
		}
		ask("/v3/lock/lock", `{"name":"`+b64("l")+`","lease":1}`, `"key":"`+b64("l/1")+`"`)
		waits := make(chan struct{})
		go func() {
			defer close(waits)
			ask("/v3/lock/lock", `{"name":"`+b64("l")+`","lease":2}`, `"key":"`+b64("l/2")+`"`)
		}()
		r.await("it waits", func() bool { watchers := r.s.service.Stats().Watchers; return watchers == 2 })
		ask("/v3/lock/unlock", `{"key":"`+b64("l/1")+`"}`, `"header"`)
		<-waits
		ask("/v3/election/campaign", `{"name":"`+b64("e")+`","lease":1,"value":"`+b64("v")+`"}`, `"rev":"5"`)
		ask("/v3/election/leader", `{"name":"`+b64("e")+`"}`, `"value":"`+b64("v")+`"`)
		ctx, cancel := context.WithCancel(r.context())
		post := func(path, body string) (*http.Response, error) {
			req, err := http.NewRequestWithContext(ctx, "POST", r.clientURL(path), strings.NewReader(body))
			if err != nil {
				return nil, err
			}
			return r.http.Do(req)
		}
		res, err := post("/v3/election/observe", `{"name":"`+b64("e")+`"}`)
		testenv.Check(t, err)
		line := make([]byte, 10)
		if _, err := io.ReadFull(res.Body, line); err != nil || string(line) != `{"result":` {
			t.Errorf("%s, %v", line, err)
		}
		go func() {
			if res, err := post("/v3/lock/lock", `{"name":"`+b64("l")+`","lease":1}`); err == nil {
				t.Errorf("a request that waits got %s", res.Status)
			}
		}()
		r.await("it waits", func() bool { return slices.Equal(strings.Fields(r.keys()), []string{"l/2", "l/1"}) })
		cancel()
		_ = res.Body.Close()
		r.await("it has left", func() bool { return r.keys() == "l/2" })
		r.idle()
	})
}
