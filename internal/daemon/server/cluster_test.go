package server_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"veche/internal/daemon/server"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/service/api"
)

// dial returns etcd's client for some members.
func dial(c *testbed.Cluster, members ...*testbed.Member) *clientv3.Client {
	c.Helper()
	return server.EtcdClient(c.Context(), c, clientv3.Config{Endpoints: testbed.ClientAddrs(members...)})
}

// soon returns a context that ends a hang.
func soon(c *testbed.Cluster) context.Context {
	ctx, cancel := context.WithTimeout(c.Context(), 2*time.Minute)
	c.Cleanup(cancel)
	return ctx
}

// page requests a path with the test's keys, and returns the code and the body of the answer.
func page(c *testbed.Cluster, addr, path string) (int, []byte) {
	c.Helper()
	q, err := http.NewRequestWithContext(soon(c), "GET", "http://"+addr+path, nil)
	testenv.Check(c, err)
	q.Close = true
	res, err := api.MemberTransport(c.Keys).RoundTrip(q)
	testenv.Check(c, err)
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	testenv.Check(c, err)
	return res.StatusCode, body
}

// killDuring kills a member while a request is under way, and returns the error of that request.
func killDuring(c *testbed.Cluster, m *testbed.Member, after time.Duration, request func() error) error {
	c.Helper()
	ended := make(chan error, 1)
	go func() { ended <- request() }()
	if c.Pass(after); len(ended) > 0 {
		c.Fatalf("the request has ended within %v", after)
	}
	m.Kill()
	return <-ended
}

// At these times a write through a follower is on its way to the leader, is being replicated, and is committed.
const forwarding, replicating, committed = 400 * time.Microsecond, 600 * time.Microsecond, 1100 * time.Microsecond

