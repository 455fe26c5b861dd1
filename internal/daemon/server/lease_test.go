package server

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"veche/host"
	"veche/internal/dev/testenv"
	"veche/internal/service"
	"veche/internal/state/store"
	"veche/raft"
)

// Goal: every call answers as etcd does, errors included. Method: a table of calls in
// order, each with its answer but for the header.
func TestLease_AnswersAsEtcd(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		ctx, c := r.context(), pb.NewLeaseClient(r.conn)
		grant := func(id, ttl int64) func() (any, error) {
			return func() (any, error) {
				res, err := c.LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: id, TTL: ttl})
				return fmt.Sprint(res.GetID(), " ", res.GetTTL()), err
			}
		}
		put := func(key string, lease int64) func() (any, error) {
			return func() (any, error) {
				res, err := r.kv.Put(ctx, &pb.PutRequest{Key: []byte(key), Lease: lease})
				return res.GetHeader().GetRevision(), err
			}
		}
		left := func(id int64) func() (any, error) {
			return func() (any, error) {
				res, err := c.LeaseTimeToLive(ctx, &pb.LeaseTimeToLiveRequest{ID: id, Keys: true})
				return fmt.Sprintf("%d of %d %q", res.GetTTL(), res.GetGrantedTTL(), res.GetKeys()), err
			}
		}
		revoke := func(id int64) func() (any, error) {
			return func() (any, error) {
				res, err := c.LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: id})
				return res.GetHeader().GetRevision(), err
			}
		}
		list := func() (any, error) {
			res, err := c.LeaseLeases(ctx, &pb.LeaseLeasesRequest{})
			var ids []int64
			for _, l := range res.GetLeases() {
				ids = append(ids, l.GetID())
			}
			return ids, err
		}
		for i, call := range []struct {
			do   func() (any, error)
			want any
			err  error
		}{
			{do: grant(7, 100), want: "7 100"},
			{do: grant(7, 100), err: rpctypes.ErrGRPCLeaseExist},
			{do: grant(8, 9_000_000_001), err: rpctypes.ErrGRPCLeaseTTLTooLarge},
			{do: grant(9, 1), want: "9 2"},
			{do: grant(-3, 50), want: "-3 50"},
			{do: put("b", 7), want: 2},
			{do: put("a", 7), want: 3},
			{do: put("c", 5), err: rpctypes.ErrGRPCLeaseNotFound},
			{do: left(7), want: `99 of 100 ["a" "b"]`},
			{do: left(5), want: `-1 of 0 []`},
			{do: list, want: []int64{9, -3, 7}},
			{do: revoke(7), want: 4},
			{do: revoke(7), err: rpctypes.ErrGRPCLeaseNotFound},
		} {
			got, err := call.do()
			if status.Code(err) != status.Code(call.err) || err != nil && status.Convert(err).Message() != status.Convert(call.err).Message() {
				t.Errorf("call %d: %v, want %v", i, err, call.err)
			} else if err == nil && fmt.Sprint(got) != fmt.Sprint(call.want) {
				t.Errorf("call %d: %v, want %v", i, got, call.want)
			}
		}
		drawn, err := c.LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: 5})
		if err != nil || drawn.ID <= 0 {
			t.Errorf("a lease without an id got %d, %v", drawn.GetID(), err)
		}
	})
}

// Goal: a stream renews many leases at a time, in order, and tells of those that do not
// exist. Method: send 2,500 renewals at once, and count the commands.
func TestLease_KeepAliveAnswersMany(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const leases = 2500
		r := newRig(t, nil)
		r.node.change(func(n *fakeNode) {
			for id := range int64(leases) {
				service.StoreOf(n.machine).Execute(&store.Command{LeaseGrant: &store.LeaseGrant{ID: store.Lease(2*id + 2), TTL: 60}})
			}
		})
		stream, err := pb.NewLeaseClient(r.conn).LeaseKeepAlive(r.context())
		testenv.Check(t, err)
		go func() {
			for id := range int64(2 * leases) {
				_ = stream.Send(&pb.LeaseKeepAliveRequest{ID: id + 1})
			}
			_ = stream.CloseSend()
		}()
		for id := range int64(2 * leases) {
			res, err := stream.Recv()
			if want := (id % 2) * 60; err != nil || res.ID != id+1 || res.TTL != want || res.Header.Revision != 1 {
				t.Fatalf("%v, %v; want lease %d with %d s", res, err, id+1, want)
			}
		}
		if _, err := stream.Recv(); err != io.EOF {
			t.Errorf("at the end: %v", err)
		}
		r.node.change(func(n *fakeNode) {
			if n.index > leases/5 { // a run of small ones follows each pause of the client
				t.Errorf("%d commands for %d renewals", n.index, 2*leases)
			}
		})
	})
}

// Goal: a leader that is overloaded for a moment ends no stream of renewals. Method: refuse
// the first renewal of a follower, which proposes nothing else.
func TestLease_KeepAliveOutlivesOverload(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		r.node.change(func(n *fakeNode) {
			service.StoreOf(n.machine).Execute(&store.Command{LeaseGrant: &store.LeaseGrant{ID: 1, TTL: 60}})
		})
		asked := make(chan struct{})
		r.node.change(func(n *fakeNode) {
			n.status.Role, n.status.Leader = raft.Follower, 0xa2
			n.fail, n.asked = host.ErrOverloaded, asked
		})
		stream, err := pb.NewLeaseClient(r.conn).LeaseKeepAlive(r.context())
		testenv.Check(t, err)
		if err := stream.Send(&pb.LeaseKeepAliveRequest{ID: 1}); err != nil {
			t.Fatal(err)
		}
		<-asked
		r.node.change(func(n *fakeNode) { n.fail, n.asked = nil, nil })
		if res, err := stream.Recv(); err != nil || res.TTL != 60 {
			t.Errorf("%v, %v", res, err)
		}
	})
}

