package testbed

import (
	"context"
	"fmt"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/internal/dev/testenv"
	"veche/internal/local/zktest"
	"veche/internal/service/api"
	"veche/internal/state/zkwire"
	"veche/internal/sys/network"
	"veche/internal/sys/secure"
)

// client is the test's connection to a member.
type client struct {
	conn *grpc.ClientConn
	addr string
	user *api.User
	keys *secure.Keys
}

// Conn returns a connection to the member's client address. It outlasts the member's processes.
func (m *Member) Conn() *grpc.ClientConn {
	m.c.Helper()
	if m.client.addr != m.ClientAddr() || m.client.user != m.c.User || m.client.keys != m.c.Keys {
		conn, err := cli.Dial(m.c.Context(), m.ClientAddr())
		testenv.Check(m.c, err)
		m.c.Cleanup(func() { conn.Close() })
		m.client = client{conn, m.ClientAddr(), m.c.User, m.c.Keys}
	}
	return m.client.conn
}

// Put writes a key through the member, with a lease unless that is 0. Like the other requests here, it is repeated until it succeeds.
func (m *Member) Put(key, value string, lease int64) {
	m.c.Helper()
	call(m, pb.NewKVClient(m.Conn()).Put, &pb.PutRequest{Key: []byte(key), Value: []byte(value), Lease: lease})
}

// Grant returns a new lease of whole seconds.
func (m *Member) Grant(ttl time.Duration) int64 {
	m.c.Helper()
	if ttl < time.Second {
		m.c.Fatalf("a lease lasts at least a second, not %v", ttl)
	}
	return call(m, pb.NewLeaseClient(m.Conn()).LeaseGrant, &pb.LeaseGrantRequest{TTL: int64(ttl.Seconds())}).ID
}

// MustHave fails the test unless a linearizable read through the member finds a value.
func (m *Member) MustHave(key, value string) {
	m.c.Helper()
	if r := m.read(key); len(r.Kvs) != 1 || string(r.Kvs[0].Value) != value {
		m.c.Fatalf("%s has %.200s under %q, want %.100q", m, fmt.Sprint(r.Kvs), key, value)
	}
}

// MustLack fails the test if such a read finds the key.
func (m *Member) MustLack(key string) {
	m.c.Helper()
	if len(m.read(key).Kvs) > 0 {
		m.c.Fatalf("%s has the key %q", m, key)
	}
}

// Status returns what the member reports of itself.
func (m *Member) Status() (r *api.StatusReport) {
	m.c.Helper()
	m.c.Await(func(ctx context.Context) (err error) {
		r, err = view.FetchReport(ctx, m.ClientAddr())
		return err
	})
	return r
}

// AwaitVoters waits until the member shows some voters and no other members, and returns their ids by name.
func (m *Member) AwaitVoters(voters ...*Member) (ids map[string]api.ID) {
	m.c.Helper()
	m.c.Await(func(context.Context) error {
		ids = map[string]api.ID{}
		all := m.Status().Members
		for _, other := range all {
			if !other.Learner && !other.Leaving {
				ids[other.Name] = other.ID
			}
		}
		if len(all) != len(voters) || slices.ContainsFunc(voters, func(v *Member) bool { return ids[v.Name] == 0 }) {
			return fmt.Errorf("%s shows the members %+v, want the voters %v", m, all, voters)
		}
		return nil
	})
	return ids
}

// ZooKeeper returns a new session at the member. The test has to keep it alive.
func (m *Member) ZooKeeper(timeout time.Duration) (session *zktest.Client) {
	m.c.Helper()
	m.c.Await(func(ctx context.Context) error {
		conn, err := m.c.Keys.Dialer(network.Dial)(ctx, "tcp", m.ZooKeeperAddr())
		if err != nil {
			return fmt.Errorf("%s opens no session, for which it needs Options.ZooKeeper: %w", m, err)
		}
		session, err = zktest.Greet(conn, zkwire.Hello{Timeout: int32(timeout.Milliseconds())})
		return err
	})
	return session
}

func (m *Member) read(key string) *pb.RangeResponse {
	m.c.Helper()
	return call(m, pb.NewKVClient(m.Conn()).Range, &pb.RangeRequest{Key: []byte(key)})
}

// call repeats a request until it succeeds.
func call[Q, A any](m *Member, method func(context.Context, Q, ...grpc.CallOption) (A, error), request Q) (answer A) {
	m.c.Helper()
	m.c.Await(func(ctx context.Context) (err error) {
		answer, err = method(ctx, request)
		return err
	})
	return answer
}