// Goal: etcd's client works with a follower as with the leader, with etcd's semantics.
// Method: the usual calls through a follower of three.
func TestCluster_ClientThroughFollower(t *testing.T) {
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		follower := c.Follower()
		cli, ctx := dial(c, follower), soon(c)
		put, err := cli.Put(ctx, "app/a", "1")
		testenv.Check(c, err)
		if put.Header.Revision != 2 || put.Header.MemberId != uint64(follower.Status().ID) || put.Header.RaftTerm == 0 {
			c.Errorf("header %v", put.Header)
		}
		for i, k := range []string{"app/b", "app/c", "other"} {
			if _, err := cli.Put(ctx, k, fmt.Sprint(9-i)); err != nil {
				c.Fatal(err)
			}
		}
		get := func(key string, opts ...clientv3.OpOption) string {
			c.Helper()
			res, err := cli.Get(ctx, key, opts...)
			if err != nil {
				return err.Error()
			}
			var out []string
			for _, kv := range res.Kvs {
				out = append(out, string(kv.Key)+"="+string(kv.Value))
			}
			return fmt.Sprint(strings.Join(out, " "), " of ", res.Count)
		}
		same := func(what, got, want string) {
			c.Helper()
			if got != want {
				c.Errorf("%s: got %q, want %q", what, got, want)
			}
		}
		same("get", get("app/a"), "app/a=1 of 1")
		same("prefix", get("app/", clientv3.WithPrefix()), "app/a=1 app/b=9 app/c=8 of 3")
		same("limit", get("app/", clientv3.WithPrefix(), clientv3.WithLimit(1)), "app/a=1 of 3")
		same("sort", get("app/", clientv3.WithPrefix(), clientv3.WithSort(clientv3.SortByValue, clientv3.SortDescend)), "app/b=9 app/c=8 app/a=1 of 3")
		same("last created", get("app/", clientv3.WithLastCreate()...), "app/c=8 of 3")
		same("from key", get("app/c", clientv3.WithFromKey()), "app/c=8 other=7 of 2")
		same("old revision", get("app/", clientv3.WithPrefix(), clientv3.WithRev(2)), "app/a=1 of 1")
		same("a future revision", get("app/a", clientv3.WithRev(99)), rpctypes.ErrFutureRev.Error())
		txn, err := cli.Txn(ctx).If(clientv3.Compare(clientv3.Value("app/a"), "=", "1"), clientv3.Compare(clientv3.CreateRevision("lock"), "=", 0)).
			Then(clientv3.OpPut("lock", "mine"), clientv3.OpGet("app/a")).Else(clientv3.OpGet("lock")).Commit()
		if err != nil || !txn.Succeeded || txn.Header.Revision != 6 || len(txn.Responses) != 2 {
			c.Errorf("txn %v, %v", txn, err)
		}
		del, err := cli.Delete(ctx, "app/", clientv3.WithPrefix(), clientv3.WithPrevKV())
		if err != nil || del.Deleted != 3 || len(del.PrevKvs) != 3 {
			c.Errorf("delete %v, %v", del, err)
		}
		if _, err := cli.Compact(ctx, 5); err != nil {
			c.Error(err)
		}
		same("a compacted revision", get("app/", clientv3.WithPrefix(), clientv3.WithRev(4)), rpctypes.ErrCompacted.Error())
		same("the compact revision", get("app/a", clientv3.WithRev(5)), "app/a=1 of 1")
		if _, err := cli.Compact(ctx, 5); !errors.Is(err, rpctypes.ErrCompacted) {
			c.Errorf("compact again: %v", err)
		}
		if _, err := cli.Put(ctx, "k", "v", clientv3.WithLease(7)); !errors.Is(err, rpctypes.ErrLeaseNotFound) {
			c.Errorf("an unknown lease: %v", err)
		}
		members, err := cli.MemberList(ctx)
		if err != nil || len(members.Members) != 3 {
			c.Fatalf("members %v, %v", members, err)
		}
		st, err := cli.Status(ctx, follower.ClientAddr())
		if err != nil || st.Leader == 0 || st.Version != api.EtcdVersion || len(st.Errors) != 0 || st.RaftAppliedIndex == 0 {
			c.Errorf("status %v, %v", st, err)
		}
		if a, err := cli.AlarmList(ctx); err != nil || len(a.Alarms) != 0 || a.Header.GetRevision() == 0 {
			c.Errorf("alarms %v, %v", a, err)
		}
		if _, err := pb.NewMaintenanceClient(cli.ActiveConnection()).Alarm(ctx, &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, Alarm: pb.AlarmType_NOSPACE}); status.Code(err) != codes.FailedPrecondition {
			c.Errorf("raise an alarm: %v", err)
		}
		hashes := map[uint32]bool{}
		for _, m := range c.Members {
			h, err := cli.HashKV(ctx, m.ClientAddr(), 5)
			testenv.Check(c, err)
			hashes[h.Hash] = true
		}
		if len(hashes) != 1 {
			c.Errorf("the members have the hashes %v", hashes)
		}
		leader := c.Leader()
		for _, m := range c.Members {
			var l server.LeaderReport
			code, text := page(c, m.HTTPAddr(), "/leader")
			err := json.Unmarshal(text, &l)
			if here := code == http.StatusOK; err != nil || here != l.Here || here != (m == leader) || here && l.ID != m.Status().ID {
				c.Errorf("%s: /leader answers %d %+v, %v", m, code, l, err)
			}
		}
	})
}

// Goal: a cluster answers like a single store, whichever member is asked. Method: the
// same random requests to random members of three and to a plain store; the answers
// must be equal except for the header. The seed is printed.
func TestCluster_AnswersLikeOneStore(t *testing.T) {
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		ctx := soon(c)
		model := server.PlainStore(c)
		seed := testenv.Seed(c)
		r := rand.New(rand.NewPCG(seed, 1))
		key := func() []byte { return []byte{byte('a' + r.IntN(6))} }
		for step := range 400 {
			req := randomRequest(r, key)
			got, gotErr := server.Call(ctx, pb.NewKVClient(c.Members[r.IntN(3)].Conn()), req)
			want, wantErr := server.Call(ctx, model, req)
			if server.DescribeError(gotErr) != server.DescribeError(wantErr) {
				c.Fatalf("seed %d step %d: %v\ngot  %v\nwant %v", seed, step, req, gotErr, wantErr)
			}
			if gotErr != nil {
				continue
			}
			dropHeader(got, want)
			if !proto.Equal(got, want) {
				c.Fatalf("seed %d step %d: %v\ngot  %v\nwant %v", seed, step, req, got, want)
			}
		}
	})
}