// Goal: a lease that is renewed lives on, and one that is not ends in time with its keys.
// Method: two leases of 2 s.
func TestLease_EndsUnlessRenewed(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		ctx, c := r.context(), pb.NewLeaseClient(r.conn)
		begin := time.Now() // before the grant, so that a delay cannot make the lease seem shorter
		for id := range int64(2) {
			if _, err := c.LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: id + 1, TTL: 2}); err != nil {
				t.Fatal(err)
			}
			if _, err := r.kv.Put(ctx, &pb.PutRequest{Key: []byte{'a' + byte(id)}, Lease: id + 1}); err != nil {
				t.Fatal(err)
			}
		}
		stream, err := c.LeaseKeepAlive(ctx)
		testenv.Check(t, err)
		for {
			if err := stream.Send(&pb.LeaseKeepAliveRequest{ID: 2}); err != nil {
				t.Fatal(err)
			}
			if res, err := stream.Recv(); err != nil || res.TTL != 2 {
				t.Fatalf("after %v: %v, %v", time.Since(begin), res, err)
			}
			res, err := r.kv.Range(ctx, &pb.RangeRequest{Key: []byte("a"), RangeEnd: []byte("z")})
			testenv.Check(t, err)
			if res.Count == 2 && time.Since(begin) < time.Minute {
				<-time.After(10 * time.Millisecond)
				continue
			}
			if took := time.Since(begin); took < 1900*time.Millisecond || res.Count != 1 || string(res.Kvs[0].Key) != "b" {
				t.Errorf("%v after %v", res.Kvs, took)
			}
			break
		}
	})
}

// grantMillis asks for a lease with metadata, and returns the answer and what its header confirms.
func grantMillis(ctx context.Context, c pb.LeaseClient, seconds int64, millis ...string) (*pb.LeaseGrantResponse, string, error) {
	for _, ms := range millis {
		ctx = metadata.AppendToOutgoingContext(ctx, "veche-ttl-ms", ms)
	}
	var header metadata.MD
	res, err := c.LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: seconds}, grpc.Header(&header))
	return res, strings.Join(header.Get("veche-ttl-ms"), ","), err
}

// Goal: a grant in milliseconds is exact and confirmed, or the ordinary one if a member is too old,
// and no answer has the TTL 0. Method: a follower, so that no lease ends; look into its store.
func TestLease_GrantInMilliseconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct {
			level         raft.Level
			seconds       int64
			ask, confirms string
			granted       store.Time
			reported      int64
		}{
			{4, 1, "500", "500", 500, 1},
			{4, 1, "1000", "1000", 1000, 1},
			{4, 3, "2001", "2001", 2001, 3},
			{3, 1, "500", "", 2000, 2},
			{3, 3, "2001", "", 3000, 3},
			{3, 3, "2000", "2000", 2000, 2},
		} {
			r := newRig(t, nil)
			r.node.change(func(n *fakeNode) { n.status.Role, n.status.Leader, n.level = raft.Follower, 0xa2, c.level })
			ctx, leases := r.context(), pb.NewLeaseClient(r.conn)
			g, confirms, err := grantMillis(ctx, leases, c.seconds, c.ask)
			if err != nil || confirms != c.confirms || g.TTL != c.reported {
				t.Fatalf("%+v: %v, %q, %v", c, g, confirms, err)
			}
			r.node.View(func(sm host.StateMachine) {
				if all := service.StoreOf(sm).Leases(); len(all) != 1 || all[0].Left != c.granted {
					t.Errorf("%+v: the store has %+v", c, all)
				}
			})
			left, err := leases.LeaseTimeToLive(ctx, &pb.LeaseTimeToLiveRequest{ID: g.ID})
			if err != nil || left.GrantedTTL != c.reported || left.TTL < 0 {
				t.Errorf("%+v: %v, %v", c, left, err)
			}
			stream, err := leases.LeaseKeepAlive(ctx)
			if err == nil {
				err = stream.Send(&pb.LeaseKeepAliveRequest{ID: g.ID})
			}
			testenv.Check(t, err)
			if res, err := stream.Recv(); err != nil || res.TTL != c.reported {
				t.Errorf("%+v: renewed for %v, %v", c, res, err)
			}
		}
	})
}

// Goal: bad milliseconds are refused with the cause, and grant nothing. Method: a table.
func TestLease_BadMillisecondsAreRefused(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		for cause, millis := range map[string][]string{
			`milliseconds, not "0.5s"`:     {"0.5s"},
			`milliseconds, not ""`:         {""},
			`milliseconds, not "99999999`:  {strings.Repeat("9", 100)},
			"at least 500, not 499":        {"499"},
			"at least 500, not -700":       {"-700"},
			"exceeds the request's TTL of": {"1001"},
			"more than once":               {"500", "600"},
		} {
			_, _, err := grantMillis(r.context(), pb.NewLeaseClient(r.conn), 1, millis...)
			if status.Code(err) != codes.InvalidArgument || !strings.Contains(err.Error(), cause) {
				t.Errorf("%q: %v, want %s", millis, err, cause)
			}
		}
		r.node.change(func(n *fakeNode) {
			if n.index != 0 {
				t.Errorf("%d commands were proposed", n.index)
			}
		})
	})
}