// dropHeader clears the parts of the headers that may differ: all but the revision.
func dropHeader(ms ...proto.Message) {
	for _, m := range ms {
		h := m.(interface{ GetHeader() *pb.ResponseHeader }).GetHeader()
		h.ClusterId, h.MemberId, h.RaftTerm = 0, 0, 0
	}
}

func randomRequest(r *rand.Rand, key func() []byte) proto.Message {
	end := func() []byte {
		switch r.IntN(4) {
		case 0:
			return key()
		case 1:
			return []byte{0}
		}
		return nil
	}
	rng := func() *pb.RangeRequest {
		q := &pb.RangeRequest{Key: key(), RangeEnd: end(), Limit: int64(r.IntN(4)), KeysOnly: r.IntN(5) == 0, CountOnly: r.IntN(5) == 0,
			SortOrder: pb.RangeRequest_SortOrder(r.IntN(3)), SortTarget: pb.RangeRequest_SortTarget(r.IntN(5))}
		if r.IntN(3) == 0 {
			q.Revision = int64(r.IntN(120))
		}
		if r.IntN(4) == 0 {
			q.MinModRevision, q.MaxCreateRevision = int64(r.IntN(80)), int64(r.IntN(160))
		}
		return q
	}
	put := func() *pb.PutRequest {
		p := &pb.PutRequest{Key: key(), PrevKv: r.IntN(2) == 0}
		if p.IgnoreValue = r.IntN(6) == 0; !p.IgnoreValue {
			p.Value = []byte(fmt.Sprint(r.IntN(50)))
		}
		return p
	}
	del := func() *pb.DeleteRangeRequest {
		return &pb.DeleteRangeRequest{Key: key(), RangeEnd: end(), PrevKv: r.IntN(2) == 0}
	}
	var txn func(depth int) *pb.TxnRequest
	list := func(depth int) []*pb.RequestOp {
		return server.Ops(r.IntN(3), func(int) *pb.RequestOp {
			switch r.IntN(4 + min(depth, 1)) {
			case 0:
				return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: put()}}
			case 1:
				return &pb.RequestOp{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: del()}}
			case 4:
				return server.TxnOp(txn(depth - 1))
			}
			return &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: rng()}}
		})
	}
	txn = func(depth int) *pb.TxnRequest {
		t := &pb.TxnRequest{Success: list(depth), Failure: list(depth)}
		for range r.IntN(3) {
			t.Compare = append(t.Compare, &pb.Compare{Key: key(), RangeEnd: end(), Result: pb.Compare_CompareResult(r.IntN(4)),
				Target: pb.Compare_MOD, TargetUnion: &pb.Compare_ModRevision{ModRevision: int64(r.IntN(100))}})
		}
		return t
	}
	switch r.IntN(10) {
	case 0, 1, 2:
		return rng()
	case 3, 4, 5:
		return put()
	case 6:
		return del()
	case 7:
		return &pb.CompactionRequest{Revision: int64(r.IntN(60))}
	}
	return txn(2)
}

// Goal: a serializable read at a revision that exists finds it, also at a member that is
// behind: the software transactions of etcd's client read so. Method: read each write at a
// distant follower, as soon as it is acknowledged.
func TestCluster_SerializableReadAtANewRevision(t *testing.T) {
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		leader, follower := c.Leader(), c.Follower()
		ctx := soon(c)
		follower.Delay(5*time.Millisecond, leader)
		writer, reader := dial(c, leader), dial(c, follower)
		for range 100 {
			p, err := writer.Put(ctx, "a", "1")
			testenv.Check(c, err)
			r, err := reader.Get(ctx, "a", clientv3.WithSerializable(), clientv3.WithRev(p.Header.Revision))
			if err != nil || len(r.Kvs) != 1 || r.Kvs[0].ModRevision != p.Header.Revision {
				c.Fatalf("at revision %d: %v, %v", p.Header.Revision, r, err)
			}
		}
		_, err := reader.Get(ctx, "a", clientv3.WithSerializable(), clientv3.WithRev(1000))
		if !errors.Is(err, rpctypes.ErrFutureRev) {
			c.Errorf("at a revision that does not exist: %v", err)
		}
	})
}

// Goal: without a majority serializable reads work, and everything else fails before
// its deadline with a clear error. Method: stop two of three, ask the third.
func TestCluster_WithoutQuorum(t *testing.T) {
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		left := c.Follower()
		ctx := soon(c)
		if _, err := dial(c, left).Put(ctx, "a", "1"); err != nil {
			c.Fatal(err)
		}
		for _, m := range c.Others(left) {
			m.Kill()
		}
		kv := pb.NewKVClient(left.Conn())
		res, err := kv.Range(ctx, &pb.RangeRequest{Key: []byte("a"), Serializable: true})
		if err != nil || len(res.Kvs) != 1 {
			c.Errorf("a serializable read: %v, %v", res, err)
		}
		for name, do := range map[string]func(context.Context) error{
			"range": func(ctx context.Context) error {
				_, err := kv.Range(ctx, &pb.RangeRequest{Key: []byte("a")})
				return err
			},
			"put": func(ctx context.Context) error { _, err := kv.Put(ctx, &pb.PutRequest{Key: []byte("a")}); return err },
			"delete": func(ctx context.Context) error {
				_, err := kv.DeleteRange(ctx, &pb.DeleteRangeRequest{Key: []byte("a")})
				return err
			},
		} {
			short, cancel := context.WithTimeout(ctx, 3*time.Second)
			text := server.DescribeError(do(short))
			cancel()
			if text != "etcdserver: no leader" && text != "etcdserver: request timed out" && (name != "range" || text != "veche: there was no leader before the deadline") {
				c.Errorf("%s ends in %v", name, text)
			}
		}
		c.Until("it knows no leader", func() bool { return left.Status().Leader.ID == 0 })
		cli := dial(c, left)
		if _, err := cli.Get(ctx, "a", clientv3.WithSerializable()); err != nil {
			c.Errorf("etcd's client, serializable: %v", err)
		}
		core, said := observer.New(zap.WarnLevel)
		loud := server.EtcdClient(ctx, c, clientv3.Config{Endpoints: []string{left.ClientAddr()}, Logger: zap.New(core)})
		short, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		if _, err := loud.Get(short, "a"); err != context.DeadlineExceeded || said.Len() != 2 { // it tries again in the last 100 ms
			c.Fatalf("etcd's client, linearizable: %v, and it logged %v", err, said.All())
		}
		if _, err := cli.Put(clientv3.WithRequireLeader(ctx), "a", "2"); !errors.Is(err, rpctypes.ErrNoLeader) {
			c.Errorf("etcd's client, with required leader: %v", err)
		}
	})
}

// Goal: if the leader dies, a client of another member loses no acknowledged write and
// sees no error. Method: write through a follower all the time, kill the leader, read
// everything back.
func TestCluster_LeaderDiesUnderWrites(t *testing.T) {
	for _, after := range []time.Duration{forwarding, replicating, committed} {
		testbed.Virtual(t, 3, func(c *testbed.Cluster) {
			leader, follower := c.Leader(), c.Follower()
			cli, ctx := dial(c, follower), soon(c)
			const writes = 120
			for i := range writes {
				put := func() error { _, err := cli.Put(ctx, fmt.Sprintf("k%03d", i), "v"); return err }
				if i == writes/3 {
					testenv.Check(c, killDuring(c, leader, after, put))
				} else {
					testenv.Check(c, put())
				}
			}
			res, err := cli.Get(ctx, "k", clientv3.WithPrefix(), clientv3.WithCountOnly())
			if err != nil || res.Count != writes {
				c.Errorf("%d of %d writes are there, %v", res.Count, writes, err)
			}
			if res.Header.Revision != writes+1 {
				c.Errorf("revision %d after %d writes: some were carried out twice", res.Header.Revision, writes)
			}
		})
	}
}
